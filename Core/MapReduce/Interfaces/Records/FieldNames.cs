namespace Quorleans.MapReduce;

/// <summary>The names of a file's columns.</summary>
internal sealed class FieldNames
{
    /// <summary>The index of a name that several columns have.</summary>
    public const int Several = -2;

    private readonly Dictionary<string, int> _indexes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _anyCase = new(StringComparer.OrdinalIgnoreCase);

    public FieldNames(IReadOnlyList<string> all, byte[] header, int emptyFieldsAtEnd)
    {
        (All, Count, Header, EmptyFieldsAtEnd) = (all, all.Count, header, emptyFieldsAtEnd);
        for (int i = 0; i < all.Count; i++)
        {
            _indexes[all[i]] = _indexes.ContainsKey(all[i]) ? Several : i;
            _anyCase[all[i]] = _anyCase.ContainsKey(all[i]) ? Several : i;
        }
    }

    public IReadOnlyList<string> All { get; }

    public int Count { get; }

    /// <summary>The record with the names.</summary>
    public byte[] Header { get; }

    /// <summary>The number of empty fields allowed after the last column. Some programs end each row with a separator.</summary>
    public int EmptyFieldsAtEnd { get; }

    /// <summary>The index of the column with a name, exact or in another case; -1 if there is none, or <see cref="Several"/>.</summary>
    public int IndexOf(string name) => _indexes.TryGetValue(name, out int index) ? index : _anyCase.GetValueOrDefault(name, -1);
}
