using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Snapshots: writes the replica's own and deletes old ones. Other threads do the file I/O, and post each result or exception as an event.
internal sealed partial class Replica
{
    private const int FirstRetryMs = 500, LastRetryMs = 10_000;
    private const string SnapshotIsSlow = "The log is several times longer than its limit for a snapshot, because it grows faster than the disk writes snapshots.";

    private readonly List<SnapshotFile> _snapshots = []; // the last one is the one that the log refers to
    private bool _snapshotBusy;
    private long _snapshotBytes;
    private Exception? _snapshotFailure;
    private int _retrySnapshotMs = FirstRetryMs;
    private long _nextSnapshotTick, _snapshotBegan;
    private bool _hasDeleted; // since the last snapshot
    private bool _isDamaged; // the last snapshot's file is damaged, and another must take its place
    private long _nextRepairTick;

    /// <summary>A snapshot's file.</summary>
    /// <param name="Index">The last entry that the snapshot covers.</param>
    /// <param name="Name">The name of the file.</param>
    /// <param name="Files">The snapshot's reference to the files that it names; null if it contains the whole state.</param>
    private sealed record SnapshotFile(LogIndex Index, string Name, ISnapshotFiles? Files)
    {
        /// <summary>The log no longer refers to the file once this batch is durable; null for the newest snapshot.</summary>
        internal long? ReplacedBy { get; set; }

        /// <summary>Whether the whole file was checked since it was last sent completely.</summary>
        internal bool IsVerified { get; set; }
    }

    private long BytesBeforeSnapshot => Math.Max(_node.Options.SnapshotThresholdBytes, (long)(_snapshotBytes * _node.Options.SnapshotGrowth));

    /// <summary>
    /// Whether snapshots are much slower than the log grows. The log is in memory, so it then accepts no more entries until a snapshot is complete.
    /// Entries that are not applied yet are in no snapshot and have their own limit, so their bytes are allowed in addition.
    /// </summary>
    private bool LogIsTooLong => LogGroup.LiveBytes > (4 * BytesBeforeSnapshot) + (2 * _node.Options.Raft.MaxPendingBytes);

    private string WhyLogIsTooLong => _snapshotFailure is null ? SnapshotIsSlow : $"The log is too long, because {_node.Options.Node} cannot write a snapshot of {Group}: {_snapshotFailure.Message}";

    /// <summary>An upper limit for the size of the next snapshot: deleted and overwritten values in the log count, too.</summary>
    internal long NextSnapshotBytes => Failure is null ? _snapshotBytes + Math.Max(LogGroup.LiveBytes, _diskUse.ChangedBytes) : 0;

    /// <summary>The disk space that must stay free, so that deletions can free more: for the next snapshot, and for merges.</summary>
    internal long ReservedBytes => Failure is null ? NextSnapshotBytes + _diskUse.MergeReserve : 0;

    /// <summary>Whether a snapshot or a merge may soon free space on the disk.</summary>
    internal bool MakesSpace =>
        Failure is null
        && (_snapshotBusy || _snapshots.Count > 1 || ExpectsMerge || ((_snapshotFailure is null || _hasDeleted) && NeedsSnapshot));

    /// <summary>Whether the last snapshot found no space, and the next one runs or begins soon because of a deletion.</summary>
    internal bool RetriesSnapshot => Failure is null && _snapshotFailure is DiskFullException && (_snapshotBusy || (_hasDeleted && NeedsSnapshot));

    /// <summary>
    /// Whether the log is long enough for a snapshot. If the disk has little space, the log is shortened early, because the next snapshot must fit beside the log and the last
    /// snapshot.
    /// </summary>
    private bool NeedsSnapshot
    {
        get
        {
            long bytes = LogGroup.LiveBytes, spare = _node.Log.AvailableBytes - _snapshotBytes;
            if (bytes > BytesBeforeSnapshot || _isDamaged) return true;
            if (_isShortOfMemory || NeedsCheckpoint) return true;
            if (_snapshots.Count > 1) return false; // the last snapshot has not freed its space yet
            if (spare > 0 && bytes > Math.Max(_node.Options.LogSegmentBytes, spare / 2)) return true;
            // Overwritten data is worth a snapshot only if there is much of it. After deletions the snapshot itself becomes smaller.
            return _node.IsShortOfSpace && (_hasDeleted || bytes > Math.Max(_node.Options.LogSegmentBytes, _snapshotBytes) / 16);
        }
    }

    /// <summary>Takes the next snapshot soon after a deletion, because it may now fit on a full disk.</summary>
    private void NoteDeletion(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command || !Machine.FreesSpace(entry.Payload)) return;
        _hasDeleted = true;
        _nextSnapshotTick = Math.Min(_nextSnapshotTick, _node.Ticks + (FirstRetryMs / _node.Options.Raft.TickMilliseconds));
    }

    private void ConsiderSnapshot()
    {
        if (_snapshotBusy || !NeedsSnapshot || _node.Ticks < _nextSnapshotTick || !_node.MayBeginSnapshot) return;
        bool isRepair = _isDamaged || _diskUse is not { ChangedKeys: 0, ObsoleteBytes: 0 }; // these may need a second one of an index
        (_hasDeleted, _isDamaged) = (false, false);
        _isShortOfMemory = false;
        if (!isRepair && Core.Applied <= (Core.Snapshot?.Index ?? LogIndex.Zero)) return;
        _snapshotBegan = _node.Ticks;
        SnapshotMetadata snapshot = Core.DescribeSnapshot();
        ISnapshotView view;
        try
        {
            bool mayRewrite = Core.OldestSnapshotInUse is null && !_node.HasLittleSpace;
            view = UsesFiles ? _checkpoint = _disk!.BeginCheckpoint(snapshot.Index, mayRewrite) : Machine.Capture();
        }
        catch (Exception e)
        {
            OnSnapshotFailed(e);
            return;
        }

        _snapshotBusy = true;
        _node.SnapshotsUnderWay++;
        _isDiskChanged = true;
        MeasureDisk();
        _node.RunAside(
            cancel =>
            {
                string? file = null;
                try
                {
                    using (view)
                    {
                        using SnapshotWriter writer = _node.Snapshots.Create(Group, snapshot);
                        view.WriteTo(writer.Body, cancel);
                        file = writer.Commit();
                        return new SnapshotTaken(this, snapshot, file, writer.BodyLength);
                    }
                }
                catch when (file is not null)
                {
                    _node.DeleteSnapshot(file);
                    throw;
                }
            },
            failure => new SnapshotFailed(this, failure));
    }

    /// <summary>Takes another snapshot if a file that followers need is damaged. The state in memory is not affected.</summary>
    private void OnUnreadable(SnapshotMetadata snapshot)
    {
        if (Core.Snapshot?.Index != snapshot.Index || _node.Ticks < _nextRepairTick) return;
        _isDamaged = true;
        _nextRepairTick = _node.Ticks + (LastRetryMs / _node.Options.Raft.TickMilliseconds);
    }

    private void EndSnapshot()
    {
        _snapshotBusy = false;
        _node.SnapshotsUnderWay--;
    }

    private void AbortCheckpoint()
    {
        _checkpoint?.Abort();
        (_checkpoint, _isDiskChanged) = (null, true);
    }

    private void OnSnapshotFailed(Exception reason)
    {
        AbortCheckpoint();
        _snapshotFailure = reason;
        // Deletions since the attempt began make the next one smaller.
        _nextSnapshotTick = _node.Ticks + ((_hasDeleted ? FirstRetryMs : _retrySnapshotMs) / _node.Options.Raft.TickMilliseconds);
        _retrySnapshotMs = Math.Min(2 * _retrySnapshotMs, LastRetryMs);
        _node.ReportSnapshotFailure(Group, reason);
        if (reason is DiskFullException) UndoMerges(reason);
    }

    private void OnTaken(SnapshotMetadata snapshot, string file, long bytes)
    {
        // On a full disk each deletion may request a snapshot. Snapshots must not use all of the disk's time.
        long pause = _node.IsShortOfSpace ? 4 * (_node.Ticks - _snapshotBegan) : 0;
        (_snapshotFailure, _retrySnapshotMs, _nextSnapshotTick) = (null, FirstRetryMs, _node.Ticks + pause);
        if (Core.Snapshot is { } newer && newer.Index > snapshot.Index)
        {
            _node.DeleteSnapshot(file); // a newer snapshot was received meanwhile
            AbortCheckpoint();
            return;
        }

        _snapshotBytes = bytes;
        ISnapshotFiles? files = _checkpoint?.Complete();
        _checkpoint = null;
        _node.Log.SnapshotTaken(LogGroup, snapshot, file, installed: false);
        RememberSnapshot(snapshot.Index, file, files);
        Core.OnSnapshotTaken(snapshot, KeepSome(snapshot.Index));
    }

    /// <summary>
    /// The last entry to drop, so that about <see cref="RaftNodeOptions.RetainedBytes"/> remain for followers that are slightly behind. If a reachable
    /// follower needs more entries, they remain, too, unless the log in memory exceeds twice the length at which a snapshot is due.
    /// </summary>
    private LogIndex KeepSome(LogIndex index)
    {
        long kept = 0;
        while (index > Core.Log.BaseIndex && (kept += Core.Log[index].Size) <= _node.Options.RetainedBytes) index = index.Previous;
        return Core.ReachedByFollowers is { } reached && reached < index && Core.Log.Bytes <= 2 * BytesBeforeSnapshot ? reached : index;
    }

    private void RememberSnapshot(LogIndex index, string file, ISnapshotFiles? files)
    {
        foreach (SnapshotFile old in _snapshots) old.ReplacedBy ??= _node.Log.PendingSequence;
        _snapshots.Add(new SnapshotFile(index, file, files));
        if (files is not null) OnFilesChanged();
    }

    /// <summary>Deletes files that neither the log nor a transfer uses.</summary>
    private void CleanSnapshots()
    {
        if (_receiving is { } received && received.Index <= Core.Applied) DropReceived(); // the leader has sent entries instead
        for (int i = _snapshots.Count - 2; i >= 0; i--)
        {
            SnapshotFile old = _snapshots[i];

            // A follower whose own disk is full never ends its transfer. It must not keep the leader's disk full, too.
            if (old.Files is not null && _node.IsShortOfSpace) Core.AbandonTransfers(old.Index);
            if (old.ReplacedBy is not { } batch || batch > _node.Log.DurableSequence || Core.IsSendingSnapshot(old.Index)) continue;
            if (_sendBusy && _chunkSource == old) continue;
            if (_sendingFile == old.Name)
            {
                if (_sendBusy) continue;
                CloseSending();
            }

            _snapshots.RemoveAt(i);
            _node.DeleteSnapshot(old.Name);
            old.Files?.Dispose();
        }
    }

    /// <summary>Deletes the snapshot files of a removed replica.</summary>
    /// <returns>False while work on another thread uses one of them.</returns>
    internal bool TryDeleteFiles()
    {
        if (_sendBusy || _chunkBusy || _snapshotBusy) return false;
        DropReceived();
        CloseSending();
        foreach (SnapshotFile file in _snapshots) _node.DeleteSnapshot(file.Name);
        foreach (SnapshotFile file in _snapshots) file.Files?.Dispose();
        _snapshots.Clear();
        _installedFiles?.Dispose();
        _disk?.Close();
        return true;
    }

    /// <summary>A snapshot of this replica's state is durable.</summary>
    private sealed class SnapshotTaken(Replica owner, SnapshotMetadata snapshot, string file, long bytes) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica.EndSnapshot();
            replica.OnTaken(snapshot, file, bytes);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            replica.EndSnapshot();
            replica.AbortCheckpoint();
            replica._node.DeleteSnapshot(file);
        }

        internal override void Abandon(string reason) { } // the next start deletes the file
    }

    /// <summary>A snapshot of this replica's state could not be written.</summary>
    private sealed class SnapshotFailed(Replica owner, Exception failure) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica.EndSnapshot();
            replica.OnSnapshotFailed(failure);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            replica.EndSnapshot();
            replica.AbortCheckpoint();
        }

        internal override void Abandon(string reason) { }
    }
}
