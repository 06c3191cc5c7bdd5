namespace Quorleans.KeyValue.Engine;

/// <summary>A range in which all entries of a shard's runs are removed.</summary>
/// <param name="Range">The keys.</param>
/// <param name="Revision">The shard's revision from which this is true; 0 if the runs have the marks themselves.</param>
/// <param name="Entries">About how many entries it spares a scan.</param>
internal sealed record KeyGap(KeyRange Range, long Revision, long Entries)
{
    /// <summary>The gap before it last grew, for concurrent scans of a slightly older state.</summary>
    public KeyGap? Earlier { get; init; }
}

/// <summary>
/// The longest gaps that scans have found in a <see cref="RunSet"/>, so that later scans jump over them. Thread-safe. No write makes a gap
/// wrong: a new key stays in the tree until a checkpoint, which makes a new set.
/// </summary>
internal sealed class KeyGaps
{
    private const int MostBytes = 32 << 10, GapBytes = 144;

    // In key order, and no two touch. If scans race, a gap is lost and found again.
    private volatile KeyGap[] _gaps = [];

    /// <summary>Finds the gap that contains a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isBound">True for the gap with the keys just below it. An empty bound is above all keys.</param>
    /// <param name="revision">The revision of the reader's state.</param>
    public KeyGap? Find(ReadOnlySpan<byte> key, bool isBound, long revision)
    {
        KeyGap[] gaps = _gaps;
        int low = 0;
        for (int high = gaps.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            if (BeginsBefore(gaps[middle].Range, key, isBound)) low = middle + 1;
            else high = middle;
        }

        for (KeyGap? gap = low > 0 ? gaps[low - 1] : null; gap is not null; gap = gap.Earlier)
        {
            if (gap.Revision <= revision && BeginsBefore(gap.Range, key, isBound) && Reaches(gap.Range, key, isBound)) return gap;
        }

        return null;
    }

    /// <summary>Adds a gap, and joins it with those that it touches. Its keys are copied.</summary>
    public void Add(KeyGap found)
    {
        KeyGap[] before = _gaps;
        (ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> to) = (found.Range.From, found.Range.To);
        KeyGap[] touched = Array.FindAll(before, gap => !IsApart(gap.Range, found.Range) && !IsApart(found.Range, gap.Range));
        if (touched is [var only] && only.Range.Contains(found.Range)) return;
        if (touched.Length > 0 && touched[0].Range.From.Span.SequenceCompareTo(from.Span) < 0) from = touched[0].Range.From;
        if (touched.Length > 0 && Reaches(touched[^1].Range, to.Span, isBound: true)) to = touched[^1].Range.To;
        KeyGap[] parts = [found, .. touched];
        KeyRange range = new(from.ToArray(), to.ToArray());
        KeyGap joined = new(range, parts.Max(static gap => gap.Revision), parts.Sum(static gap => gap.Entries))
        {
            Earlier = touched.MaxBy(static gap => gap.Entries) is { } longest ? longest with { Earlier = null } : null,
        };

        List<KeyGap> gaps = [.. before.Where(gap => IsApart(gap.Range, range)), joined, .. before.Where(gap => IsApart(range, gap.Range))];
        while (gaps.Sum(BytesOf) > MostBytes) gaps.RemoveAt(gaps.Index().MinBy(static gap => gap.Item.Entries).Index);
        _gaps = [.. gaps];
    }

    private static bool BeginsBefore(KeyRange range, ReadOnlySpan<byte> key, bool isBound) =>
        isBound ? key.IsEmpty || range.From.Span.SequenceCompareTo(key) < 0 : range.From.Span.SequenceCompareTo(key) <= 0;

    private static bool Reaches(KeyRange range, ReadOnlySpan<byte> key, bool isBound) =>
        range.To.IsEmpty
        || (isBound ? !key.IsEmpty && range.To.Span.SequenceCompareTo(key) >= 0 : range.To.Span.SequenceCompareTo(key) > 0);

    private static bool IsApart(KeyRange low, KeyRange high) => !low.To.IsEmpty && low.To.Span.SequenceCompareTo(high.From.Span) < 0;

    private static int BytesOf(KeyGap? gap) =>
        gap is null ? 0 : GapBytes + gap.Range.From.Length + gap.Range.To.Length + BytesOf(gap.Earlier);
}
