namespace Quorleans.KeyValue.Runs;

/// <summary>Reads the entries of one run in one direction. It holds a reference to the run.</summary>
internal sealed class EntryCursor : IDisposable
{
    private readonly ReadWindow _blocks, _values;
    private readonly ByteBuffer _key = new();
    private readonly CacheUse _use;
    private readonly int _step;

    /// <summary>The index pages above the current block, the lowest first, and the position in each.</summary>
    private readonly (Block Page, int Index)[] _path;

    private Block _block;
    private EntryHead _head;
    private int _index;
    private bool _disposed;

    /// <param name="run">The run.</param>
    /// <param name="backward">The direction.</param>
    /// <param name="readBytes">The limit of reading ahead.</param>
    /// <param name="use">Applies to the pages on the way to the first entry. Later pages are never added to the cache.</param>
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
    public ReadOnlySpan<byte> ReadValue()
    {
        if (!_head.IsLarge) return _block.Bytes.AsSpan(_head.RestAt, _head.Length);
        int start = _values.Read(_head.ValueBlock, BlockKind.Value);
        return _values.Bytes.AsSpan(start + BlockFrame.HeaderBytes, _head.Length);
    }

    /// <summary>Moves to the first entry at or beyond a key, in the cursor's direction.</summary>
    /// <param name="key">The key; null for the run's first or last entry.</param>
    /// <param name="inclusive">Whether the key itself counts.</param>
    public bool Seek(byte[]? key, bool inclusive)
    {
        if (_path.Length == 0) return false;
        Descend(_path.Length - 1, Run.Root, key, _use);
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
        return true;
    }

    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        _block = default;
        _blocks.Dispose();
        _values.Dispose();
        Run.Release();
    }

    private bool NextBlock()
    {
        for (int level = 0; level < _path.Length; level++)
        {
            ref (Block Page, int Index) place = ref _path[level];
            if ((uint)(place.Index + _step) >= (uint)place.Page.Count) continue;
            place.Index += _step;
            Descend(level - 1, place.Page.PointerAt(place.Index), null, _use == CacheUse.Fill ? CacheUse.Peek : _use);
            return true;
        }

        return false;
    }

    /// <summary>Follows the index down to a data block, and stops before the block's first entry in the cursor's direction.</summary>
    private void Descend(int level, BlockPointer at, byte[]? key, CacheUse use)
    {
        for (; level >= 0; level--)
        {
            Block page = Run.ReadIndex(at, use);
            int index = key is not null ? Math.Max(0, page.Floor(key)) : _step > 0 ? 0 : page.Count - 1;
            _path[level] = (page, index);
            BytesPassed += at.Length;
            at = page.PointerAt(index);
        }

        int start = _blocks.Read(at, BlockKind.Data);
        _block = new Block(_blocks.Bytes, start, at.Length, BlockKind.Data);
        _index = _step > 0 ? -1 : _block.Count;
        BlockOffset = at.Offset;
        BytesPassed += at.Length;
    }
}
