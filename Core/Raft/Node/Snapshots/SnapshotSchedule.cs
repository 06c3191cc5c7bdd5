using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Decides when a replica takes a snapshot, and how much space and log that may take. Other parts ask it for snapshots.</summary>
internal sealed class SnapshotSchedule(
    SnapshotCatalog catalog, ReplicaHealth health, DiskMeter meter, Compactor compactor, INodeSpace space, NodeJobs jobs, TurnClock clock,
    RaftNodeOptions options)
{
    private const string SnapshotIsSlow =
        "The log is several times longer than its limit for a snapshot, because it grows faster than the disk writes snapshots.";

    // After a crash, each changed key may have to be read from the disk again.
    private const long MostChangedKeys = 100_000;

    // Limits the replay after a crash. A lower number would let checkpoints write much of what patches have saved.
    private const int PatchedBytesForALogByte = 32;

    // A log that grows by less than this in that time is idle. Leases and polls still add a few entries.
    private const long IdleMs = 30_000, IdleGrowthBytes = 256 << 10, LeastIdleLogBytes = 8 << 20;

    private Backoff _retry;
    private (long Tick, long LogBytes) _lastLook;
    private long _snapshotBegan;
    private bool _isDamaged; // the last snapshot's file is damaged, and another must take its place
    private long _nextRepairTick;
    private bool _isShortOfMemory; // the node has asked for a snapshot

    /// <summary>Whether a snapshot is being written.</summary>
    internal bool IsBusy { get; private set; }

    internal Exception? LastFailure { get; private set; }

    /// <summary>Whether an entry has deleted data since the last snapshot began.</summary>
    internal bool HasDeleted { get; private set; }

    /// <summary>Whether the disk has space for a checkpoint that writes more than the changes.</summary>
    internal bool MayRewrite => !space.HasLittleSpace;

    /// <summary>
    /// Whether snapshots are much slower than the log grows. The log is in memory, so it then accepts no more entries until a snapshot is
    /// complete. Entries that are not applied yet are in no snapshot and have their own limit, so their bytes are allowed in addition.
    /// </summary>
    internal bool LogIsTooLong => catalog.LogBytes > (4 * BytesBeforeSnapshot) + (2 * options.Raft.MaxPendingBytes);

    internal string WhyLogIsTooLong => LastFailure is null
        ? SnapshotIsSlow
        : $"The log is too long, because {options.Node} cannot write a snapshot of {catalog.Group}: {LastFailure.Message}";

    /// <summary>An upper limit for the size of the next snapshot: deleted and overwritten values in the log count, too.</summary>
    internal long NextSnapshotBytes =>
        health.Failure is null ? catalog.NewestBytes + Math.Max(catalog.LogBytes, meter.Use.ChangedBytes) : 0;

    /// <summary>The disk space that must stay free, so that deletions can free more: for the next snapshot, and for merges.</summary>
    internal long ReservedBytes => health.Failure is null ? NextSnapshotBytes + meter.Use.MergeReserve : 0;

    /// <summary>Whether a snapshot or a merge may soon free space on the disk.</summary>
    internal bool MakesSpace =>
        health.Failure is null
        && (IsBusy || catalog.HasOldFiles || compactor.ExpectsMerge || ((LastFailure is null || HasDeleted) && IsDue));

    /// <summary>Whether the last snapshot found no space, and the next one runs or begins soon because of a deletion.</summary>
    internal bool RetriesSnapshot => health.Failure is null && LastFailure is DiskFullException && (IsBusy || (HasDeleted && IsDue));

    /// <summary>
    /// Whether the log is long enough for a snapshot. If the disk has little space, the log is shortened early, because the next snapshot
    /// must fit beside the log and the last snapshot.
    /// </summary>
    internal bool IsDue
    {
        get
        {
            if (health.HasNoState) return false;
            long bytes = catalog.LogBytes, spare = space.AvailableBytes - catalog.NewestBytes;
            if (bytes > BytesBeforeSnapshot || _isDamaged) return true;
            if (_isShortOfMemory || NeedsCheckpoint) return true;
            if (catalog.HasOldFiles) return false; // the last snapshot has not freed its space yet
            if (spare > 0 && bytes > Math.Max(options.LogSegmentBytes, spare / 2)) return true;
            // Overwritten data is worth a snapshot only if there is much of it. After deletions the snapshot itself becomes smaller.
            return space.WantsSpace && (HasDeleted || bytes > Math.Max(options.LogSegmentBytes, catalog.NewestBytes) / 16);
        }
    }

    private long BytesBeforeSnapshot =>
        Math.Max(options.SnapshotThresholdBytes, (long)(catalog.NewestBytes * options.SnapshotGrowth));

    /// <summary>Whether the changes or the obsolete files call for a checkpoint, however short the log is.</summary>
    private bool NeedsCheckpoint
    {
        get
        {
            if (meter.Use.BufferFill > 0.5) return true;
            if (meter.Use is { ChangedKeys: 0, ObsoleteBytes: 0 }) return false;

            // A large manifest is not written for little. A snapshot with all items is replaced at the first opportunity.
            long manifest = catalog.NewestFiles is not null ? catalog.NewestBytes : 0, limit = options.SnapshotThresholdBytes;
            if (meter.Use.ChangedBytes > Math.Max(manifest, Math.Max(limit, RaftNodeOptions.LeastChangedBytes))) return true;
            if (meter.Use.PatchedBytes / PatchedBytesForALogByte > Math.Max(manifest, limit)) return true;
            if (meter.Use.ChangedKeys > MostChangedKeys && catalog.LogBytes > manifest) return true;
            if (meter.Use.ObsoleteBytes == 0 || catalog.HasOldFiles) return false;

            // A checkpoint without changes adds no run, so it cannot cause further merges and checkpoints.
            bool isCheap = meter.Use.ChangedKeys == 0 || space.WantsSpace;
            return (isCheap && !compactor.ExpectsMerge)
                || meter.Use.ObsoleteBytes > Math.Max(manifest, Math.Max(2 * limit, meter.Use.FileBytes / 8));
        }
    }

    /// <summary>Takes another snapshot soon, even of the same index.</summary>
    internal void Renew() => _isDamaged = true;

    /// <summary>Takes a snapshot soon, to drop the log's entries from memory.</summary>
    /// <returns>False if one is requested or being written already.</returns>
    internal bool Request()
    {
        if (IsBusy || _isShortOfMemory) return false;
        _isShortOfMemory = true;
        return true;
    }

    /// <summary>Requests a snapshot of an idle group with a long log, whose entries would otherwise stay in memory for good.</summary>
    internal void Tick()
    {
        if (clock.MsSince(_lastLook.Tick) < IdleMs) return;
        long bytes = catalog.LogBytes;
        bool isIdle = Math.Abs(bytes - _lastLook.LogBytes) < IdleGrowthBytes;
        _lastLook = (clock.Ticks, bytes);
        if (isIdle && bytes > Math.Max(LeastIdleLogBytes, catalog.NewestBytes)) Request();
    }

    /// <summary>Takes another snapshot, because followers need the newest one and its file is damaged.</summary>
    internal void OnUnreadable()
    {
        if (clock.Ticks < _nextRepairTick) return;
        _isDamaged = true;
        _nextRepairTick = clock.TickAfter(Backoff.LastMs);
    }

    /// <summary>Takes the next snapshot soon after a deletion, because it may now fit on a full disk.</summary>
    internal void OnDeletion()
    {
        HasDeleted = true;
        _retry.Shorten(clock);
    }

    /// <summary>Whether a snapshot must begin now. If it is due, this clears the requests for it.</summary>
    /// <param name="hasNewEntries">Whether entries were applied since the newest snapshot.</param>
    internal bool TakeDue(bool hasNewEntries)
    {
        if (IsBusy || !IsDue || clock.Ticks < _retry.NextTick || !jobs.MayBeginSnapshot) return false;
        bool isRepair = _isDamaged || meter.Use is not { ChangedKeys: 0, ObsoleteBytes: 0 }; // these may need a second one of an index
        (HasDeleted, _isDamaged, _isShortOfMemory) = (false, false, false);
        return isRepair || hasNewEntries;
    }

    internal void OnBegun()
    {
        (IsBusy, _snapshotBegan) = (true, clock.Ticks);
        jobs.Snapshots++;
    }

    internal void OnEnded()
    {
        IsBusy = false;
        jobs.Snapshots--;
    }

    internal void OnTaken()
    {
        // On a full disk each deletion may request a snapshot. Snapshots must not use all of the disk's time.
        long pause = space.WantsSpace ? 4 * (clock.Ticks - _snapshotBegan) : 0;
        (LastFailure, _retry.NextTick) = (null, clock.Ticks + pause);
        _retry.Reset();
    }

    internal void OnFailed(Exception reason)
    {
        (LastFailure, jobs.SnapshotHasFailed) = (reason, true);
        _retry.Fail(clock);
        // Deletions since the attempt began make the next one smaller.
        if (HasDeleted) _retry.Shorten(clock);
    }

    /// <summary>Plans the next attempt before the next merge takes the space again.</summary>
    internal void RetryBeforeMerge() => _retry.NextTick = (clock.Ticks + compactor.NextMergeTick) / 2;

    /// <summary>
    /// The last entry to drop, so that about <see cref="RaftNodeOptions.RetainedBytes"/> remain for followers that are slightly behind. If
    /// a reachable follower needs more entries, they remain, too, unless the log in memory exceeds twice the length at which a snapshot is
    /// due.
    /// </summary>
    internal LogIndex LastToDrop(RaftCore core, LogIndex index)
    {
        long kept = 0;
        while (index > core.Log.BaseIndex && (kept += core.Log[index].Size) <= options.RetainedBytes) index = index.Previous;
        return core.ReachedByFollowers is { } reached && reached < index && core.Log.Bytes <= 2 * BytesBeforeSnapshot ? reached : index;
    }
}
