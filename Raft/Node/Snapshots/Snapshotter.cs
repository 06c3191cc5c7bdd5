using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Writes a replica's snapshots and deletes old ones. Other threads do the file I/O, and post each result as an event.</summary>
internal sealed class Snapshotter(Replica replica, NodeLoop node, long snapshotBytes) : ReplicaPart(replica, node)
{
    private const string SnapshotIsSlow =
        "The log is several times longer than its limit for a snapshot, because it grows faster than the disk writes snapshots.";

    // After a crash, each changed key may have to be read from the disk again.
    private const long MostChangedKeys = 100_000;

    private readonly List<SnapshotFile> _snapshots = []; // the last one is the one that the log refers to
    private long _snapshotBytes = snapshotBytes;
    private Backoff _retry;
    private long _snapshotBegan;
    private bool _hasDeleted; // since the last snapshot
    private bool _isDamaged; // the last snapshot's file is damaged, and another must take its place
    private long _nextRepairTick;
    private bool _isShortOfMemory; // the node has asked for a snapshot
    private ICheckpoint? _checkpoint;

    internal bool IsBusy { get; private set; }

    internal Exception? LastFailure { get; private set; }

    /// <summary>Whether a replaced snapshot still takes space.</summary>
    internal bool HasOldFiles => _snapshots.Count > 1;

    /// <summary>The files that the newest snapshot names, or null.</summary>
    internal ISnapshotFiles? NewestFiles => _snapshots is [.., var last] ? last.Files : null;

    private long BytesBeforeSnapshot => Math.Max(Node.Options.SnapshotThresholdBytes, (long)(_snapshotBytes * Node.Options.SnapshotGrowth));

    /// <summary>
    /// Whether snapshots are much slower than the log grows. The log is in memory, so it then accepts no more entries until a snapshot is
    /// complete. Entries that are not applied yet are in no snapshot and have their own limit, so their bytes are allowed in addition.
    /// </summary>
    internal bool LogIsTooLong => Replica.LogGroup.LiveBytes > (4 * BytesBeforeSnapshot) + (2 * Node.Options.Raft.MaxPendingBytes);

    internal string WhyLogIsTooLong => LastFailure is null
        ? SnapshotIsSlow
        : $"The log is too long, because {Node.Options.Node} cannot write a snapshot of {Group}: {LastFailure.Message}";

    /// <summary>An upper limit for the size of the next snapshot: deleted and overwritten values in the log count, too.</summary>
    internal long NextSnapshotBytes =>
        Replica.Failure is null ? _snapshotBytes + Math.Max(Replica.LogGroup.LiveBytes, DiskUse.ChangedBytes) : 0;

    /// <summary>The disk space that must stay free, so that deletions can free more: for the next snapshot, and for merges.</summary>
    internal long ReservedBytes => Replica.Failure is null ? NextSnapshotBytes + DiskUse.MergeReserve : 0;

    /// <summary>Whether a snapshot or a merge may soon free space on the disk.</summary>
    internal bool MakesSpace =>
        Replica.Failure is null
        && (IsBusy || HasOldFiles || Replica.Maintenance.ExpectsMerge || ((LastFailure is null || _hasDeleted) && IsDue));

    /// <summary>Whether the last snapshot found no space, and the next one runs or begins soon because of a deletion.</summary>
    internal bool RetriesSnapshot => Replica.Failure is null && LastFailure is DiskFullException && (IsBusy || (_hasDeleted && IsDue));

    /// <summary>
    /// Whether the log is long enough for a snapshot. If the disk has little space, the log is shortened early, because the next snapshot
    /// must fit beside the log and the last snapshot.
    /// </summary>
    internal bool IsDue
    {
        get
        {
            if (Replica.Repairer.HasNoState) return false;
            long bytes = Replica.LogGroup.LiveBytes, spare = Node.Log.AvailableBytes - _snapshotBytes;
            if (bytes > BytesBeforeSnapshot || _isDamaged) return true;
            if (_isShortOfMemory || NeedsCheckpoint) return true;
            if (HasOldFiles) return false; // the last snapshot has not freed its space yet
            if (spare > 0 && bytes > Math.Max(Node.Options.LogSegmentBytes, spare / 2)) return true;
            // Overwritten data is worth a snapshot only if there is much of it. After deletions the snapshot itself becomes smaller.
            return Node.WantsSpace && (_hasDeleted || bytes > Math.Max(Node.Options.LogSegmentBytes, _snapshotBytes) / 16);
        }
    }

    /// <summary>The files that the replica's snapshots name.</summary>
    internal IEnumerable<ISnapshotFiles> AllFiles => _snapshots.Select(static file => file.Files).OfType<ISnapshotFiles>();

    /// <summary>Whether the changes or the obsolete files call for a checkpoint, however short the log is.</summary>
    private bool NeedsCheckpoint
    {
        get
        {
            if (DiskUse.BufferFill > 0.5) return true;
            if (DiskUse is { ChangedKeys: 0, ObsoleteBytes: 0 }) return false;

            // A large manifest is not written for little. A snapshot with all items is replaced at the first opportunity.
            long manifest = _snapshots is [.., { Files: not null }] ? _snapshotBytes : 0, limit = Node.Options.SnapshotThresholdBytes;
            if (DiskUse.ChangedBytes > Math.Max(manifest, Math.Max(limit, RaftNodeOptions.LeastChangedBytes))) return true;
            if (DiskUse.ChangedKeys > MostChangedKeys && Replica.LogGroup.LiveBytes > manifest) return true;
            if (DiskUse.ObsoleteBytes == 0 || _snapshots.Count > 1) return false;

            // A checkpoint without changes adds no run, so it cannot cause further merges and checkpoints.
            bool isCheap = DiskUse.ChangedKeys == 0 || Node.WantsSpace;
            return (isCheap && !Replica.Maintenance.ExpectsMerge)
                || DiskUse.ObsoleteBytes > Math.Max(manifest, Math.Max(2 * limit, DiskUse.FileBytes / 8));
        }
    }

    /// <summary>Records the snapshot from which the replica has started.</summary>
    internal void AddRecovered(SnapshotFile file) => _snapshots.Add(file);

    internal void NoteInstalled(long bytes) => _snapshotBytes = bytes;

    /// <summary>Finds a snapshot of an index: the one with the given name, or else the newest.</summary>
    internal SnapshotFile? Find(LogIndex index, string? name) =>
        _snapshots.Find(known => known.Index == index && known.Name == name) ?? _snapshots.FindLast(known => known.Index == index);

    /// <summary>Takes the next snapshot soon after a deletion, because it may now fit on a full disk.</summary>
    internal void NoteDeletion(in LogEntry entry)
    {
        if (_hasDeleted || entry.Kind != EntryKind.Command || !Machine.FreesSpace(entry.Payload)) return;
        _hasDeleted = true;
        _retry.Shorten(Node);
    }

    internal void BeginIfDue()
    {
        if (IsBusy || !IsDue || Node.Ticks < _retry.NextTick || !Node.MayBeginSnapshot) return;
        bool isRepair = _isDamaged || DiskUse is not { ChangedKeys: 0, ObsoleteBytes: 0 }; // these may need a second one of an index
        (_hasDeleted, _isDamaged) = (false, false);
        _isShortOfMemory = false;
        if (!isRepair && Core.Applied <= (Core.Snapshot?.Index ?? LogIndex.Zero)) return;
        _snapshotBegan = Node.Ticks;
        SnapshotMetadata snapshot = Core.DescribeSnapshot();
        ISnapshotView view;
        try
        {
            bool mayRewrite = Core.OldestSnapshotInUse is null && !Node.HasLittleSpace;
            view = Replica.UsesFiles ? _checkpoint = Disk!.BeginCheckpoint(snapshot.Index, mayRewrite) : Machine.Capture();
        }
        catch (Exception e)
        {
            OnSnapshotFailed(e);
            return;
        }

        IsBusy = true;
        Node.SnapshotsUnderWay++;
        Replica.NoteDiskChange();
        Replica.MeasureDisk();
        Node.RunAside(
            cancel =>
            {
                string? file = null;
                try
                {
                    using (view)
                    {
                        using SnapshotWriter writer = Node.Snapshots.Create(Group, snapshot);
                        view.WriteTo(writer.Body, cancel);
                        file = writer.Commit();
                        return new SnapshotTaken(this, snapshot, file, writer.BodyLength);
                    }
                }
                catch when (file is not null)
                {
                    Node.DeleteSnapshot(file);
                    throw;
                }
            },
            failure => new SnapshotFailed(this, failure));
    }

    /// <summary>Takes another snapshot if a file that followers need is damaged. The state in memory is not affected.</summary>
    internal void OnUnreadable(SnapshotMetadata snapshot)
    {
        if (Core.Snapshot?.Index != snapshot.Index || Node.Ticks < _nextRepairTick) return;
        _isDamaged = true;
        _nextRepairTick = Backoff.TickAfter(Node, Backoff.LastMs);
    }

    /// <summary>Takes another snapshot soon, even of the same index.</summary>
    internal void Renew() => _isDamaged = true;

    private void EndSnapshot()
    {
        IsBusy = false;
        Node.SnapshotsUnderWay--;
    }

    private void AbortCheckpoint()
    {
        _checkpoint?.Abort();
        _checkpoint = null;
        Replica.NoteDiskChange();
    }

    private void OnSnapshotFailed(Exception reason)
    {
        AbortCheckpoint();
        LastFailure = reason;
        _retry.Fail(Node);
        // Deletions since the attempt began make the next one smaller.
        if (_hasDeleted) _retry.Shorten(Node);
        Node.ReportSnapshotFailure(Group, reason);
        if (reason is DiskFullException) UndoMerges(reason);
    }

    private void OnTaken(SnapshotMetadata snapshot, string file, long bytes)
    {
        // On a full disk each deletion may request a snapshot. Snapshots must not use all of the disk's time.
        long pause = Node.WantsSpace ? 4 * (Node.Ticks - _snapshotBegan) : 0;
        (LastFailure, _retry.NextTick) = (null, Node.Ticks + pause);
        _retry.Reset();
        if (Core.Snapshot is { } newer && newer.Index > snapshot.Index)
        {
            Node.DeleteSnapshot(file); // a newer snapshot was received meanwhile
            AbortCheckpoint();
            return;
        }

        _snapshotBytes = bytes;
        ISnapshotFiles? files = _checkpoint?.Complete();
        _checkpoint = null;
        Node.Log.SnapshotTaken(Replica.LogGroup, snapshot, file, installed: false);
        Remember(snapshot.Index, file, files);
        Core.OnSnapshotTaken(snapshot, KeepSome(snapshot.Index));
    }

    /// <summary>
    /// The last entry to drop, so that about <see cref="RaftNodeOptions.RetainedBytes"/> remain for followers that are slightly behind. If
    /// a reachable follower needs more entries, they remain, too, unless the log in memory exceeds twice the length at which a snapshot is
    /// due.
    /// </summary>
    private LogIndex KeepSome(LogIndex index)
    {
        long kept = 0;
        while (index > Core.Log.BaseIndex && (kept += Core.Log[index].Size) <= Node.Options.RetainedBytes) index = index.Previous;
        return Core.ReachedByFollowers is { } reached && reached < index && Core.Log.Bytes <= 2 * BytesBeforeSnapshot ? reached : index;
    }

    internal void Remember(LogIndex index, string file, ISnapshotFiles? files)
    {
        foreach (SnapshotFile old in _snapshots) old.ReplacedBy ??= Node.Log.PendingSequence;
        _snapshots.Add(new SnapshotFile(index, file, files));
        if (files is not null) Replica.Maintenance.OnFilesChanged();
    }

    /// <summary>Deletes files that neither the log nor a transfer uses.</summary>
    internal void Clean()
    {
        for (int i = _snapshots.Count - 2; i >= 0; i--)
        {
            SnapshotFile old = _snapshots[i];

            // A follower whose own disk is full never ends its transfer. It must not keep the leader's disk full, too.
            if (old.Files is not null && Node.IsShortOfSpace) Core.AbandonTransfers(old.Index);
            if (old.ReplacedBy is not { } batch || batch > Node.Log.DurableSequence || Core.IsSendingSnapshot(old.Index)) continue;
            if ((Replica.Copies.Lends(old) && !Node.IsShortOfSpace) || !Replica.Sender.TryRelease(old)) continue;
            _snapshots.RemoveAt(i);
            Node.DeleteSnapshot(old.Name);
            old.Files?.Dispose();
        }
    }

    /// <summary>Deletes the snapshot files of a removed replica.</summary>
    /// <returns>False while work on another thread uses one of them.</returns>
    internal bool TryDeleteFiles()
    {
        if (Replica.Sender.IsBusy || Replica.Installer.IsBusy || IsBusy || !Replica.Repairer.TryEnd()) return false;
        Replica.Installer.DropReceived();
        Replica.Sender.CloseSending();
        foreach (SnapshotFile file in _snapshots) Node.DeleteSnapshot(file.Name);
        foreach (SnapshotFile file in _snapshots) file.Files?.Dispose();
        _snapshots.Clear();
        Replica.Installer.DropUnloggedFiles();
        Disk?.Close();
        return true;
    }

    /// <summary>Closes all files. Called after the last work on other threads.</summary>
    internal void CloseFiles()
    {
        Replica.Installer.CloseReceiver();
        Replica.Repairer.CloseFiles();
        Replica.Sender.CloseSending();
    }

    /// <summary>Takes a snapshot soon, to drop the log's entries from memory.</summary>
    /// <returns>False if one is requested or being written already.</returns>
    internal bool Request()
    {
        if (IsBusy || _isShortOfMemory) return false;
        _isShortOfMemory = true;
        return true;
    }

    /// <summary>
    /// Frees the outputs of merges after a checkpoint has found no space. Only a checkpoint frees their inputs, so with both on the disk
    /// nothing would ever be freed again.
    /// </summary>
    private void UndoMerges(Exception reason)
    {
        if (Replica.Installer.HasUnloggedFiles || _snapshots is not [.., { Files: { } last }] || !Disk!.UndoMerges(last)) return;
        Replica.Maintenance.OnMergeFailed(reason);
        Replica.Maintenance.OnFilesChanged();

        // Before the next merge takes the space again.
        _retry.NextTick = (Node.Ticks + Replica.Maintenance.NextMergeTick) / 2;
    }

    /// <summary>A snapshot of this replica's state is durable.</summary>
    private sealed class SnapshotTaken(Snapshotter owner, SnapshotMetadata snapshot, string file, long bytes)
        : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            owner.EndSnapshot();
            owner.OnTaken(snapshot, file, bytes);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            owner.EndSnapshot();
            owner.AbortCheckpoint();
            owner.Node.DeleteSnapshot(file);
        }

        internal override void Abandon(string reason) { } // the next start deletes the file
    }

    /// <summary>A snapshot of this replica's state could not be written.</summary>
    private sealed class SnapshotFailed(Snapshotter owner, Exception failure) : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            owner.EndSnapshot();
            owner.OnSnapshotFailed(failure);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            owner.EndSnapshot();
            owner.AbortCheckpoint();
        }

        internal override void Abandon(string reason) { }
    }
}
