using System.Buffers.Binary;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Reads a data block or an index page whose checksum is right. Each key is stored as its difference from the block's first key, so any
/// entry can be read without the ones before it.
/// </summary>
internal readonly struct Block
{
    private readonly int _filterAt, _filterBytes, _firstKeyAt, _entriesAt, _slotsAt;

    /// <param name="content">The block without its frame.</param>
    /// <param name="kind">An index page begins with a filter.</param>
    public Block(ArraySegment<byte> content, BlockKind kind)
    {
        byte[] bytes = Bytes = content.Array!;
        int at = content.Offset;
        if (kind == BlockKind.Index)
        {
            _filterBytes = BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(at));
            _filterAt = at + sizeof(ushort);
            at = _filterAt + _filterBytes;
        }

        int firstKeyBytes = (int)Leb128.Read(bytes, ref at);
        _firstKeyAt = at;
        _entriesAt = at + firstKeyBytes;
        int countAt = content.Offset + content.Count - sizeof(ushort);
        Count = BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(countAt));
        _slotsAt = countAt - (Count * sizeof(ushort));
    }

    public byte[] Bytes { get; }

    public int Count { get; }

    public ReadOnlySpan<byte> Filter => Bytes.AsSpan(_filterAt, _filterBytes);

    /// <summary>The index of a key, or the complement of the index of the first greater one.</summary>
    public int Search(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> bytes = Bytes;
        ReadOnlySpan<byte> first = bytes[_firstKeyAt.._entriesAt];
        int common = first.CommonPrefixLength(key);
        if (common < first.Length && (common == key.Length || key[common] < first[common])) return ~0;
        int low = 0, high = Count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            int at = EntryAt(middle);
            int shared = (int)Leb128.Read(bytes, ref at);
            int rest = (int)Leb128.Read(bytes, ref at);
            // An entry that follows the first key further than the wanted key does is below it, as the first key is.
            int order = shared > common ? -1 : bytes.Slice(at, rest).SequenceCompareTo(key[shared..]);
            if (order == 0) return middle;
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return ~low;
    }

    /// <summary>The index of the last entry that is not above a key; -1 if there is none.</summary>
    public int Floor(ReadOnlySpan<byte> key)
    {
        int index = Search(key);
        return index >= 0 ? index : ~index - 1;
    }

    /// <summary>The position of the bytes after an entry's key.</summary>
    public int BodyAt(int index)
    {
        int at = EntryAt(index);
        Leb128.Read(Bytes, ref at);
        int rest = (int)Leb128.Read(Bytes, ref at);
        return at + rest;
    }

    /// <summary>Copies an entry's key.</summary>
    /// <returns>The position of the bytes after it.</returns>
    public int ReadKey(int index, ByteBuffer key)
    {
        int at = EntryAt(index);
        int shared = (int)Leb128.Read(Bytes, ref at);
        int rest = (int)Leb128.Read(Bytes, ref at);
        key.Set(Bytes.AsSpan(_firstKeyAt, shared));
        key.Add(Bytes.AsSpan(at, rest));
        return at + rest;
    }

    /// <summary>The block that an entry of an index page refers to.</summary>
    public BlockPointer PointerAt(int index)
    {
        int at = BodyAt(index);
        return new BlockPointer((long)Leb128.Read(Bytes, ref at), (int)Leb128.Read(Bytes, ref at));
    }

    private int EntryAt(int index) =>
        _entriesAt + BinaryPrimitives.ReadUInt16LittleEndian(Bytes.AsSpan(_slotsAt + (index * sizeof(ushort))));
}
