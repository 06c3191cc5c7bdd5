namespace Quorleans.KeyValue.Store;

// The shard's memory, for the node's budget. These figures are not replicated, and no operation's result depends on them.
internal sealed partial class Shard
{
    // A session's slot in its table, and its list of results; a result's slot in that list.
    private const int SessionBytes = 192, CachedResultBytes = 64;

    /// <summary>The bytes of the values' buffers in the tree, with the unused space that appends and overwrites leave.</summary>
    private long _valueBytes;

    /// <summary>The bytes of the bodies of all cached results.</summary>
    private long _bodyBytes;

    /// <summary>The revision at the last <see cref="Pin"/>.</summary>
    private long _pinnedRevision;

    /// <summary>The memory of a key without the bytes of key and value: its slot in the tree, and the headers of two arrays.</summary>
    public static int ItemBytes => CowTree<Item>.SlotBytes + CowTree<Item>.ArrayBytes;

    /// <summary>An estimate of the shard's memory in bytes, in constant time.</summary>
    public long MemoryBytes => TreeBytes + TableBytes;

    /// <summary>The part of <see cref="MemoryBytes"/> that stays in memory when the items are on disk.</summary>
    public long ResidentBytes => TableBytes + (_expiry?.HeadBytes ?? 0);

    /// <summary>The part of <see cref="MemoryBytes"/> that checkpoints and evictions can free.</summary>
    public long CacheBytes => Math.Max(0, TreeBytes - (_expiry?.HeadBytes ?? 0));

    /// <summary>The memory that loading all items would add.</summary>
    public long UncachedBytes => Math.Max(0, Bytes + ((long)Keys * ItemBytes) - TreeBytes);

    private long TreeBytes => _data.KeyBytes + _valueBytes + ((long)_data.Count * ItemBytes);

    private long TableBytes =>
        ((long)SessionCount * SessionBytes) + ((long)Results * CachedResultBytes) + _bodyBytes
        + (_expiry?.MemoryBytes ?? 0) + (Transactions?.MemoryBytes ?? 0);

    /// <summary>The bytes of pinned items that were overwritten, removed or evicted. It never decreases.</summary>
    public long SupersededBytes { get; private set; }

    /// <summary>Begins to count the current items in <see cref="SupersededBytes"/>, because a clone keeps them for a long time.</summary>
    public void Pin() => _pinnedRevision = Revision;

    private void ForgetMemory(ReadOnlySpan<byte> key, in Item item)
    {
        _valueBytes -= item.MemoryBytes;
        CountPinned(key, item);
        if (_changes is not null && item.Version > _listedRevision) _changes.Bytes -= ItemBytes + key.Length + item.MemoryBytes;
    }

    private void CountPinned(ReadOnlySpan<byte> key, in Item item)
    {
        if (item.Version <= _pinnedRevision) SupersededBytes += ItemBytes + key.Length + item.MemoryBytes;
    }
}
