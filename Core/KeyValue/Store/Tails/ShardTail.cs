using System.Buffers.Binary;

namespace Quorleans.KeyValue.Store;

/// <summary>The head of a chunk, which is enough to remove its item without reading the disk.</summary>
/// <param name="Revision">That of its last record, which is also the item's version.</param>
/// <param name="Chain">That of its last record.</param>
/// <param name="Length">The bytes of its records.</param>
/// <param name="Hash">The item's hash.</param>
internal readonly record struct TailChunk(long Revision, ulong Chain, int Length, UInt128 Hash);

/// <summary>The changes of a shard that the archive has not stored yet. It is replicated state, like the sessions.</summary>
/// <remarks>
/// The newest records are in a small buffer. A full buffer becomes a chunk: a hidden item of the shard. So a long tail is written once,
/// compressed, evicted, repaired and moved like all other items. Clones share both arrays, whose used parts are never written again.
/// <code>
/// tail = u chunkBytes  u first  u archived  u changed  u last  firstChain(8)  chain(8)  digest(8)  bytes records  head*
/// head = u revision  chain(8)  u length  hash(16)
/// </code>
/// </remarks>
/// <param name="chunkBytes">The size at which the buffer is full.</param>
/// <param name="revision">The shard's revision at the start.</param>
/// <param name="seed">The first chain.</param>
internal sealed class ShardTail(int chunkBytes, long revision, ulong seed)
{
    private const int RecordBytes = 1 + (4 * Leb128.MaxBytes) + sizeof(ulong), HeadBytes = 48;
    private TailChunk[] _chunks = [];
    private byte[] _open = [];
    private int _firstChunk, _chunkCount, _length, _endAt;
    private bool _isClone;

    /// <summary>The revision after which it has all records.</summary>
    public long First { get; private set; } = revision;

    /// <summary>The chain at <see cref="First"/>.</summary>
    public ulong FirstChain { get; private set; } = seed;

    /// <summary>The revision of the newest archived cut. If it is below <see cref="First"/>, changes were dropped.</summary>
    public long Archived { get; private set; } = revision;

    /// <summary>The revision of the last change.</summary>
    public long Changed { get; private set; } = revision;

    /// <summary>The revision of the last record, which may be a stamp.</summary>
    public long Last { get; private set; } = revision;

    /// <summary>See <see cref="TailRecord.Chain"/>.</summary>
    public ulong Chain { get; private set; } = seed;

    /// <summary>See <see cref="TailCut.Digest"/>.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The bytes of the chunks' keys and values.</summary>
    public long ItemBytes { get; private set; }

    /// <summary>The number of chunks.</summary>
    public int Count => _chunkCount;

    public ReadOnlySpan<TailChunk> Chunks => _chunks.AsSpan(_firstChunk, _chunkCount);

    /// <summary>The records after the last chunk.</summary>
    public ReadOnlyMemory<byte> Open => _open.AsMemory(0, _length);

    /// <summary>Its memory, without the chunks' items.</summary>
    public long MemoryBytes => _open.Length + ((long)_chunks.Length * HeadBytes);

    /// <summary>Its part of the shard's seal. The chunks count as items.</summary>
    public UInt128 Seal => StrongHash.OfShard(_length, Archived, new UInt128(Chain, Digest))
        + StrongHash.OfShard(_chunkCount, First, new UInt128(FirstChain, (ulong)(Changed + Last + chunkBytes)));

    private static int KeyBytes => ArchivedKeys.Tail.Length + sizeof(long);

    /// <summary>Reads the output of <see cref="Encode"/>; null if it is malformed.</summary>
    public static ShardTail? Decode(ReadOnlySpan<byte> encoded)
    {
        PayloadReader reader = new(encoded);
        ShardTail tail = new((int)reader.Varint(TailCommand.MostChunkBytes), reader.Varint(), 0)
        {
            Archived = reader.Varint(), Changed = reader.Varint(), Last = reader.Varint(), FirstChain = reader.Fixed(),
            Chain = reader.Fixed(), Digest = reader.Fixed(), _open = reader.Bytes().ToArray(),
        };
        tail._length = tail._open.Length;
        while (reader is { Failed: false, Remaining: > 0 })
            tail.Add(new TailChunk(reader.Varint(), reader.Fixed(), (int)reader.Varint(int.MaxValue), new(reader.Fixed(), reader.Fixed())));
        return reader.AtEnd ? tail : null;
    }

    /// <summary>Encodes the tail. A move needs no heads, because <see cref="OnChunk"/> sees the items arrive.</summary>
    public ReadOnlySpan<byte> Encode(bool withHeads)
    {
        PayloadWriter writer = new();
        foreach (long number in (ReadOnlySpan<long>)[chunkBytes, First, Archived, Changed, Last]) writer.Varint(number);
        foreach (ulong hash in (ReadOnlySpan<ulong>)[FirstChain, Chain, Digest]) writer.Fixed(hash);
        writer.Bytes(Open.Span);
        foreach (TailChunk chunk in withHeads ? Chunks : [])
        {
            writer.Varint(chunk.Revision);
            writer.Fixed(chunk.Chain);
            writer.Varint((long)chunk.Length);
            writer.Fixed((ulong)(chunk.Hash >> 64));
            writer.Fixed((ulong)chunk.Hash);
        }

        return writer.Written;
    }

    /// <summary>Copies the tail for reading, in constant time. The copy records nothing.</summary>
    public ShardTail Clone()
    {
        ShardTail clone = (ShardTail)MemberwiseClone();
        clone._isClone = true;
        return clone;
    }

    /// <summary>Whether the changes of a key are recorded.</summary>
    public bool Records(ReadOnlySpan<byte> key) => !_isClone && ArchivedKeys.Includes(key);

    /// <summary>Counts an item in the digest.</summary>
    public void Include(UInt128 hash) => Digest += (ulong)hash;

    /// <summary>Takes an item out of the digest.</summary>
    public void Exclude(UInt128 hash) => Digest -= (ulong)hash;

    /// <summary>Adds a record. <paramref name="hash"/> is that of the written or removed item.</summary>
    public void Add(ChangeKind kind, long revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, UInt128 hash)
    {
        if (kind != TailRecord.Stamp) (Changed, Chain) = (revision, (ulong)StrongHash.OfShard((int)kind, revision, hash + Chain));
        Reserve(RecordBytes + key.Length + value.Length);
        _open[_length++] = (byte)kind;
        Write(Last = revision);
        Write(key);
        Write(value);
        _endAt = _length;
        SetEnd(0);
    }

    /// <summary>Sets the end of the key that the current operation has just written.</summary>
    public void SetEnd(long endMs)
    {
        _length = _endAt;
        Write(endMs);
        BinaryPrimitives.WriteUInt64LittleEndian(_open.AsSpan(_length), Chain);
        _length += sizeof(ulong);
    }

    /// <summary>Gives a full buffer up, as the item of a chunk; null if it is not full.</summary>
    public Item? TakeFull()
    {
        if (_length < Math.Max(1, chunkBytes)) return null;
        Item chunk = new() { Buffer = _open, Length = _length, Version = Last };
        (_open, _length) = ([], 0);
        return chunk;
    }

    /// <summary>Lists the item of the next chunk.</summary>
    public void OnChunk(in Item item, UInt128 hash) => Add(new TailChunk(
        item.Version, new PayloadReader(item.Value[Math.Max(0, item.Length - sizeof(ulong))..]).Fixed(), item.Length, hash));

    /// <summary>The number of chunks that end at or before a revision.</summary>
    public int CountThrough(long revision)
    {
        int low = 0;
        for (int high = _chunkCount; low < high;)
        {
            int middle = (low + high) >>> 1;
            (low, high) = Chunks[middle].Revision <= revision ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Drops the buffer's records up to an archived revision, unless a chunk precedes them.</summary>
    public void Trim(long revision)
    {
        Archived = revision;
        if (_chunkCount > 0) return;
        TailPart rest = new TailPart(0, First, Last, FirstChain, Open).Skip(revision);
        (First, FirstChain, _open, _length) = (rest.After, rest.Chain, rest.Records.ToArray(), rest.Records.Length);
    }

    /// <summary>Drops the heads of the oldest chunks.</summary>
    public void Drop(int count)
    {
        foreach (TailChunk chunk in Chunks[..count])
            (First, FirstChain, ItemBytes) = (chunk.Revision, chunk.Chain, ItemBytes - KeyBytes - chunk.Length);
        (_firstChunk, _chunkCount) = (_firstChunk + count, _chunkCount - count);
        if (_firstChunk > _chunkCount) (_chunks, _firstChunk) = (Chunks.ToArray(), 0);
    }

    private void Add(in TailChunk chunk)
    {
        if (_firstChunk + _chunkCount == _chunks.Length) Array.Resize(ref _chunks, _chunks.Length + 4 + (_chunkCount / 4));
        _chunks[_firstChunk + _chunkCount++] = chunk;
        ItemBytes += KeyBytes + chunk.Length;
    }

    private void Reserve(int bytes)
    {
        if (_length + bytes <= _open.Length) return;
        // The buffer becomes an item, so it should end with little free space. But a transaction may add many records to a full one.
        int size = _length >= chunkBytes ? _length + Math.Max(bytes, _length / 2)
            : _length + bytes >= chunkBytes ? _length + bytes
            : Math.Min(8 * (_length + bytes), chunkBytes + bytes);
        byte[] larger = GC.AllocateUninitializedArray<byte>(size);
        Open.CopyTo(larger);
        _open = larger;
    }

    private void Write(long number) => _length += Leb128.Write(_open.AsSpan(_length), (ulong)number);

    private void Write(ReadOnlySpan<byte> bytes)
    {
        Write(bytes.Length);
        bytes.CopyTo(_open.AsSpan(_length));
        _length += bytes.Length;
    }
}
