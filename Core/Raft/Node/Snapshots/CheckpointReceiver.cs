using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Receives a <see cref="CheckpointTransfer"/>. If the leader begins another one, the complete parts of the last one are kept, so that a
/// long transfer survives interruptions and changes of the leader. For one thread at a time, which is not the loop's.
/// </summary>
/// <param name="snapshots">The node's snapshots.</param>
/// <param name="group">The group.</param>
/// <param name="disk">The files of its state machine.</param>
/// <param name="delete">Deletes a snapshot.</param>
internal sealed class CheckpointReceiver(SnapshotStore snapshots, GroupId group, IDiskState disk, Action<string> delete) : IDisposable
{
    private (MemberId From, SnapshotMetadata? Snapshot, long TotalBytes) _source;
    private byte[] _header = [];
    private ISnapshotFiles? _own;
    private SnapshotReceiver? _manifest;
    private IIncomingFiles? _files;

    /// <summary>The length of the leader's manifest.</summary>
    internal long ManifestBytes { get; private set; }

    /// <summary>Whether the manifest has arrived, and its files fit on the disk.</summary>
    internal bool ReceivesFiles => _files is not null;

    /// <summary>The offset of the next chunk that is needed; the total length if there is none.</summary>
    internal long Next => CheckpointTransfer.HeaderBytes + (_files is null ? _manifest!.NextOffset : ManifestBytes + _files.Next);

    /// <summary>Whether a chunk belongs to the transfer in progress.</summary>
    internal bool Continues(RaftMessage chunk) =>
        _source.From == chunk.From && _source.TotalBytes == chunk.TotalBytes && _source.Snapshot is { } known
        && known.Index == chunk.Snapshot!.Index && known.Term == chunk.Snapshot.Term
        && (chunk.Offset != 0 || chunk.Data.Span.SequenceEqual(_header));

    /// <summary>Begins a transfer.</summary>
    /// <param name="header">Its first chunk.</param>
    /// <param name="own">The files of this replica's last snapshot, or null.</param>
    internal void Begin(RaftMessage header, ISnapshotFiles? own)
    {
        ISnapshotFiles? kept = _files?.Salvage() ?? (_own ?? own)?.Retain();
        Dispose();
        _own = kept;
        ManifestBytes = CheckpointTransfer.ReadHeader(header.Data.Span);
        _manifest = snapshots.Receive(group, header.Snapshot!, ManifestBytes);
        (_source, _header) = ((header.From, header.Snapshot, header.TotalBytes), header.Data.ToArray());
    }

    /// <summary>Stores a chunk if it is the next one.</summary>
    internal void Write(RaftMessage chunk, CancellationToken cancel)
    {
        if (chunk.Offset != Next || Next == _source.TotalBytes) return;
        if (_files is not null)
        {
            _files.Write(chunk.Data.Span);
            return;
        }

        if (_manifest!.Write(chunk.Offset - CheckpointTransfer.HeaderBytes, chunk.Data.Span) < ManifestBytes) return;
        string name = _manifest.Commit();
        try
        {
            using SnapshotReader file = snapshots.Open(name, verify: false); // Commit has verified it
            using Stream body = file.OpenBody();
            _files = disk.Receive(body, _own, cancel);
        }
        finally
        {
            // It names the leader's files.
            _manifest.Dispose();
            delete(name);
        }

        if (CheckpointTransfer.HeaderBytes + ManifestBytes + _files.Length != _source.TotalBytes)
            throw new InvalidDataException("The leader's snapshot names other files than the leader sends.");
    }

    /// <summary>Writes this replica's manifest, after the last chunk.</summary>
    internal LoadedSnapshot Finish(CancellationToken cancel)
    {
        using SnapshotWriter writer = snapshots.Create(group, _source.Snapshot!);
        object state = _files!.Finish(writer.Body, cancel);
        try
        {
            return new LoadedSnapshot(writer.Commit(), writer.BodyLength, state);
        }
        catch
        {
            disk.Discard(state);
            throw;
        }
    }

    /// <summary>Drops everything that no finished state refers to.</summary>
    public void Dispose()
    {
        (SnapshotReceiver? manifest, IIncomingFiles? files, ISnapshotFiles? own) = (_manifest, _files, _own);
        (_manifest, _files, _own, _source) = (null, null, null, default);
        manifest?.Dispose();
        files?.Dispose();
        own?.Dispose();
    }
}
