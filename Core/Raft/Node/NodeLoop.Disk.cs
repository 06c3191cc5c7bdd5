namespace Quorleans.Raft.Node;

// The replicas with files share the node's cache and its disk: the loop decides which of them evicts, writes a checkpoint or merges.
internal sealed partial class NodeLoop
{
    // Two, so that a long merge does not hold up the short ones.
    private const int MaximumMergesAtOnce = 2;

    private const int MostEvictionsInLateTurn = 32;

    private bool _hasMoreToEvict;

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

    /// <summary>Gives the free threads for merges to the replicas with the most runs.</summary>
    private void BeginMerges()
    {
        if (!Jobs.LooksForMerges && !WantsSpace) return;
        Jobs.LooksForMerges = false;

        // The reserve suffices for one merge.
        while (Jobs.Merges < (Log.AvailableBytes < 2 * Log.KeptFree ? 1 : MaximumMergesAtOnce))
        {
            Replica? next = null;
            foreach (Replica replica in _replicas)
                if (replica.Failure is null && replica.Compactor.MayMerge && replica.DiskUse.MostRuns > (next?.DiskUse.MostRuns ?? 0))
                    next = replica;
            if (next is null) return;
            Attempt(next, static (replica, _) => replica.Compactor.BeginMerge(replica.Core.OldestSnapshotInUse is not null), 0);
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
                if (replica.DiskMeter.EvictableBytes > (largest?.DiskMeter.EvictableBytes ?? 0)) largest = replica;
            if (largest is null) return;
            Attempt(largest, static (replica, bytes) => replica.DiskMeter.Evict(bytes), Memory.CacheExcess + (Memory.CacheLimit / 256));

            // Under full load every turn is over here. Evictions must keep up with the turns that fill the cache.
            bool isBehind = Memory.CacheExcess > Memory.CacheLimit / 32 && calls < MostEvictionsInLateTurn;
            _hasMoreToEvict = !isBehind && IsTurnOver;
            if (_hasMoreToEvict) return;
        }
    }
}
