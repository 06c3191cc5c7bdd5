namespace Quorleans.Providers.Indexes;

/// <summary>A range of an index's entries. The bounds are positions: keys without the prefix <see cref="IndexKeys.Entries"/>.</summary>
/// <param name="From">The first position, inclusive.</param>
/// <param name="To">The end, exclusive.</param>
internal readonly record struct EntryRange(string From, string To)
{
    /// <summary>All entries. No position begins with a brace or a higher character.</summary>
    public static EntryRange All => new("", "{");

    public bool IsEmpty => string.CompareOrdinal(From, To) >= 0;

    /// <summary>The entries whose positions begin with a text.</summary>
    public static EntryRange OfPrefix(string prefix) => prefix.Length == 0 ? All : new(prefix, prefix[..^1] + (char)(prefix[^1] + 1));

    public bool Contains(string position) => string.CompareOrdinal(position, From) >= 0 && string.CompareOrdinal(position, To) < 0;

    /// <summary>The part of the range at or after a position.</summary>
    public EntryRange StartAt(string position) => string.CompareOrdinal(position, From) > 0 ? new(position, To) : this;

    /// <summary>The part of the range after a position.</summary>
    public EntryRange StartAfter(string position) => StartAt(position + '\0');

    /// <summary>The part of the range before a position.</summary>
    public EntryRange EndBefore(string position) => string.CompareOrdinal(position, To) < 0 ? new(From, position) : this;
}
