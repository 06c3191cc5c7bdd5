using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Sends snapshots to followers in chunks, and receives them from the leader. Other threads do the file I/O.
internal sealed partial class Replica
{
    private readonly List<RaftMessage> _unsentChunks = []; // at most one for each follower
    private SnapshotReader? _sending;
    private string? _sendingFile;
    private readonly Dictionary<MemberId, string> _manifestsSent = []; // by follower
    private SnapshotFile? _chunkSource;
    private bool _sendBusy;
    private SnapshotReceiver? _receiver; // while _chunkBusy is set, only another thread uses it
    private CheckpointReceiver? _checkpointReceiver; // likewise
    private SnapshotMetadata? _receiving;
    private long _receivingBytes;
    private bool _chunkBusy;
    private RaftMessage? _heldChunk;
    private long _nextReceiveTick;
    private int _retryReceiveMs = FirstRetryMs;
    private string? _installedFile;
    private ISnapshotFiles? _installedFiles;

    private void SendChunk(RaftMessage template)
    {
        if (_sendBusy)
        {
            _unsentChunks.RemoveAll(older => older.To == template.To);
            _unsentChunks.Add(template);
            return;
        }

        SnapshotFile? file = FindSource(template);
        if (file is null)
        {
            Core.OnSnapshotUnreadable(template.To, template.Sequence);
            return;
        }

        _sendBusy = true;
        _chunkSource = file;
        _node.RunAside(
            _ =>
            {
                if (file.Files is { } files) return new ChunkRead(this, template, ReadChunk(template, file, files), null);
                SnapshotReader source = OpenSending(file, mustVerify: template.Offset == 0 && !file.IsVerified);
                byte[] chunk = new byte[Math.Min(_node.Options.SnapshotChunkBytes, Math.Max(0, source.Length - template.Offset))];
                int length = source.ReadChunk(template.Offset, chunk);
                // If the follower needs the file again although it has received all of it, the file may be damaged.
                file.IsVerified = template.Offset + length < source.Length;
                return new ChunkRead(this, template, template.WithChunk(chunk.AsMemory(0, length), source.Length), null);
            },
            failure => new ChunkRead(this, template, null, failure),
            writes: false);
    }

    /// <summary>Finds the snapshot for a chunk. Manifests of one index differ, so a transfer keeps the one that it began with.</summary>
    private SnapshotFile? FindSource(RaftMessage template)
    {
        SnapshotFile? file = _snapshots.FindLast(known => known.Index == template.Snapshot!.Index);
        if (file is null) return null;
        string? begun = template.Offset == 0 ? null : _manifestsSent.GetValueOrDefault(template.To);
        file = _snapshots.Find(known => known.Index == file.Index && known.Name == begun) ?? file;
        if (file.Files is null) _manifestsSent.Remove(template.To);
        else _manifestsSent[template.To] = file.Name;
        return file;
    }

    private RaftMessage ReadChunk(RaftMessage template, SnapshotFile file, ISnapshotFiles files)
    {
        SnapshotReader manifest = OpenSending(file, mustVerify: template.Offset == 0);
        byte[] chunk = CheckpointTransfer.Read(file.Name, manifest, files, template.Offset, _node.Options.SnapshotChunkBytes);
        return template.WithChunk(chunk, CheckpointTransfer.LengthOf(manifest, files));
    }

    /// <summary>Opens a file for sending. Followers may receive different files in turn, so the file is checked once for each transfer, not each time it is opened.</summary>
    private SnapshotReader OpenSending(SnapshotFile file, bool mustVerify)
    {
        if (_sending is { } open && _sendingFile == file.Name && !mustVerify) return open;
        CloseSending();
        (_sending, _sendingFile) = (_node.Snapshots.Open(file.Name, mustVerify), file.Name);
        return _sending;
    }

    private void SendNextChunk()
    {
        while (!_sendBusy && _unsentChunks.Count > 0)
        {
            RaftMessage next = _unsentChunks[0];
            _unsentChunks.RemoveAt(0);
            if (next.Term == Core.Term) SendChunk(next);
        }
    }

    private void CloseSending()
    {
        _sending?.Dispose();
        (_sending, _sendingFile) = (null, null);
    }

    private void ReceiveChunk(RaftMessage chunk)
    {
        if (_chunkBusy || _node.Ticks < _nextReceiveTick)
        {
            HoldChunk(chunk);
            return;
        }

        SnapshotMetadata snapshot = chunk.Snapshot!;
        SnapshotReceiver? replaced = null;
        if (_receiving is null || _receiving.Index != snapshot.Index || _receiving.Term != snapshot.Term || _receivingBytes != chunk.TotalBytes)
            (replaced, _receiver, _receiving, _receivingBytes) = (_receiver, null, snapshot, chunk.TotalBytes);
        _chunkBusy = true;
        ISnapshotFiles? own = chunk.Offset == 0 && _snapshots.Count > 0 ? _snapshots[^1].Files?.Retain() : null;
        _node.RunAside(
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
            IDiskState disk = _disk ?? throw new InvalidDataException("The leader's snapshot names files, but this replica uses none.");
            CheckpointReceiver receiver = _checkpointReceiver ??= new(_node.Snapshots, Group, disk, _node.DeleteSnapshot);
            if (!receiver.Continues(chunk))
            {
                receiver.Begin(chunk, own);
                if (_node.Memory.HasBudget) RequireMemoryFor(receiver.ManifestBytes);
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
            if (_node.Memory.HasBudget) RequireMemoryFor(chunk.TotalBytes);
            _receiver ??= _node.Snapshots.Receive(Group, snapshot, chunk.TotalBytes);
            long next = _receiver.Write(chunk.Offset, chunk.Data.Span);
            if (next < chunk.TotalBytes) return new ChunkWritten(this, chunk, next);
            file = _receiver.Commit();
            using SnapshotReader read = _node.Snapshots.Open(file, verify: false); // Commit has verified it
            using Stream body = read.OpenBody();
            object state = Machine.Load(body, cancel);
            CloseReceiver();
            return new SnapshotLoaded(this, chunk, file, state, read.Length);
        }
        catch
        {
            // Nothing refers to the file yet, and the leader sends all of it again.
            CloseReceiver();
            if (file is not null) _node.DeleteSnapshot(file);
            throw;
        }
    }

    /// <summary>Closes the file that is being received, and deletes it if it is incomplete. Deleting a file of gigabytes takes long, so the loop must not call this.</summary>
    private void CloseReceiver()
    {
        _receiver?.Dispose();
        _checkpointReceiver?.Dispose();
        (_receiver, _checkpointReceiver) = (null, null);
    }

    /// <summary>Deletes an incomplete snapshot that nobody needs.</summary>
    private void DropReceived()
    {
        if (_chunkBusy) return;
        if (_receiver is { } unneeded) _node.DeleteAside(unneeded.Dispose);
        if (_checkpointReceiver is { } incomplete) _node.DeleteAside(incomplete.Dispose);
        (_receiver, _checkpointReceiver, _receiving) = (null, null, null);
    }

    /// <summary>
    /// Leaves a chunk without an answer for now, so that the leader's retransmission timeout grows. After an answer the leader would send the same chunk again at once.
    /// </summary>
    private void HoldChunk(RaftMessage chunk)
    {
        if (_heldChunk is { } older && _requests.TryRemove(older.Context, out InboundRequest? request)) request.Abandon("The leader has sent a newer chunk.");
        _heldChunk = chunk;
    }

    /// <summary>Handles the held chunk. The core checks it again, because the leader or the commit index may have changed.</summary>
    private void ReleaseChunk()
    {
        if (_chunkBusy || _node.Ticks < _nextReceiveTick || _heldChunk is not { } chunk) return;
        _heldChunk = null;
        Core.Step(chunk);
    }

    private void OnReceiveFailed(RaftMessage request, Exception reason)
    {
        _receiving = null;
        _nextReceiveTick = _node.Ticks + (_retryReceiveMs / _node.Options.Raft.TickMilliseconds);
        _retryReceiveMs = Math.Min(2 * _retryReceiveMs, LastRetryMs);
        _node.ReportSnapshotFailure(Group, reason);
        if (_heldChunk is null) HoldChunk(request);
        else if (_requests.TryRemove(request.Context, out InboundRequest? waiting)) waiting.Abandon(reason.Message);
        if (reason is DiskFullException) NoteTransferWithoutSpace(request, reason);
    }

    private void OnLoaded(RaftMessage request, string file, object state, long bytes)
    {
        (_receiving, _retryReceiveMs) = (null, FirstRetryMs);
        _installedFile = file;
        if (Core.OnSnapshotReceived(request))
        {
            Machine.Install(state);
            (_installedFiles, _isDiskChanged) = (_disk?.RetainFiles(), true);
            _snapshotBytes = bytes;
            _applyTo = LogIndex.Max(_applyTo, Core.Applied);
            return;
        }

        _installedFile = null;
        _node.DeleteSnapshot(file);
        _disk?.Discard(state);
    }

    private void LogInstalledSnapshot(SnapshotMetadata snapshot, bool keepsLog)
    {
        string file = _installedFile ?? throw new InvariantViolationException($"Snapshot {snapshot.Index} is to be installed, but has no file.");
        _installedFile = null;
        _node.Log.SnapshotTaken(LogGroup, snapshot, file, installed: !keepsLog);
        RememberSnapshot(snapshot.Index, file, _installedFiles);
        _installedFiles = null;
    }

    /// <summary>Closes all files. Called after the last work on other threads.</summary>
    internal void CloseSnapshots()
    {
        CloseReceiver();
        CloseSending();
    }

    /// <summary>A chunk for a follower was read, or the read has failed.</summary>
    private sealed class ChunkRead(Replica owner, RaftMessage request, RaftMessage? message, Exception? failure) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica._sendBusy = false;
            if (failure is not null) replica._node.ReportSnapshotFailure(replica.Group, failure);
            if (failure is SnapshotCorruptException or (DiskException and not FileUnavailableException)) replica.OnUnreadable(request.Snapshot!);
            if (message is null) replica.Core.OnSnapshotUnreadable(request.To, request.Sequence, isTemporary: failure is FileUnavailableException);
            else replica._node.SendRequest(replica, message);
            replica.SendNextChunk();
        }

        internal override void Abandon(Replica replica, string reason) => replica._sendBusy = false;

        internal override void Abandon(string reason) { }
    }

    /// <summary>A chunk from the leader was written to the file.</summary>
    private sealed class ChunkWritten(Replica owner, RaftMessage request, long next) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica._chunkBusy = false;
            if (replica._checkpointReceiver is { ReceivesFiles: true }) replica._transferWithoutSpace = null;
            replica.Core.OnSnapshotChunk(request, next);
            replica.ReleaseChunk();
        }

        internal override void Abandon(Replica replica, string reason) => replica._chunkBusy = false;

        internal override void Abandon(string reason) { }
    }

    /// <summary>
    /// A chunk from the leader could not be written, or the complete snapshot could not be read. The transfer begins again after a pause, which grows with each failure.
    /// </summary>
    private sealed class ChunkFailed(Replica owner, RaftMessage request, Exception failure) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica._chunkBusy = false;
            replica.OnReceiveFailed(request, failure);
        }

        internal override void Abandon(Replica replica, string reason) => replica._chunkBusy = false;

        internal override void Abandon(string reason) { }
    }

    /// <summary>A snapshot from the leader is durable, and its state is loaded.</summary>
    private sealed class SnapshotLoaded(Replica owner, RaftMessage request, string file, object state, long bytes) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            replica._chunkBusy = false;
            replica.OnLoaded(request, file, state, bytes);
            replica.ReleaseChunk();
        }

        internal override void Abandon(Replica replica, string reason)
        {
            replica._chunkBusy = false;
            replica._node.DeleteSnapshot(file);
            replica._disk?.Discard(state);
        }

        internal override void Abandon(string reason) { }
    }
}
