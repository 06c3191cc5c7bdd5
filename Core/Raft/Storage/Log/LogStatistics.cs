using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>Counters and latencies of a log since it was opened. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogStatistics
{
    private readonly TimeProvider _time;
    private long _inFlightSince;
    private long _batches;
    private long _bytes;
    private long _syncs;
    private long _segments;
    private readonly long[] _lastSyncs = new long[4];

    internal LogStatistics(TimeProvider time) => _time = time;

    /// <summary>The number of batches that became durable, including seals.</summary>
    public long Batches => Volatile.Read(ref _batches);

    /// <summary>The number of bytes written, including headers and padding.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of syncs of log files (fdatasync).</summary>
    public long Syncs => Volatile.Read(ref _syncs);

    /// <summary>The number of segments begun.</summary>
    public long Segments => Volatile.Read(ref _segments);

    /// <summary>The time to compute a batch's checksum and to write it, without its sync.</summary>
    public LatencyHistogram WriteLatency { get; } = new();

    /// <summary>The duration of syncs.</summary>
    public LatencyHistogram SyncLatency { get; } = new();

    /// <summary>The duration of the fastest of the last four syncs, which excludes single slow syncs.</summary>
    public TimeSpan RecentSync
    {
        get
        {
            long least = long.MaxValue;
            for (int i = 0; i < _lastSyncs.Length; i++) least = Math.Min(least, Volatile.Read(ref _lastSyncs[i]));
            return new TimeSpan(least);
        }
    }

    /// <summary>The time for which the current batch has been in progress, to detect a hung disk; zero if there is none.</summary>
    public TimeSpan InFlightFor
    {
        get
        {
            long since = Volatile.Read(ref _inFlightSince);
            return since == 0 ? TimeSpan.Zero : _time.GetElapsedTime(since);
        }
    }

    internal void Sent() => Volatile.Write(ref _inFlightSince, Math.Max(1, _time.GetTimestamp()));

    internal void Done(long bytes, bool newSegment, TimeSpan write, TimeSpan sync)
    {
        Volatile.Write(ref _batches, _batches + 1);
        Volatile.Write(ref _bytes, _bytes + bytes);
        Volatile.Write(ref _syncs, _syncs + 1);
        if (newSegment) Volatile.Write(ref _segments, _segments + 1);
        WriteLatency.Add(write);
        SyncLatency.Add(sync);
        Volatile.Write(ref _lastSyncs[_syncs % _lastSyncs.Length], sync.Ticks);
        Volatile.Write(ref _inFlightSince, 0);
    }
}
