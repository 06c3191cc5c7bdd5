using System.Runtime.ExceptionServices;

namespace Quorleans.Raft.Node;

/// <summary>Schedules the merges of a replica's runs.</summary>
internal sealed class Compactor(
    IDiskState? disk, DiskMeter meter, INodeSpace space, NodeJobs jobs, IBackgroundIo io, TurnClock clock, ReplicaLogger logger)
{
    private const int MergeLookTicks = 100;

    private int _merges;
    private bool _foundNoMerge;
    private long _spaceAtLastLook = -1; // -1 unless the disk was short of space
    private Backoff _retry;

    internal long NextMergeTick => _retry.NextTick;

    /// <summary>The reason why the last merge has failed; null if it succeeded.</summary>
    internal Exception? MergeFailure { get; private set; }

    /// <summary>Whether it is time to look for a merge.</summary>
    internal bool MayMerge => meter.Use.MostRuns > 0 && (clock.Ticks >= _retry.NextTick || MustLookForSpace);

    /// <summary>Whether the last look is outdated: a shortage of space makes more merges due, and freed space lets more fit.</summary>
    private bool MustLookForSpace => space.AvailableBytes > _spaceAtLastLook && MergeFailure is null && space.WantsSpace;

    private bool HasNoMergeDue => _foundNoMerge && !MustLookForSpace;

    /// <summary>Whether a merge runs, or may be due.</summary>
    internal bool ExpectsMerge => _merges > 0 || (!HasNoMergeDue && MergeFailure is null && meter.Use.MostRuns > 0);

    /// <summary>Begins the most urgent merge on another thread, if one is due.</summary>
    /// <param name="isSending">Whether a follower is catching up by a snapshot.</param>
    internal void BeginMerge(bool isSending)
    {
        // A merge frees its inputs only with the next checkpoint, which must fit beside it.
        long free = space.Measure(), room = free - space.LargestCheckpoint();
        bool isShortOfSpace = space.WantsSpace;
        _spaceAtLastLook = isShortOfSpace ? free : -1;
        IMerge? merge = disk!.BeginMerge(room, isSending, isShortOfSpace);
        _foundNoMerge = merge is null;
        if (merge is null)
        {
            // Space, the end of a transfer or of another group's merge may allow one later.
            _retry.NextTick = clock.Ticks + MergeLookTicks;
            return;
        }

        _merges++;
        jobs.Merges++;
        io.RunMerge(
            cancel =>
            {
                merge.Run(cancel);
                return Ended(merge, null);
            },
            failure => Ended(merge, failure));
    }

    // Without merges, writes must go on: deletions may be all that can free a full disk.
    internal bool HasMoreRunsThan(int limit) => meter.Use.MostRuns > limit && ExpectsMerge;

    internal void OnFilesChanged()
    {
        _foundNoMerge = false;
        meter.NoteChange();
        if (MergeFailure is null) _retry.NextTick = 0;
        meter.Measure();
        space.UpdateReserve();
        jobs.LooksForMerges = true;
    }

    private void EndMerge(IMerge merge)
    {
        merge.Dispose();
        _merges--;
        jobs.Merges--;
        jobs.LooksForMerges = true;
    }

    internal void OnMergeFailed(Exception reason)
    {
        if (reason is not (Storage.DiskException or OperationCanceledException) && !disk!.Repairs.IsDamage(reason))
            ExceptionDispatchInfo.Throw(reason);
        MergeFailure = reason;
        _retry.Fail(clock);
        logger.MergeFailure(reason);
    }

    private Completion Ended(IMerge merge, Exception? failure) => new(() => OnMerged(merge, failure), _ => EndMerge(merge));

    /// <summary>Handles a merge that has written its file, or has failed.</summary>
    private void OnMerged(IMerge merge, Exception? failure)
    {
        try
        {
            if (failure is null) merge.Complete();
        }
        finally
        {
            EndMerge(merge);
        }

        if (failure is not null)
        {
            OnMergeFailed(failure);
            return;
        }

        MergeFailure = null;
        _retry.Reset();
        OnFilesChanged();
    }
}
