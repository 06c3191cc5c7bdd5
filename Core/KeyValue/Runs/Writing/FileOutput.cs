using System.Buffers;
using System.Buffers.Binary;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Runs;

/// <summary>Appends to a new file through a buffer.</summary>
internal sealed class FileOutput(RunStore store, IDiskFile file) : IDisposable
{
    private readonly int _capacity = store.Options.BufferBytes;
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(store.Options.BufferBytes);
    private int _buffered;
    private long _written, _synced;

    public long Position => _written + _buffered;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, _capacity - _buffered);
            if (count == _capacity)
            {
                Write(bytes[..count]);
            }
            else
            {
                bytes[..count].CopyTo(_buffer.AsSpan(_buffered));
                _buffered += count;
                if (_buffered == _capacity) Flush();
            }

            bytes = bytes[count..];
        }
    }

    /// <summary>Appends a block with its frame. Its content is the two spans.</summary>
    /// <returns>The block's length.</returns>
    public int AppendBlock(BlockKind kind, bool isCompressed, uint seed, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        int length = first.Length + second.Length + BlockFrame.Overhead;
        Span<byte> word = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(word, BlockFrame.Header(kind, length, isCompressed));
        uint crc = Crc32C.Update(Crc32C.Update(Crc32C.Update(seed, word), first), second);
        Append(word);
        Append(first);
        Append(second);
        BinaryPrimitives.WriteUInt32LittleEndian(word, crc);
        Append(word);
        return length;
    }

    /// <summary>Makes all bytes durable.</summary>
    public void Sync()
    {
        if (_buffered > 0) Flush();
        file.Sync();
    }

    public void Dispose()
    {
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        file.Dispose();
    }

    private void Flush()
    {
        Write(_buffer.AsSpan(0, _buffered));
        _buffered = 0;
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        file.Write(_written, bytes);
        _written += bytes.Length;
        store.CountWritten(bytes.Length);
        if (_written - _synced < store.Options.SyncBytes) return;
        file.Sync();
        _synced = _written;
    }
}
