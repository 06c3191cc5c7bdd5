using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Receives the leader's snapshot and installs it. Another thread writes one chunk at a time.</summary>
internal sealed class SnapshotInstaller(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    // A removed replica records its removal before it deletes its files. Without this space, a rebuild would only cost its vote.
    private const int RemovalBytes = 16 << 10;

    private SnapshotReceiver? _receiver; // while IsBusy is set, only another thread uses it
    private CheckpointReceiver? _checkpointReceiver; // likewise
    private SnapshotMetadata? _receiving;
    private long _receivingBytes;
    private RaftMessage? _heldChunk;
    private Backoff _retry;
    private string? _installedFile;
    private ISnapshotFiles? _installedFiles;
    private (LogIndex Applied, long Tick, string? Report)? _transferWithoutSpace;

    internal bool IsBusy { get; private set; }

    /// <summary>Whether an installed snapshot has files, and the log does not name it yet.</summary>
    internal bool HasUnloggedFiles => _installedFiles is not null;

    /// <summary>
    /// The reason to rebuild a follower whose own outdated files leave no space to catch up; or null. It keeps voting and trying
    /// meanwhile, because its group may be unable to remove it.
    /// </summary>
    internal string? TransferObstacle => _transferWithoutSpace is { } known && known.Applied == Core.Applied ? known.Report : null;

    internal void ReceiveChunk(RaftMessage chunk)
    {
        if (IsBusy || Node.Ticks < _retry.NextTick)
        {
            HoldChunk(chunk);
            return;
        }

        SnapshotMetadata snapshot = chunk.Snapshot!;
        SnapshotReceiver? replaced = null;
        if (_receiving is null || _receiving.Index != snapshot.Index || _receiving.Term != snapshot.Term
            || _receivingBytes != chunk.TotalBytes)
            (replaced, _receiver, _receiving, _receivingBytes) = (_receiver, null, snapshot, chunk.TotalBytes);
        IsBusy = true;
        ISnapshotFiles? own = chunk.Offset == 0 ? Replica.Snapshots.NewestFiles?.Retain() : null;
        Node.RunAside(
            cancel =>
            {
                using ISnapshotFiles? files = own;
                replaced?.Dispose(); // first, because the new snapshot may need its space
                if (chunk.Offset == 0 ? CheckpointTransfer.IsHeader(chunk.Data.Span) : _checkpointReceiver?.Continues(chunk) == true)
                    return WriteCheckpoint(chunk, files, cancel);

                // Only the first chunk tells what kind of snapshot it is.
                return chunk.Offset != 0 && _receiver is null ? new ChunkWritten(this, chunk, 0) : WriteChunk(chunk, snapshot, cancel);
            },
            failure => new ChunkFailed(this, chunk, failure));
    }

    private ReplicaEvent WriteCheckpoint(RaftMessage chunk, ISnapshotFiles? own, CancellationToken cancel)
    {
        try
        {
            IDiskState disk = Disk ?? throw new InvalidDataException("The leader's snapshot names files, but this replica uses none.");
            CheckpointReceiver receiver = _checkpointReceiver ??= new(Node.Snapshots, Group, disk, Node.DeleteSnapshot);
            if (!receiver.Continues(chunk))
            {
                receiver.Begin(chunk, own);
                if (Node.Memory.HasBudget) Replica.Budget.RequireMemoryFor(receiver.ManifestBytes);
            }

            receiver.Write(chunk, cancel);
            if (receiver.Next < chunk.TotalBytes) return new ChunkWritten(this, chunk, receiver.Next);
            (string file, long bytes, object state) = receiver.Finish(cancel);
            CloseReceiver();
            return new SnapshotLoaded(this, chunk, file, state, bytes);
        }
        catch
        {
            CloseReceiver();
            throw;
        }
    }

    private ReplicaEvent WriteChunk(RaftMessage chunk, SnapshotMetadata snapshot, CancellationToken cancel)
    {
        string? file = null;
        try
        {
            if (Node.Memory.HasBudget) Replica.Budget.RequireMemoryFor(chunk.TotalBytes);
            _receiver ??= Node.Snapshots.Receive(Group, snapshot, chunk.TotalBytes);
            long next = _receiver.Write(chunk.Offset, chunk.Data.Span);
            if (next < chunk.TotalBytes) return new ChunkWritten(this, chunk, next);
            file = _receiver.Commit();
            using SnapshotReader read = Node.Snapshots.Open(file, verify: false); // Commit has verified it
            using Stream body = read.OpenBody();
            object state = Machine.Load(body, cancel);
            CloseReceiver();
            return new SnapshotLoaded(this, chunk, file, state, read.Length);
        }
        catch
        {
            // Nothing refers to the file yet, and the leader sends all of it again.
            CloseReceiver();
            if (file is not null) Node.DeleteSnapshot(file);
            throw;
        }
    }

    /// <summary>
    /// Closes the file that is being received, and deletes it if it is incomplete. Deleting a file of gigabytes takes long, so the loop
    /// must not call this.
    /// </summary>
    internal void CloseReceiver()
    {
        _receiver?.Dispose();
        _checkpointReceiver?.Dispose();
        (_receiver, _checkpointReceiver) = (null, null);
    }

    internal void DropUnloggedFiles() => _installedFiles?.Dispose();

    /// <summary>Ends a transfer if the leader has sent entries instead.</summary>
    internal void DropIfUnneeded()
    {
        if (_receiving is { } received && received.Index <= Core.Applied) DropReceived();
    }

    /// <summary>Deletes an incomplete snapshot that nobody needs.</summary>
    internal void DropReceived()
    {
        if (IsBusy) return;
        if (_receiver is { } unneeded) Node.DeleteAside(unneeded.Dispose);
        if (_checkpointReceiver is { } incomplete) Node.DeleteAside(incomplete.Dispose);
        (_receiver, _checkpointReceiver, _receiving) = (null, null, null);
    }

    /// <summary>
    /// Leaves a chunk without an answer for now, so that the leader's retransmission timeout grows. After an answer the leader would send
    /// the same chunk again at once.
    /// </summary>
    private void HoldChunk(RaftMessage chunk)
    {
        if (_heldChunk is { } older) Replica.AbandonRequest(older, "The leader has sent a newer chunk.");
        _heldChunk = chunk;
    }

    /// <summary>Handles the held chunk. The core checks it again, because the leader or the commit index may have changed.</summary>
    internal void ReleaseChunk()
    {
        if (IsBusy || Node.Ticks < _retry.NextTick || _heldChunk is not { } chunk) return;
        _heldChunk = null;
        Core.Step(chunk);
    }

    private void OnReceiveFailed(RaftMessage request, Exception reason)
    {
        _receiving = null;
        _retry.Fail(Node);
        Node.ReportSnapshotFailure(Group, reason);
        if (_heldChunk is null) HoldChunk(request);
        else Replica.AbandonRequest(request, reason.Message);
        if (reason is DiskFullException) NoteTransferWithoutSpace(request, reason);
    }

    private void OnLoaded(RaftMessage request, string file, object state, long bytes)
    {
        _receiving = null;
        _retry.Reset();
        if (Core.OnSnapshotReceived(request))
        {
            Install(file, state, bytes);
            return;
        }

        Node.DeleteSnapshot(file);
        Disk?.Discard(state);
    }

    /// <summary>Installs a snapshot from the <see cref="SnapshotPuller"/>, unless the leader's may be installed in this turn.</summary>
    internal bool TrySkipTo(SnapshotMetadata snapshot, string file, object state, long bytes)
    {
        if (IsBusy || _installedFile is not null || !Core.TrySkipTo(snapshot)) return false;
        Install(file, state, bytes);
        return true;
    }

    private void Install(string file, object state, long bytes)
    {
        Replica.Install(state);
        (_installedFile, _installedFiles) = (file, Disk?.RetainFiles());
        Replica.Snapshots.NoteInstalled(bytes);
    }

    internal void LogInstalledSnapshot(SnapshotMetadata snapshot, bool keepsLog)
    {
        string file =
            _installedFile ?? throw new InvariantViolationException($"Snapshot {snapshot.Index} is to be installed, but has no file.");
        _installedFile = null;
        Node.Log.SnapshotTaken(Replica.LogGroup, snapshot, file, installed: !keepsLog);
        Replica.Snapshots.Remember(snapshot.Index, file, _installedFiles);
        _installedFiles = null;
    }

    /// <summary>Sets <see cref="TransferObstacle"/> if transfers keep failing, and the leader's data would fit after a rebuild.</summary>
    private void NoteTransferWithoutSpace(RaftMessage chunk, Exception failure)
    {
        long since = _transferWithoutSpace is { } known && known.Applied == Core.Applied ? known.Tick : Node.Ticks;
        long space = Node.Log.MeasureSpace();
        bool wouldFit = DiskUse.FileBytes > 0 && space >= RemovalBytes && chunk.TotalBytes <= space + DiskUse.FileBytes;
        string? report = Replica.IsLasting(since) && wouldFit && !Replica.IsIndispensable
            ? $"It cannot catch up: {failure.Message} They fit without this replica's outdated files. {Replica.DamageRemedy}"
            : null;
        _transferWithoutSpace = (Core.Applied, since, report);
    }

    /// <summary>A chunk from the leader was written to the file.</summary>
    private sealed class ChunkWritten(SnapshotInstaller owner, RaftMessage request, long next) : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            owner.IsBusy = false;
            if (owner._checkpointReceiver is { ReceivesFiles: true }) owner._transferWithoutSpace = null;
            replica.Core.OnSnapshotChunk(request, next);
            owner.ReleaseChunk();
        }

        internal override void Abandon(Replica replica, string reason) => owner.IsBusy = false;

        internal override void Abandon(string reason) { }
    }

    /// <summary>
    /// A chunk from the leader could not be written, or the complete snapshot could not be read. The transfer begins again after a pause,
    /// which grows with each failure.
    /// </summary>
    private sealed class ChunkFailed(SnapshotInstaller owner, RaftMessage request, Exception failure) : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            owner.IsBusy = false;
            owner.OnReceiveFailed(request, failure);
        }

        internal override void Abandon(Replica replica, string reason) => owner.IsBusy = false;

        internal override void Abandon(string reason) { }
    }

    /// <summary>A snapshot from the leader is durable, and its state is loaded.</summary>
    private sealed class SnapshotLoaded(SnapshotInstaller owner, RaftMessage request, string file, object state, long bytes)
        : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica)
        {
            owner.IsBusy = false;
            owner.OnLoaded(request, file, state, bytes);
            owner.ReleaseChunk();
        }

        internal override void Abandon(Replica replica, string reason)
        {
            owner.IsBusy = false;
            owner.Node.DeleteSnapshot(file);
            owner.Disk?.Discard(state);
        }

        internal override void Abandon(string reason) { }
    }
}
