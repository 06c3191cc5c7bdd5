using System.Runtime.ExceptionServices;

namespace Quorleans.Raft.Node;

/// <summary>Schedules the merges and the scrub of a replica's runs.</summary>
internal sealed class Compactor(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private const int MergeLookTicks = 100;

    // The replay of the log and the first clients have the disk to themselves.
    private const int MostMsBeforeScrub = 30_000;

    private int _merges;
    private bool _foundNoMerge;
    private long _spaceAtLastLook = -1; // -1 unless the disk was short of space
    private Backoff _retry;
    private long? _scrubSlot;
    private long? _scrubsFromTick;
    private int _scrubPart;

    internal long NextMergeTick => _retry.NextTick;

    /// <summary>The reason why the last merge has failed; null if it succeeded.</summary>
    internal Exception? MergeFailure { get; private set; }

    /// <summary>Whether it is time to look for a merge.</summary>
    internal bool MayMerge => Replica.Failure is null && DiskUse.MostRuns > 0 && (Node.Ticks >= _retry.NextTick || MustLookForSpace);

    /// <summary>Whether the last look is outdated: a shortage of space makes more merges due, and freed space lets more fit.</summary>
    private bool MustLookForSpace => Node.Log.AvailableBytes > _spaceAtLastLook && MergeFailure is null && Node.WantsSpace;

    private bool HasNoMergeDue => _foundNoMerge && !MustLookForSpace;

    /// <summary>Whether a merge runs, or may be due.</summary>
    internal bool ExpectsMerge => _merges > 0 || (!HasNoMergeDue && MergeFailure is null && DiskUse.MostRuns > 0);

    /// <summary>Begins the most urgent merge on another thread, if one is due.</summary>
    internal void BeginMerge()
    {
        // A merge frees its inputs only with the next checkpoint, which must fit beside it.
        long space = Node.Log.MeasureSpace(), room = space - Node.LargestCheckpoint();
        bool isShortOfSpace = Node.WantsSpace;
        _spaceAtLastLook = isShortOfSpace ? space : -1;
        IMerge? merge = Disk!.BeginMerge(room, isSending: Core.OldestSnapshotInUse is not null, isShortOfSpace);
        _foundNoMerge = merge is null;
        if (merge is null)
        {
            // Space, the end of a transfer or of another group's merge may allow one later.
            _retry.NextTick = Node.Ticks + MergeLookTicks;
            return;
        }

        _merges++;
        Node.MergesUnderWay++;
        Node.RunMerge(
            cancel =>
            {
                merge.Run(cancel);
                return new MergeEnded(this, merge, null);
            },
            failure => new MergeEnded(this, merge, failure));
    }

    // Without merges, writes must go on: deletions may be all that can free a full disk.
    internal bool HasMoreRunsThan(int limit) => DiskUse.MostRuns > limit && ExpectsMerge;

    internal void OnFilesChanged()
    {
        _foundNoMerge = false;
        Replica.NoteDiskChange();
        if (MergeFailure is null) _retry.NextTick = 0;
        Replica.MeasureDisk();
        Node.MeasureSpace();
        Node.LookForMerges();
    }

    private void EndMerge(IMerge merge)
    {
        merge.Dispose();
        _merges--;
        Node.MergesUnderWay--;
        Node.LookForMerges();
    }

    internal void OnMergeFailed(Exception reason)
    {
        if (reason is not (Storage.DiskException or OperationCanceledException) && !Replica.IsKnownDamage(reason))
            ExceptionDispatchInfo.Throw(reason);
        MergeFailure = reason;
        _retry.Fail(Node);
        Node.ReportMergeFailure(Group, reason);
    }

    /// <summary>Begins to check the next part of the files, if a new slot has begun.</summary>
    /// <remarks>
    /// The period is divided into a slot for each part of the files. After a start the clock tells which part is next, so restarts neither
    /// repeat the first parts nor skip the last ones, and nothing needs to be stored.
    /// </remarks>
    internal IScrub? BeginScrub()
    {
        if (Disk is null || DiskUse.MostRuns == 0) return null;
        int parts = Disk.ScrubParts;
        long slotMs = Math.Max(1, (long)Node.Options.ScrubPeriod.TotalMilliseconds / parts);
        _scrubsFromTick ??= Node.Ticks + (Math.Min(slotMs, MostMsBeforeScrub) / Node.Options.Raft.TickMilliseconds);
        long slot = Math.Max(0, Node.Options.Time.GetUtcNow().ToUnixTimeMilliseconds()) / slotMs;
        if (slot == _scrubSlot || Node.Ticks < _scrubsFromTick) return null;

        // A part that takes longer than its slot delays the next one.
        _scrubPart = (int)((_scrubSlot is null ? slot : _scrubPart + 1) % parts);
        _scrubSlot = slot;
        return Disk.BeginScrub(_scrubPart);
    }

    /// <summary>A merge has written its file, or has failed.</summary>
    private sealed class MergeEnded(Compactor owner, IMerge merge, Exception? failure) : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            try
            {
                if (failure is null) merge.Complete();
            }
            finally
            {
                owner.EndMerge(merge);
            }

            if (failure is not null)
            {
                owner.OnMergeFailed(failure);
                return;
            }

            owner.MergeFailure = null;
            owner._retry.Reset();
            owner.OnFilesChanged();
        }

        internal override void Abandon(Replica replica, string reason) => owner.EndMerge(merge);

        internal override void Abandon(string reason)
        {
        }
    }
}
