namespace Quorleans.KeyValue.Runs;

/// <summary>Builds the content of a <see cref="Block"/>. Each entry must begin within 64 KiB after the first key.</summary>
internal sealed class BlockBuilder
{
    private readonly ByteBuffer _bytes = new();
    private readonly ByteBuffer _slots = new();
    private int _firstKeyAt, _entriesAt;

    public int Count => _slots.Length / sizeof(ushort);

    /// <summary>The bytes of the entries and their slots.</summary>
    public int Size => _bytes.Length - _entriesAt + _slots.Length;

    public ReadOnlySpan<byte> FirstKey => _bytes.Span[_firstKeyAt.._entriesAt];

    /// <summary>Begins an entry.</summary>
    /// <returns>The buffer to which the caller adds the entry's body.</returns>
    public ByteBuffer Add(ReadOnlySpan<byte> key)
    {
        if (Count == 0)
        {
            _bytes.AddNumber(key.Length);
            _firstKeyAt = _bytes.Length;
            _bytes.Add(key);
            _entriesAt = _bytes.Length;
        }

        int shared = FirstKey.CommonPrefixLength(key);
        _slots.AddUInt16(_bytes.Length - _entriesAt);
        _bytes.AddNumber(shared);
        _bytes.AddNumber(key.Length - shared);
        _bytes.Add(key[shared..]);
        return _bytes;
    }

    /// <summary>Completes the block. The result is valid until <see cref="Clear"/>.</summary>
    public ReadOnlySpan<byte> Finish()
    {
        _bytes.Add(_slots.Span);
        _bytes.AddUInt16(Count);
        return _bytes.Span;
    }

    public void Clear()
    {
        _bytes.Clear();
        _slots.Clear();
        _firstKeyAt = _entriesAt = 0;
    }
}
