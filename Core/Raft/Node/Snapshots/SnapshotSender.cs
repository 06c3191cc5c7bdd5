using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Sends snapshots to followers in chunks. Another thread reads one chunk at a time.</summary>
internal sealed class SnapshotSender(
    RaftCore core, ReplicaHealth health, SnapshotCatalog catalog, SnapshotSchedule schedule, IBackgroundIo io, IPeerSender peers,
    ReplicaLogger logger, int chunkBytes)
{
    private readonly List<RaftMessage> _unsentChunks = []; // at most one for each follower
    private SnapshotReader? _sending;
    private string? _sendingFile;
    private readonly Dictionary<MemberId, string> _manifestsSent = []; // by follower
    private SnapshotFile? _chunkSource;

    internal bool IsBusy { get; private set; }

    internal void SendChunk(RaftMessage template)
    {
        if (IsBusy)
        {
            _unsentChunks.RemoveAll(older => older.To == template.To);
            _unsentChunks.Add(template);
            return;
        }

        SnapshotFile? file = health.HasNoState ? null : FindSource(template);
        if (file is null)
        {
            core.OnSnapshotUnreadable(template.To, template.Sequence);
            return;
        }

        IsBusy = true;
        _chunkSource = file;
        io.RunAside(
            _ =>
            {
                if (file.Files is { } files) return ChunkRead(template, ReadChunk(template, file, files), null);
                SnapshotReader source = OpenSending(file, mustVerify: template.Offset == 0 && !file.IsVerified);
                byte[] chunk = new byte[Math.Min(chunkBytes, Math.Max(0, source.Length - template.Offset))];
                int length = source.ReadChunk(template.Offset, chunk);
                // If the follower needs the file again although it has received all of it, the file may be damaged.
                file.IsVerified = template.Offset + length < source.Length;
                return ChunkRead(template, template.WithChunk(chunk.AsMemory(0, length), source.Length), null);
            },
            failure => ChunkRead(template, null, failure),
            writes: false);
    }

    /// <summary>Finds the snapshot for a chunk. Manifests of one index differ, so a transfer keeps the one that it began with.</summary>
    private SnapshotFile? FindSource(RaftMessage template)
    {
        string? begun = template.Offset == 0 ? null : _manifestsSent.GetValueOrDefault(template.To);
        if (catalog.Find(template.Snapshot!.Index, begun) is not { } file) return null;
        if (file.Files is null) _manifestsSent.Remove(template.To);
        else _manifestsSent[template.To] = file.Name;
        return file;
    }

    private RaftMessage ReadChunk(RaftMessage template, SnapshotFile file, ISnapshotFiles files)
    {
        SnapshotReader manifest = OpenSending(file, mustVerify: template.Offset == 0);
        byte[] chunk = CheckpointTransfer.Read(file.Name, manifest, files, template.Offset, chunkBytes);
        return template.WithChunk(chunk, CheckpointTransfer.LengthOf(manifest, files));
    }

    /// <summary>
    /// Opens a file for sending. Followers may receive different files in turn, so the file is checked once for each transfer, not each
    /// time it is opened.
    /// </summary>
    private SnapshotReader OpenSending(SnapshotFile file, bool mustVerify)
    {
        if (_sending is { } open && _sendingFile == file.Name && !mustVerify) return open;
        CloseSending();
        (_sending, _sendingFile) = (catalog.Open(file.Name, mustVerify), file.Name);
        return _sending;
    }

    private void SendNextChunk()
    {
        while (!IsBusy && _unsentChunks.Count > 0)
        {
            RaftMessage next = _unsentChunks[0];
            _unsentChunks.RemoveAt(0);
            if (next.Term == core.Term) SendChunk(next);
        }
    }

    /// <summary>Closes a file that is about to be deleted.</summary>
    /// <returns>False while another thread may read it.</returns>
    internal bool TryRelease(SnapshotFile file)
    {
        if (IsBusy) return _chunkSource != file && _sendingFile != file.Name;
        if (_sendingFile == file.Name) CloseSending();
        return true;
    }

    internal void CloseSending()
    {
        _sending?.Dispose();
        (_sending, _sendingFile) = (null, null);
    }

    private Completion ChunkRead(RaftMessage request, RaftMessage? message, Exception? failure) =>
        new(() => OnChunkRead(request, message, failure), _ => IsBusy = false);

    /// <summary>Sends a chunk that was read, or tells the core that the read has failed.</summary>
    private void OnChunkRead(RaftMessage request, RaftMessage? message, Exception? failure)
    {
        IsBusy = false;
        if (failure is not null) logger.SnapshotFailure(failure);
        bool isDamaged = failure is SnapshotCorruptException or (DiskException and not FileUnavailableException);
        if (isDamaged && core.Snapshot?.Index == request.Snapshot!.Index) schedule.OnUnreadable();
        if (message is null) core.OnSnapshotUnreadable(request.To, request.Sequence, isTemporary: failure is FileUnavailableException);
        else peers.Send(message);
        SendNextChunk();
    }
}
