using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

// The replicas with files share the node's cache and its disk: the loop decides which of them evicts, writes a checkpoint or merges.
internal sealed partial class NodeLoop
{
    // Two, so that a long merge does not hold up the short ones.
    private const int MaximumMergesAtOnce = 2;

    private const int MostEvictionsInLateTurn = 32;

    private int _deletionsUnderWay;
    private long _spaceCheckedAt = -1;
    private bool _hasMoreToEvict;
    private bool _looksForMerges = true;

    /// <summary>The number of merges in progress.</summary>
    internal int MergesUnderWay { get; set; }

    /// <summary>Whether the node has files to merge, and the disk had less than the reserve at the last check.</summary>
    internal bool LacksReserve =>
        Log.AvailableBytes < Log.KeptFree && Array.Exists(_replicas, static replica => replica.DiskUse.MergeReserve > 0);

    /// <summary>Whether the log is full or the reserve is gone. Transfers, repairs and the scrub then must not hold disk space.</summary>
    internal bool IsShortOfSpace => Log.State == Storage.LogState.Full || LacksReserve;

    /// <summary>Whether checkpoints and merges should free whatever space they can. True whenever the node reports a full disk.</summary>
    internal bool WantsSpace => IsShortOfSpace || Log.RefusesLargestEntry;

    /// <summary>Like <see cref="LacksReserve"/>, but asks the disk again once in a tick, because other programs free space, too.</summary>
    internal bool StillLacksReserve()
    {
        if (!LacksReserve) return false;
        if (_spaceCheckedAt != Ticks) Log.MeasureSpace();
        _spaceCheckedAt = Ticks;
        return LacksReserve;
    }

    /// <summary>Updates the free space and the reserve, because files have changed.</summary>
    internal void MeasureSpace()
    {
        Log.MeasureSpace();
        Log.KeptFree = LargestReserve();
    }

    /// <summary>The space for the largest next checkpoint of a replica with files.</summary>
    internal long LargestCheckpoint()
    {
        long bytes = 0;
        foreach (Replica replica in _replicas)
            if (replica.DiskUse.MostRuns > 0) bytes = Math.Max(bytes, replica.Snapshots.NextSnapshotBytes);
        return bytes;
    }

    /// <summary>Posts an event from any thread.</summary>
    internal void Post(NodeEvent next) => _inbox.Post(next);

    /// <summary>Reads a few items on another thread.</summary>
    internal void RunFetch(Action read)
    {
        if (_scheduler is IDiskScheduler scheduler) scheduler.RunFetch(read);
        else _scheduler.RunAside(read);
    }

    /// <summary>Runs a long read that waits for the disk on another thread.</summary>
    internal void RunColdRead(Action read)
    {
        if (_scheduler is IDiskScheduler scheduler) scheduler.RunColdRead(read);
        else _scheduler.RunRead(read);
    }

    /// <summary>Runs a merge on another thread, like <see cref="RunAside"/>.</summary>
    internal void RunMerge(Func<CancellationToken, ReplicaEvent> work, Func<Exception, ReplicaEvent> failed)
    {
        if (_scheduler is IDiskScheduler scheduler) scheduler.RunMerge(Posting(work, failed, writes: true));
        else RunAside(work, failed);
    }

    /// <summary>Lets this turn look for merges, because files have changed.</summary>
    internal void LookForMerges() => _looksForMerges = true;

    internal void ReportMergeFailure(GroupId group, Exception reason) => LogMergeFailed(_logger, group, Options.Node, reason);

    /// <summary>Gives the free threads for merges to the replicas with the most runs.</summary>
    private void BeginMerges()
    {
        if (!_looksForMerges && !WantsSpace) return;
        _looksForMerges = false;

        // The reserve suffices for one merge.
        while (MergesUnderWay < (Log.AvailableBytes < 2 * Log.KeptFree ? 1 : MaximumMergesAtOnce))
        {
            Replica? next = null;
            foreach (Replica replica in _replicas)
                if (replica.Maintenance.MayMerge && replica.DiskUse.MostRuns > (next?.DiskUse.MostRuns ?? 0)) next = replica;
            if (next is null) return;
            Attempt(next, static (replica, _) => replica.Maintenance.BeginMerge(), 0);
            if (next.HasWork) Guard(next, static (_, _) => { }, 0);
        }
    }

    /// <summary>Asks for a checkpoint if changed items, which cannot be evicted, fill half of the cache.</summary>
    private void LimitChanges()
    {
        if (Memory.ChangedBytes <= Memory.CacheLimit / 2 && !Memory.AwaitsCheckpoints) return;
        Replica? most = null;
        foreach (Replica replica in _replicas)
            if (replica.Failure is null && replica.DiskUse.ChangedBytes > (most?.DiskUse.ChangedBytes ?? 0)) most = replica;
        if (most is not null && most.Snapshots.Request()) Guard(most, static (_, _) => { }, 0);
    }

    /// <summary>Evicts from the largest caches until all fit, or the turn's time is over.</summary>
    private void TrimCaches()
    {
        _hasMoreToEvict = false;

        // Finding the last evictable items would take a pass over all others.
        for (int calls = 1; Memory.CacheExcess > 0 && Memory.EvictableBytes > Memory.CacheLimit / 32; calls++)
        {
            Replica? largest = null;
            foreach (Replica replica in _replicas)
                if (replica.EvictableBytes > (largest?.EvictableBytes ?? 0)) largest = replica;
            if (largest is null) return;
            Attempt(largest, static (replica, bytes) => replica.Evict(bytes), Memory.CacheExcess + (Memory.CacheLimit / 256));

            // Under full load every turn is over here. Evictions must keep up with the turns that fill the cache.
            bool isBehind = Memory.CacheExcess > Memory.CacheLimit / 32 && calls < MostEvictionsInLateTurn;
            _hasMoreToEvict = !isBehind && IsTurnOver;
            if (_hasMoreToEvict) return;
        }
    }

    [LoggerMessage(380, LogLevel.Warning, "A merge of the files of {Group} on {Node} failed and will be tried again.")]
    private static partial void LogMergeFailed(ILogger logger, GroupId group, string node, Exception reason);
}
