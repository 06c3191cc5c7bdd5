using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Indexes;

/// <summary>Builds the stored values of one index from <see cref="IndexValue"/>'s texts, and the ranges that queries read.</summary>
/// <remarks>
/// The store scans only forwards, so a descending index mirrors each character. Every part has a terminator, which makes the entries with
/// the same first parts one range. The encoding is stored and never changes; <c>docs/internals/grain-states.md</c> has examples.
/// </remarks>
internal readonly record struct IndexLayout(bool IsTuple, bool IsDescending)
{
    /// <summary>The characters of a stored value, at most. An entry's key also needs room for the state's key.</summary>
    public const int MaxLength = 2_000;

    private const string Null = "0", NotNull = "1";

    // In descending order "ab" precedes "a", so the terminator is above every character of a value.
    private const char DescendingEnd = '~';

    // An ascending index of single values has the encoding of the versions without tuples.
    private bool HasNullMarkers => IsTuple || IsDescending;

    /// <summary>The stored form of a whole value.</summary>
    /// <exception cref="InvalidOperationException">It is too long.</exception>
    public string Encode(object value)
    {
        if (!HasNullMarkers) return IndexValue.Encode(value);

        // In an ascending index, the separator before the state's key terminates the last part.
        string encoded = EncodeParts(value, IndexValue.Encode).TrimEnd(IndexKeys.ValueEnd);
        if (encoded.Length <= MaxLength) return encoded;
        throw new InvalidOperationException(
            $"The tuple takes {encoded.Length} bytes in the index, and the limit is {MaxLength}. Index fewer or shorter texts.");
    }

    /// <summary>The entries whose next parts have given values.</summary>
    /// <param name="prefix">The encoded parts before them.</param>
    /// <param name="parts">One part, or several as a tuple or an array.</param>
    public EntryRange EqualTo(string prefix, object? parts) => EntryRange.OfPrefix(prefix + EncodeParts(parts, IndexValue.Encode));

    /// <summary>The entries whose next part is a text with a given beginning.</summary>
    /// <exception cref="ArgumentException">The beginning is too long.</exception>
    public EntryRange StartingWith(string prefix, string beginning) =>
        EntryRange.OfPrefix(prefix + BeginPart(IndexValue.EncodeBound(beginning)));

    /// <summary>The entries whose next parts are within bounds. Each bound is one part, or several as a tuple or an array.</summary>
    /// <exception cref="ArgumentException">A bound has a text that is too long.</exception>
    public EntryRange Within<T>(string prefix, GrainIndexRange<T> bounds)
    {
        // As in C# and SQL, null is neither below nor above a value. Whole tuples compare as by ValueTuple.CompareTo instead.
        bool excludesNull = (bounds.Lowest ?? bounds.End ?? bounds.Highest) is not (null or ITuple or object?[]);
        EntryRange range = EntryRange.OfPrefix(excludesNull ? prefix + BeginPart("") : prefix);
        if (EntriesOfBound(prefix, bounds.Lowest) is { } lowest)
            range = IsDescending ? range.EndBefore(lowest.To) : range.StartAt(lowest.From);
        if (EntriesOfBound(prefix, bounds.End) is { } end)
            range = IsDescending ? range.StartAt(end.To) : range.EndBefore(end.From);
        if (EntriesOfBound(prefix, bounds.Highest) is { } highest)
            range = IsDescending ? range.StartAt(highest.From) : range.EndBefore(highest.To);
        return range;
    }

    private static object?[] Split(object? parts) => parts switch
    {
        ITuple tuple => [.. Enumerable.Range(0, tuple.Length).Select(i => tuple[i])],
        object?[] several => several,
        _ => [parts],
    };

    private static string Mirror(string text) => string.Create(text.Length, text, static (mirrored, text) =>
    {
        for (int i = 0; i < text.Length; i++) mirrored[i] = (char)('!' + 'z' - text[i]);
    });

    private EntryRange? EntriesOfBound(string prefix, object? bound) =>
        bound is null ? null : EntryRange.OfPrefix(prefix + EncodeParts(bound, IndexValue.EncodeBound));

    private string EncodeParts(object? parts, Func<object, string> encode)
    {
        char terminator = IsDescending ? DescendingEnd : IndexKeys.ValueEnd;
        string encoded = "";
        foreach (object? part in Split(parts))
        {
            string text = part is null ? InDirection(Null) : BeginPart(encode(part));
            encoded += text + terminator;
        }

        return encoded;
    }

    private string BeginPart(string text) => InDirection(HasNullMarkers ? NotNull + text : text);

    private string InDirection(string text) => IsDescending ? Mirror(text) : text;
}
