using Quorleans.KeyValue;

namespace Quorleans.Grains.Raft;

/// <summary>Slows the writes of groups whose tails near their limit, so that the archive misses no change. Thread-safe.</summary>
/// <remarks>
/// A group may write a tenth of its remaining room each second. If the archive is slower, the room shrinks, and the writes slow down until
/// both rates are equal. So nothing measures the archive's rate, and the writes do not stop between two trims.
/// </remarks>
/// <param name="time">The node's clock.</param>
internal sealed class TailThrottle(TimeProvider time)
{
    private const int SpreadMs = 10_000, LongestWaitMs = 1_000;
    private readonly Lock _lock = new();
    private volatile Dictionary<string, Pace> _paces = [];

    /// <summary>Names the slowed groups. The writes of all others pass.</summary>
    /// <param name="rooms">The bytes that are left below the limit, by the group's number.</param>
    public void SetRooms(IEnumerable<(int Gid, long RoomBytes)> rooms)
    {
        Dictionary<string, Pace> paces = [];
        lock (_lock)
        {
            foreach ((int gid, long roomBytes) in rooms)
            {
                string group = GroupNames.Of(gid);
                (paces[group] = _paces.GetValueOrDefault(group) ?? new()).RoomBytes = roomBytes;
            }

            _paces = paces;
        }
    }

    /// <summary>Whether a group's writes must ask <see cref="Admit"/>.</summary>
    public bool Slows(string group) => _paces is { Count: > 0 } paces && paces.ContainsKey(group);

    /// <summary>Admits a command, or returns the milliseconds after which its client should repeat it.</summary>
    /// <returns>0 if it is admitted.</returns>
    public int Admit(string group, ReadOnlySpan<byte> payload)
    {
        if (!Slows(group) || !AddsChanges(payload)) return 0;
        lock (_lock)
        {
            if (!_paces.TryGetValue(group, out Pace? pace)) return 0;
            if (pace.RoomBytes <= 0) return LongestWaitMs;

            // The pause follows from the present room, so a trim shortens it at once.
            double waitMs = ((double)SpreadMs * pace.LastBytes / pace.RoomBytes) - time.GetElapsedTime(pace.LastAt).TotalMilliseconds;
            if (waitMs >= 1) return (int)Math.Min(waitMs, LongestWaitMs);
            (pace.LastBytes, pace.LastAt) = (payload.Length, time.GetTimestamp());
            return 0;
        }
    }

    // The writer needs its own record to make room, and a new silo needs its fence. Commits and aborts release locks.
    private static bool AddsChanges(ReadOnlySpan<byte> payload)
    {
        if (payload is not [KeyValueCodec.WriteBatch, ..]) return false;
        WriteBatchReader batch = new(payload);
        while (batch.TryRead(out WriteOperationView write))
        {
            if (write.Kind == OperationKind.Fence || FreedSpace.By(write.Operation)) continue;
            bool hasMoreKeys = write.Kind is OperationKind.Transaction or OperationKind.GroupTransaction or OperationKind.CommitStep;
            if (hasMoreKeys || ArchivedKeys.Includes(write.Key)) return true;
        }

        return false;
    }

    private sealed class Pace
    {
        public long RoomBytes { get; set; }

        /// <summary>The size of the last admitted batch.</summary>
        public int LastBytes { get; set; }

        /// <summary>The timestamp of that batch.</summary>
        public long LastAt { get; set; }
    }
}
