namespace Quorleans.Archive;

/// <summary>
/// Tells a stopped store from a jump of its clock. Both leave a long time between two cuts. But no other cut has a date within a real
/// stop, and the stop is over.
/// </summary>
/// <param name="log">The archive's segments and packs.</param>
/// <param name="nowMs">The reader's time; null if it is unknown.</param>
internal sealed class ClockReadings(IEnumerable<StoredObject> log, long? nowMs)
{
    /// <summary>A larger step of the calendar counts as a wrong date, also without evidence.</summary>
    public const long LongestStopMs = 30L * 24 * 3_600_000;

    private readonly long[] _times =
    [
        .. log.SelectMany(static one => one.Header.Times.Select(static range => range.ToMs).Append(one.Header.LastCutMs))
            .Append(nowMs ?? 0).Distinct().Order(),
    ];

    /// <summary>Whether a running writer would have taken a cut within a range.</summary>
    public static bool IsLong(TimeRange range) => range.ToMs - range.FromMs > 2 * ChangeCollector.IdleCutEveryMs;

    /// <summary>Whether the store cannot have spent a range without a cut.</summary>
    public bool Contradict(TimeRange range)
    {
        int found = Array.BinarySearch(_times, range.FromMs), next = found < 0 ? ~found : found + 1;
        return range.ToMs - range.FromMs > LongestStopMs || (IsLong(range) && next < _times.Length && _times[next] < range.ToMs);
    }
}
