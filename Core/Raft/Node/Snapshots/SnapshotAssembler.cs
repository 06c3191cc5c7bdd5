using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Writes the chunks of the leader's snapshot to files, one at a time on another thread, and loads the complete one.</summary>
internal sealed class SnapshotAssembler(IStateMachine machine, SnapshotCatalog catalog, NodeMemory memory, IBackgroundIo io)
{
    private SnapshotReceiver? _receiver; // while IsBusy is set, only another thread uses it
    private CheckpointReceiver? _checkpointReceiver; // likewise
    private SnapshotMetadata? _receiving;
    private long _receivingBytes;

    /// <summary>Whether another thread writes a chunk: from <see cref="BeginChunk"/> to <see cref="EndChunk"/>.</summary>
    internal bool IsBusy { get; private set; }

    /// <summary>Whether a manifest has arrived, and its files fit on the disk.</summary>
    internal bool ReceivesFiles => _checkpointReceiver is { ReceivesFiles: true };

    /// <summary>Prepares the write of a chunk, for another thread.</summary>
    /// <returns>The write. It returns the offset of the next chunk that is needed, or the complete snapshot.</returns>
    internal Func<CancellationToken, (long Next, LoadedSnapshot? Loaded)> BeginChunk(RaftMessage chunk)
    {
        SnapshotMetadata snapshot = chunk.Snapshot!;
        SnapshotReceiver? replaced = null;
        if (_receiving is null || _receiving.Index != snapshot.Index || _receiving.Term != snapshot.Term
            || _receivingBytes != chunk.TotalBytes)
            (replaced, _receiver, _receiving, _receivingBytes) = (_receiver, null, snapshot, chunk.TotalBytes);
        IsBusy = true;
        ISnapshotFiles? own = chunk.Offset == 0 ? catalog.NewestFiles?.Retain() : null;
        return cancel =>
        {
            using ISnapshotFiles? files = own;
            replaced?.Dispose(); // first, because the new snapshot may need its space
            if (chunk.Offset == 0 ? CheckpointTransfer.IsHeader(chunk.Data.Span) : _checkpointReceiver?.Continues(chunk) == true)
                return WriteCheckpoint(chunk, files, cancel);

            // Only the first chunk tells what kind of snapshot it is.
            return chunk.Offset != 0 && _receiver is null ? (0, null) : WriteChunk(chunk, snapshot, cancel);
        };
    }

    /// <summary>Records that the write has returned.</summary>
    /// <param name="endsTransfer">Whether the snapshot is complete, or the write has failed.</param>
    internal void EndChunk(bool endsTransfer)
    {
        IsBusy = false;
        if (endsTransfer) _receiving = null;
    }

    /// <summary>Ends a transfer if the leader has sent entries instead.</summary>
    internal void DropIfUnneeded(LogIndex applied)
    {
        if (_receiving is { } received && received.Index <= applied) DropReceived();
    }

    /// <summary>Deletes an incomplete snapshot that nobody needs.</summary>
    internal void DropReceived()
    {
        if (IsBusy) return;
        if (_receiver is { } unneeded) io.DeleteAside(unneeded.Dispose);
        if (_checkpointReceiver is { } incomplete) io.DeleteAside(incomplete.Dispose);
        (_receiver, _checkpointReceiver, _receiving) = (null, null, null);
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

    private (long Next, LoadedSnapshot? Loaded) WriteCheckpoint(RaftMessage chunk, ISnapshotFiles? own, CancellationToken cancel)
    {
        try
        {
            IDiskState disk = machine.Disk
                ?? throw new InvalidDataException("The leader's snapshot names files, but this replica uses none.");
            CheckpointReceiver receiver = _checkpointReceiver ??= catalog.ReceiveCheckpoint(disk);
            if (!receiver.Continues(chunk))
            {
                receiver.Begin(chunk, own);
                RequireMemoryFor(receiver.ManifestBytes);
            }

            receiver.Write(chunk, cancel);
            if (receiver.Next < chunk.TotalBytes) return (receiver.Next, null);
            LoadedSnapshot loaded = receiver.Finish(cancel);
            CloseReceiver();
            return (chunk.TotalBytes, loaded);
        }
        catch
        {
            CloseReceiver();
            throw;
        }
    }

    private (long Next, LoadedSnapshot? Loaded) WriteChunk(RaftMessage chunk, SnapshotMetadata snapshot, CancellationToken cancel)
    {
        string? file = null;
        try
        {
            RequireMemoryFor(chunk.TotalBytes);
            _receiver ??= catalog.Receive(snapshot, chunk.TotalBytes);
            long next = _receiver.Write(chunk.Offset, chunk.Data.Span);
            if (next < chunk.TotalBytes) return (next, null);
            file = _receiver.Commit();
            using SnapshotReader read = catalog.Open(file, verify: false); // Commit has verified it
            using Stream body = read.OpenBody();
            object state = machine.Load(body, cancel);
            CloseReceiver();
            return (next, new LoadedSnapshot(file, read.Length, state));
        }
        catch
        {
            // Nothing refers to the file yet, and the leader sends all of it again.
            CloseReceiver();
            if (file is not null) catalog.Delete(file);
            throw;
        }
    }

    /// <summary>Refuses a leader's snapshot that cannot fit beside the current data, which stays until the new one is loaded.</summary>
    private void RequireMemoryFor(long snapshotBytes)
    {
        if (!memory.HasBudget || memory.UsedBytes + snapshotBytes <= memory.HeapBytes) return;
        throw new InsufficientMemoryException(
            $"The leader's snapshot of {NodeMemory.Mebibytes(snapshotBytes)} does not fit beside the node's "
            + $"{NodeMemory.Mebibytes(memory.UsedBytes)} into a heap of {NodeMemory.Mebibytes(memory.HeapBytes)}. "
            + "Give the node more memory, or remove this replica.");
    }
}
