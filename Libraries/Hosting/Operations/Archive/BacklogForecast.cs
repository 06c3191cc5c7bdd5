using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Estimates when the tails of each group reach their limit, from their sizes in the last minute. Not thread-safe.</summary>
internal sealed class BacklogForecast
{
    private const long WindowMs = 60_000, LongestMs = 1_000 * TimeSpan.MillisecondsPerDay;
    private readonly Queue<(long AtMs, Dictionary<int, long> Bytes)> _samples = new();

    /// <summary>Takes the present sizes.</summary>
    /// <param name="bytes">The size of the tails, by the group's number.</param>
    /// <param name="mostBytes">The limit for each group.</param>
    /// <param name="nowMs">A monotonic time.</param>
    public ArchiveBacklog[] Observe(Dictionary<int, long> bytes, long mostBytes, long nowMs)
    {
        _samples.Enqueue((nowMs, bytes));
        while (nowMs - _samples.Peek().AtMs > WindowMs) _samples.Dequeue();
        return [.. bytes.Select(group => new ArchiveBacklog(group.Key, group.Value, mostBytes, LeftMs(group.Key, group.Value)))];

        long? LeftMs(int gid, long present)
        {
            if (present >= mostBytes) return 0;

            // The growth counts from the last low point. The calm time before an outage would make the rate look too low.
            (long AtMs, long Bytes) low = (nowMs, present);
            foreach ((long atMs, Dictionary<int, long> sample) in _samples.Reverse())
                if (sample.TryGetValue(gid, out long then) && then < low.Bytes) low = (atMs, then);
            return low.Bytes == present ? null : (long)Math.Clamp(MsForRoom(), 1, LongestMs);

            double MsForRoom() => (double)(mostBytes - present) / (present - low.Bytes) * (nowMs - low.AtMs);
        }
    }
}
