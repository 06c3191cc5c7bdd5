using System.Text;

namespace Quorleans.Sql;

/// <summary>Sees the JSON values of a map, and tells under which keys their texts have the order of the values.</summary>
internal sealed class JsonOrder
{
    private const int MostKeys = 1_000, Word = 0, Other = -1;

    // For each key: Word, Other, or the number of digits that all its integers have.
    private readonly Dictionary<string, int> _kinds = [];

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> json)
    {
        // Quoted numbers and times begin with no letter. A space or ! sorts before the closing quote, and an escape hides its character.
        int kind = json is [(byte)'"', >= (byte)'A', ..] && !json.ContainsAny(" !\\"u8) ? Word
            : json.ContainsAnyExceptInRange((byte)'0', (byte)'9') ? Other
            : json.Length;
        string name = Encoding.UTF8.GetString(key);
        if (_kinds.TryGetValue(name, out int known)) _kinds[name] = known == kind ? kind : Other;
        else if (_kinds.Count < MostKeys) _kinds[name] = kind;
    }

    public bool IsOrdered(string key) => _kinds.GetValueOrDefault(key, Other) != Other;
}
