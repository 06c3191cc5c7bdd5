using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>
/// A snapshot that is being received in chunks. Chunks may be repeated or arrive in any order. Only the next one is accepted, so the sender resumes
/// at <see cref="NextOffset"/>. <see cref="Dispose"/> without <see cref="Commit"/> discards the snapshot.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotReceiver : IDisposable
{
    private readonly SnapshotDraft _draft;

    internal SnapshotReceiver(IDisk disk, IDiskFile file, string name, GroupId group, SnapshotMetadata metadata)
    {
        _draft = new SnapshotDraft(disk, file, name);
        Group = group;
        Metadata = metadata;
    }

    /// <summary>The group.</summary>
    public GroupId Group { get; }

    /// <summary>The snapshot's metadata, as announced by the leader.</summary>
    public SnapshotMetadata Metadata { get; }

    /// <summary>The offset of the chunk that is needed next.</summary>
    public long NextOffset { get; private set; }

    /// <summary>Writes a chunk. Bytes before <see cref="NextOffset"/> are skipped; a chunk that begins after it is ignored.</summary>
    /// <param name="offset">Its offset in the sender's file.</param>
    /// <param name="bytes">Its bytes, at most <see cref="SnapshotStore.MaximumChunkBytes"/>.</param>
    /// <returns><see cref="NextOffset"/>.</returns>
    /// <exception cref="DiskException">The chunk cannot be written.</exception>
    public long Write(long offset, ReadOnlySpan<byte> bytes)
    {
        _draft.RequireWritable();
        if (offset < 0 || offset > NextOffset || bytes.Length > SnapshotStore.MaximumChunkBytes || offset + bytes.Length <= NextOffset) return NextOffset;
        bytes = bytes[(int)(NextOffset - offset)..];
        _draft.File.Write(NextOffset, bytes);
        NextOffset += bytes.Length;
        return NextOffset;
    }

    /// <summary>Checks the complete snapshot and makes it durable under its name.</summary>
    /// <returns>The name, for <see cref="WriteAheadLog.SnapshotTaken"/>.</returns>
    /// <exception cref="SnapshotCorruptException">It is damaged, incomplete, or not the announced snapshot. Start again.</exception>
    /// <exception cref="DiskException">It could not be written.</exception>
    public string Commit()
    {
        _draft.RequireUnpublished();
        long offset = SnapshotFormat.ReadHead(_draft.File, out GroupId group, out SnapshotMetadata metadata, out uint crc), total = 0;
        if (group != Group || metadata != Metadata)
            throw new SnapshotCorruptException(_draft.File.Name, 0, $"it is the snapshot of {group} at {metadata.Index}, but {Group} at {Metadata.Index} was announced");
        byte[] buffer = [];
        while (SnapshotFormat.ReadBlock(_draft.File, ref offset, ref crc, ref total, ref buffer) > 0)
        {
        }

        return _draft.Publish();
    }

    /// <summary>Closes the file. Deletes it if it was not committed.</summary>
    public void Dispose() => _draft.Dispose();
}
