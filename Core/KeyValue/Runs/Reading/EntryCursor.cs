namespace Quorleans.KeyValue.Runs;

/// <summary>Reads the entries of one run in one direction. It holds a reference to the run.</summary>
internal sealed class EntryCursor : IDisposable
{
    /// <summary>Only the first data blocks, and the pages above them, enter the cache. So a long scan displaces little.</summary>
    private const int MostCachedBlocks = 4;

    private readonly ReadWindow _blocks, _values;
    private readonly ByteBuffer _key = new();
    private readonly CacheUse _use;
    private readonly int _step;

    /// <summary>The index pages above the current block, the lowest first, and the position in each.</summary>
    private readonly (Block Page, int Index)[] _path;

    private Block _block;
    private EntryHead _head;
    private int _index, _blocksRead;
    private bool _disposed;

    /// <param name="run">The run.</param>
    /// <param name="backward">The direction.</param>
    /// <param name="readBytes">The limit of reading ahead.</param>
    /// <param name="use">How the first blocks use the cache.</param>
    public EntryCursor(Run run, bool backward, int readBytes, CacheUse use)
    {
        Run = run.AddReference();
        _blocks = new ReadWindow(run, readBytes, backward);
        _values = new ReadWindow(run, readBytes, backward);
        _path = new (Block, int)[run.Info.Height];
        _step = backward ? -1 : 1;
        _use = use;
    }

    public Run Run { get; }

    /// <summary>Forward, only keys below this one are read. Backward, none below it. Empty for no limit.</summary>
    public ReadOnlyMemory<byte> End { get; init; }

    public ReadOnlySpan<byte> Key => _key.Span;

    public ref readonly EntryHead Head => ref _head;

    /// <summary>The offset of the current data block.</summary>
    public long BlockOffset { get; private set; }

    /// <summary>The length of all index pages and data blocks that were read, and of the large values of all entries so far.</summary>
    public long BytesPassed { get; private set; }

    /// <summary>The filter that must contain the current key.</summary>
    public ReadOnlySpan<byte> Filter => _path[0].Page.Filter;

    public UInt128 Hash => _head.IsLarge ? _head.HashIn(_block.Bytes) : Run.Store.Hash(Key, ReadValue(), _head.Version);

    /// <summary>The value, valid until the cursor moves. A large one is read from the disk.</summary>
    public ReadOnlySpan<byte> ReadValue() =>
        _head.IsLarge ? _values.Read(_head.ValueBlock, BlockKind.Value).AsSpan() : _block.Bytes.AsSpan(_head.RestAt, _head.Length);

    /// <summary>Moves to the first entry at or beyond a key, in the cursor's direction.</summary>
    /// <param name="key">The key; null for the run's first or last entry.</param>
    /// <param name="inclusive">Whether the key itself counts.</param>
    public bool Seek(byte[]? key, bool inclusive)
    {
        if (_path.Length == 0) return false;
        if (!Descend(_path.Length - 1, Run.Root, key)) return false;
        if (key is not null)
        {
            int found = _block.Search(key);
            _index = found >= 0 ? found - (inclusive ? _step : 0) : ~found - (_step > 0 ? 1 : 0);
        }

        return MoveNext();
    }

    public bool MoveNext()
    {
        while ((uint)(_index += _step) >= (uint)_block.Count)
        {
            if (!NextBlock()) return false;
        }

        _head = new EntryHead(_block.Bytes, _block.ReadKey(_index, _key));
        if (_head.IsLarge) BytesPassed += _head.ValueBlock.Length;
        return End.IsEmpty || (Key.SequenceCompareTo(End.Span) < 0) == (_step > 0);
    }

    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        ReleaseBuffers();
        Run.Release();
    }

    /// <summary>Returns the buffers of a cursor that has ended.</summary>
    public void ReleaseBuffers()
    {
        _block = default;
        _blocks.Dispose();
        _values.Dispose();
    }

    private bool NextBlock()
    {
        for (int level = 0; level < _path.Length; level++)
        {
            ref (Block Page, int Index) place = ref _path[level];
            if ((uint)(place.Index + _step) >= (uint)place.Page.Count) continue;
            if (_step < 0 && !End.IsEmpty && CompareWithEnd(place.Page, place.Index) <= 0) return false;
            place.Index += _step;
            return !IsAfterEnd(place.Page, place.Index) && Descend(level - 1, place.Page.PointerAt(place.Index), null);
        }

        return false;
    }

    /// <summary>Follows the index down to a data block, and stops before the block's first entry in the cursor's direction.</summary>
    /// <returns>False if the index shows that no wanted key is left.</returns>
    private bool Descend(int level, BlockPointer at, byte[]? key)
    {
        CacheUse use = _use == CacheUse.Fill && ++_blocksRead > MostCachedBlocks ? CacheUse.Peek : _use;
        for (; level >= 0; level--)
        {
            Block page = Run.ReadIndex(at, use);
            int index = key is not null ? page.Floor(key) : _step > 0 ? 0 : page.Count - 1;
            if (_step > 0) index = Math.Max(0, index);
            if (index < 0 || IsAfterEnd(page, index)) return false;
            _path[level] = (page, index);
            BytesPassed += at.Length;
            at = page.PointerAt(index);
        }

        _block = new Block(_blocks.Read(at, BlockKind.Data, use == CacheUse.Fill ? use : CacheUse.Bypass), BlockKind.Data);
        _index = _step > 0 ? -1 : _block.Count;
        BlockOffset = at.Offset;
        BytesPassed += at.Length;
        return true;
    }

    private bool IsAfterEnd(in Block page, int index) => _step > 0 && !End.IsEmpty && CompareWithEnd(page, index) >= 0;

    private int CompareWithEnd(in Block page, int index)
    {
        page.ReadKey(index, _key);
        return Key.SequenceCompareTo(End.Span);
    }
}
