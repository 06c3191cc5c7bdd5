using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A set of keys as a few ranges, in order and without overlaps. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyRanges
{
    /// <summary>The maximum number of ranges in a request.</summary>
    public const int Maximum = 64;

    private readonly KeyRange[] _ranges;

    private KeyRanges(KeyRange[] ranges) => _ranges = ranges;

    /// <summary>No key.</summary>
    public static KeyRanges None { get; } = new([]);

    /// <summary>The number of ranges.</summary>
    public int Count => _ranges.Length;

    /// <summary>The ranges, in order.</summary>
    public ReadOnlySpan<KeyRange> All => _ranges;

    /// <summary>Unites ranges. If more than <paramref name="most"/> remain, neighbours are merged with the keys between them, so that the set may have more keys than the ranges.</summary>
    /// <param name="ranges">The ranges, in any order.</param>
    /// <param name="most">The maximum number of ranges in the result.</param>
    public static KeyRanges Of(ReadOnlySpan<KeyRange> ranges, int most = Maximum)
    {
        List<KeyRange> sorted = new(ranges.Length);
        foreach (KeyRange range in ranges)
            if (!range.IsEmpty) sorted.Add(range);
        sorted.Sort(static (left, right) => left.From.Span.SequenceCompareTo(right.From.Span));
        List<KeyRange> united = new(sorted.Count);
        foreach (KeyRange range in sorted)
        {
            if (united.Count > 0 && Touches(united[^1], range)) united[^1] = Join(united[^1], range);
            else united.Add(range);
        }

        return new KeyRanges(united.Count <= most ? [.. united] : Coarsen(united, most));
    }

    /// <summary>Whether a key is in the set.</summary>
    /// <param name="key">The key.</param>
    public bool Contains(ReadOnlySpan<byte> key)
    {
        int low = 0, high = _ranges.Length;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (_ranges[middle].From.Span.SequenceCompareTo(key) <= 0) low = middle + 1;
            else high = middle;
        }

        return low > 0 && _ranges[low - 1].Contains(key);
    }

    /// <summary>Whether all keys of a range are in the set.</summary>
    /// <param name="range">The range.</param>
    public bool Contains(KeyRange range)
    {
        foreach (KeyRange own in _ranges)
            if (own.Contains(range)) return true;
        return range.IsEmpty;
    }

    /// <summary>Encodes the ranges: <c>u count  (bytes from  bytes to)*</c>.</summary>
    /// <param name="writer">Receives the bytes.</param>
    internal void Write(PayloadWriter writer)
    {
        writer.Varint((long)_ranges.Length);
        foreach (KeyRange range in _ranges)
        {
            writer.Bytes(range.From.Span);
            writer.Bytes(range.To.Span);
        }
    }

    /// <summary>Reads ranges.</summary>
    /// <param name="payload">The bytes that the reader reads.</param>
    /// <param name="reader">The reader.</param>
    /// <returns>Null if the ranges are malformed.</returns>
    internal static KeyRanges? Read(ReadOnlyMemory<byte> payload, ref PayloadReader reader)
    {
        KeyRange[] ranges = new KeyRange[(int)reader.Varint(Maximum)];
        for (int i = 0; i < ranges.Length; i++)
        {
            ReadOnlyMemory<byte> from = Next(payload, ref reader);
            ranges[i] = new KeyRange(from, Next(payload, ref reader));
            if (reader.Failed || ranges[i].IsEmpty) return null;
            if (i > 0 && (ranges[i - 1].To.IsEmpty || ranges[i - 1].To.Span.SequenceCompareTo(from.Span) > 0)) return null;
        }

        return reader.Failed ? null : new KeyRanges(ranges);
    }

    private static ReadOnlyMemory<byte> Next(ReadOnlyMemory<byte> payload, ref PayloadReader reader)
    {
        int length = reader.Bytes().Length;
        return payload.Slice(reader.Position - length, length);
    }

    private static bool Touches(KeyRange left, KeyRange right) => left.To.IsEmpty || left.To.Span.SequenceCompareTo(right.From.Span) >= 0;

    private static KeyRange Join(KeyRange left, KeyRange right) => new(left.From, KeyRange.CompareEnds(left.To, right.To) >= 0 ? left.To : right.To);

    // The longer the common prefix of two neighbours, the fewer other keys are probably between them.
    private static KeyRange[] Coarsen(List<KeyRange> ranges, int most)
    {
        int[] gaps = new int[ranges.Count - 1], lengths = new int[ranges.Count - 1];
        for (int i = 0; i < gaps.Length; i++)
            (gaps[i], lengths[i]) = (i, -ranges[i].From.Span.CommonPrefixLength(ranges[i + 1].From.Span));
        Array.Sort(lengths, gaps);
        bool[] isClosed = new bool[ranges.Count];
        for (int i = 0; i < ranges.Count - most; i++) isClosed[gaps[i] + 1] = true;
        List<KeyRange> merged = new(most);
        for (int i = 0; i < ranges.Count; i++)
        {
            if (isClosed[i]) merged[^1] = Join(merged[^1], ranges[i]);
            else merged.Add(ranges[i]);
        }

        return [.. merged];
    }
}
