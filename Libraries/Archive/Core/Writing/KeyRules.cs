using System.Text;

namespace Quorleans.Archive;

/// <summary>The host's knowledge about keys.</summary>
/// <param name="Includes">Whether a key belongs in the archive.</param>
/// <param name="AreaOf">
/// The length of a key's area, or 0. Headers list the areas of their keys, so that a reader finds them without reading all shards.
/// </param>
internal sealed record KeyRules(Func<ReadOnlySpan<byte>, bool> Includes, Func<ReadOnlySpan<byte>, int> AreaOf);

/// <summary>Collects the areas of some keys. They are few, and most keys have that of the previous one.</summary>
/// <param name="rules">The rules.</param>
/// <param name="known">The areas so far.</param>
internal sealed class AreaSet(KeyRules rules, string[] known)
{
    /// <summary>A list of this length may lack areas, so its readers scan the keys.</summary>
    public const int MostAreas = 256;

    private byte[] _last = [];

    /// <summary>The areas, with a character for each byte.</summary>
    public string[] All { get; private set; } = known;

    public void Add(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> area = key[..rules.AreaOf(key)];
        if (area.IsEmpty || area.SequenceEqual(_last)) return;
        _last = area.ToArray();
        string text = Encoding.Latin1.GetString(area);
        if (All.Length < MostAreas && !All.Contains(text)) All = [.. All, text];
    }
}
