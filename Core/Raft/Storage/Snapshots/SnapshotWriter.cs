using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>A snapshot that is being written. <see cref="Dispose"/> without <see cref="Commit"/> deletes it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotWriter : IDisposable
{
    private const int WholeBytes = SnapshotFormat.BlockHeadBytes + SnapshotFormat.BlockBytes;
    private const int FirstBytes = 4096;
    private readonly SnapshotDraft _draft;
    private byte[] _block = new byte[FirstBytes]; // grows to a complete block, because many states are small
    private int _used = SnapshotFormat.BlockHeadBytes;
    private long _offset;
    private long _total;
    private uint _crc;

    internal SnapshotWriter(IDisk disk, IDiskFile file, string name, GroupId group, SnapshotMetadata metadata)
    {
        _draft = new SnapshotDraft(disk, file, name);
        Body = new BodyStream(this);
        try
        {
            byte[] head = SnapshotFormat.EncodeHead(group, metadata, out _crc);
            file.Write(0, head);
            _offset = head.Length;
        }
        catch
        {
            _draft.Dispose();
            throw;
        }
    }

    /// <summary>The stream to which the state machine writes its state. Write-only; throws <see cref="DiskException"/>.</summary>
    public Stream Body { get; }

    /// <summary>The number of bytes in the body so far.</summary>
    public long BodyLength => _total + _used - SnapshotFormat.BlockHeadBytes;

    /// <summary>Makes the snapshot durable under its name.</summary>
    /// <returns>The name, for <see cref="WriteAheadLog.SnapshotTaken"/>.</returns>
    /// <exception cref="DiskException">It could not be written; dispose the writer.</exception>
    public string Commit()
    {
        _draft.RequireUnpublished();
        WriteBlock();
        Span<byte> end = stackalloc byte[SnapshotFormat.EndBytes];
        SnapshotFormat.WriteEnd(end, _total, _crc);
        _draft.File.Write(_offset, end);
        return _draft.Publish();
    }

    /// <summary>Closes the file. Deletes it if it was not committed.</summary>
    public void Dispose() => _draft.Dispose();

    private void Append(ReadOnlySpan<byte> bytes)
    {
        _draft.RequireWritable();
        while (!bytes.IsEmpty)
        {
            int part = Math.Min(bytes.Length, _block.Length - _used);
            bytes[..part].CopyTo(_block.AsSpan(_used));
            _used += part;
            bytes = bytes[part..];
            if (_used < _block.Length) return;
            if (_used == WholeBytes) WriteBlock();
            else Array.Resize(ref _block, Math.Min(WholeBytes, 4 * _used));
        }
    }

    private void WriteBlock()
    {
        if (_used == SnapshotFormat.BlockHeadBytes) return;
        Span<byte> block = _block.AsSpan(0, _used);
        SnapshotFormat.SealBlock(block, ref _crc);
        _draft.File.Write(_offset, block);
        _offset += _used;
        _total += _used - SnapshotFormat.BlockHeadBytes;
        _used = SnapshotFormat.BlockHeadBytes;
    }

    private sealed class BodyStream(SnapshotWriter writer) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => writer.BodyLength;

        public override long Position { get => writer.BodyLength; set => throw new NotSupportedException(); }

        public override void Write(ReadOnlySpan<byte> buffer) => writer.Append(buffer);

        public override void Write(byte[] buffer, int offset, int count) => writer.Append(buffer.AsSpan(offset, count));

        public override void WriteByte(byte value) => writer.Append([value]);

        public override void Flush()
        {
            // Blocks are written when they are full; only Commit makes anything durable.
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
