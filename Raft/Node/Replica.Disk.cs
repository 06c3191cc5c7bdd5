using System.Runtime.ExceptionServices;

namespace Quorleans.Raft.Node;

// A state machine with files (IDiskState): when it needs a checkpoint, its merges, and the back-pressure if either cannot keep up.
internal sealed partial class Replica : IDiskHost
{
    // After a crash, each changed key may have to be read from the disk again.
    private const long MostChangedKeys = 100_000;

    // Followers accept more, so that usually the leader slows the clients down.
    private const int MostRunsOfLeader = 24, MostRunsOfFollower = 32;

    private const int MergeLookTicks = 100;
    private const string MergesAreSlow = "The disk merges the store's files more slowly than clients write.";

    private readonly IDiskState? _disk;
    private DiskUse _diskUse;
    private LogIndex _diskMeasuredAt;
    private bool _isDiskChanged = true;
    private bool _cannotEvict; // until the state changes
    private ICheckpoint? _checkpoint;
    private int _merges;
    private bool _foundNoMerge;
    private long _spaceAtLastLook = -1; // -1 unless the disk was short of space
    private long _nextMergeTick;
    private int _retryMergeMs = FirstRetryMs;

    /// <summary>The use of memory and files at the end of the replica's last turn; all zero for a state machine without files.</summary>
    internal ref readonly DiskUse DiskUse => ref _diskUse;

    /// <summary>The reason why the last merge has failed; null if it succeeded.</summary>
    internal Exception? MergeFailure { get; private set; }

    /// <summary>The memory that evictions may free. A failed replica gives up its cache, too.</summary>
    internal long EvictableBytes => _cannotEvict ? 0 : _diskUse.CacheBytes - _diskUse.UnwrittenBytes;

    /// <summary>The files that the replica's snapshots name.</summary>
    internal IEnumerable<ISnapshotFiles> SnapshotFiles => _snapshots.Select(static file => file.Files).OfType<ISnapshotFiles>();

    /// <summary>Whether it is time to look for a merge.</summary>
    internal bool MayMerge => Failure is null && _diskUse.MostRuns > 0 && (_node.Ticks >= _nextMergeTick || MustLookForSpace);

    /// <summary>Whether the last look is outdated: a shortage of space makes more merges due, and freed space lets more fit.</summary>
    private bool MustLookForSpace => _node.Log.AvailableBytes > _spaceAtLastLook && MergeFailure is null && _node.IsShortOfSpace;

    private bool HasNoMergeDue => _foundNoMerge && !MustLookForSpace;

    /// <summary>Whether a merge runs, or may be due.</summary>
    private bool ExpectsMerge => _merges > 0 || (!HasNoMergeDue && MergeFailure is null && _diskUse.MostRuns > 0);

    private bool UsesFiles => _disk is { IsActive: true };

    /// <summary>Whether the changes or the obsolete files call for a checkpoint, however short the log is.</summary>
    private bool NeedsCheckpoint
    {
        get
        {
            if (_diskUse.BufferFill > 0.5) return true;
            if (_diskUse is { ChangedKeys: 0, ObsoleteBytes: 0 }) return false;

            // A large manifest is not written for little. A snapshot with all items is replaced at the first opportunity.
            long manifest = _snapshots is [.., { Files: not null }] ? _snapshotBytes : 0, limit = _node.Options.SnapshotThresholdBytes;
            if (_diskUse.ChangedBytes > Math.Max(manifest, Math.Max(limit, RaftNodeOptions.LeastChangedBytes))) return true;
            if (_diskUse.ChangedKeys > MostChangedKeys && LogGroup.LiveBytes > manifest) return true;
            if (_diskUse.ObsoleteBytes == 0 || _snapshots.Count > 1) return false;

            // A checkpoint without changes adds no run, so it cannot cause further merges and checkpoints.
            bool isCheap = _diskUse.ChangedKeys == 0 || _node.IsShortOfSpace;
            return (isCheap && _merges == 0 && (HasNoMergeDue || MergeFailure is not null || _diskUse.MostRuns == 0))
                || _diskUse.ObsoleteBytes > Math.Max(manifest, Math.Max(2 * limit, _diskUse.FileBytes / 8));
        }
    }

    /// <summary>Whether changes have overrun the cache or a buffer. Short entries can change long values, so followers wait, too.</summary>
    private bool WaitsForCheckpoint =>
        _node.SnapshotsUnderWay > 0
        && (_diskUse.BufferFill > 1 || (_node.Memory.IsCacheFarOverrun && _diskUse.ChangedBytes > _node.Memory.CacheLimit / 8));

    void IDiskHost.DeleteAside(Action delete) => _node.DeleteAside(delete);

    /// <summary>Drops items from the cache.</summary>
    internal void Evict(long bytes)
    {
        // It stays set after an exception.
        _cannotEvict = true;
        if (!_disk!.Evict(bytes)) return;
        _isDiskChanged = true;
        MeasureDisk();
    }

    /// <summary>Begins the most urgent merge on another thread, if one is due.</summary>
    internal void BeginMerge()
    {
        // A merge frees its inputs only with the next checkpoint, which must fit beside it.
        long space = _node.Log.MeasureSpace(), room = space - _node.LargestCheckpoint();
        bool isShortOfSpace = _node.IsShortOfSpace;
        _spaceAtLastLook = isShortOfSpace ? space : -1;
        IMerge? merge = _disk!.BeginMerge(room, isSending: Core.OldestSnapshotInUse is not null, isShortOfSpace);
        _foundNoMerge = merge is null;
        if (merge is null)
        {
            // Space, the end of a transfer or of another group's merge may allow one later.
            _nextMergeTick = _node.Ticks + MergeLookTicks;
            return;
        }

        _merges++;
        _node.MergesUnderWay++;
        _node.RunMerge(
            cancel =>
            {
                merge.Run(cancel);
                return new MergeEnded(this, merge, null);
            },
            failure => new MergeEnded(this, merge, failure));
    }

    // Without merges, writes must go on: deletions may be all that can free a full disk.
    private bool HasMoreRunsThan(int limit) => _diskUse.MostRuns > limit && ExpectsMerge;

    private void MeasureDisk()
    {
        if (_disk is null || (!_isDiskChanged && _diskMeasuredAt == Core.Applied)) return;
        (_isDiskChanged, _diskMeasuredAt, _cannotEvict) = (false, Core.Applied, false);
        ReportDisk(_disk.Measure());
    }

    private void ReportDisk(DiskUse now)
    {
        // A failed replica writes no checkpoint, so its changes must not make the node ask for one.
        if (Failure is not null) now = now with { ChangedBytes = 0 };
        _node.Memory.ChangeCache(_diskUse, now);
        _diskUse = now;
    }

    private void OnFilesChanged()
    {
        (_isDiskChanged, _foundNoMerge) = (true, false);
        if (MergeFailure is null) _nextMergeTick = 0;
        MeasureDisk();
        _node.MeasureSpace();
        _node.LookForMerges();
    }

    private void EndMerge(IMerge merge)
    {
        merge.Dispose();
        _merges--;
        _node.MergesUnderWay--;
        _node.LookForMerges();
    }

    private void OnMergeFailed(Exception reason)
    {
        if (reason is not (Storage.DiskException or OperationCanceledException) && !IsKnownDamage(reason))
            ExceptionDispatchInfo.Throw(reason);
        MergeFailure = reason;
        _nextMergeTick = _node.Ticks + (_retryMergeMs / _node.Options.Raft.TickMilliseconds);
        _retryMergeMs = Math.Min(2 * _retryMergeMs, LastRetryMs);
        _node.ReportMergeFailure(Group, reason);
    }

    /// <summary>A merge has written its file, or has failed.</summary>
    private sealed class MergeEnded(Replica owner, IMerge merge, Exception? failure) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            try
            {
                if (failure is null) merge.Complete();
            }
            finally
            {
                replica.EndMerge(merge);
            }

            if (failure is not null)
            {
                replica.OnMergeFailed(failure);
                return;
            }

            (replica.MergeFailure, replica._retryMergeMs) = (null, FirstRetryMs);
            replica.OnFilesChanged();
        }

        internal override void Abandon(Replica replica, string reason) => replica.EndMerge(merge);

        internal override void Abandon(string reason)
        {
        }
    }
}
