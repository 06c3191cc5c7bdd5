namespace Quorleans.KeyValue.Store;

// The shard's memory, for the node's budget. These figures are not replicated, and no operation's result depends on them.
internal sealed partial class Shard
{
    // A session's slot in its table, and its list of results; a result's slot in that list.
    private const int SessionBytes = 192, CachedResultBytes = 64;

    /// <summary>The unused bytes in values' buffers, which appends and overwrites leave.</summary>
    private long _spareBytes;

    /// <summary>The bytes of the bodies of all cached results.</summary>
    private long _bodyBytes;

    /// <summary>The revision at the last <see cref="Pin"/>.</summary>
    private long _pinnedRevision;

    /// <summary>The memory of a key without the bytes of key and value: its slot in the tree, and the headers of two arrays.</summary>
    public static int ItemBytes => CowTree<Item>.SlotBytes + CowTree<Item>.ArrayBytes;

    /// <summary>An estimate of the shard's memory in bytes, in constant time.</summary>
    public long MemoryBytes =>
        Bytes + _spareBytes + ((long)Keys * ItemBytes)
        + ((long)SessionCount * SessionBytes) + ((long)Results * CachedResultBytes) + _bodyBytes
        + (_expiry?.MemoryBytes ?? 0) + (Transactions?.MemoryBytes ?? 0);

    /// <summary>The bytes of pinned items that were overwritten or removed. It never decreases.</summary>
    public long SupersededBytes { get; private set; }

    /// <summary>Begins to count the current items in <see cref="SupersededBytes"/>, because a clone keeps them for a long time.</summary>
    public void Pin() => _pinnedRevision = Revision;

    private static int SpareBytesOf(in Item item) => item.IsPaged ? 0 : item.Buffer.Length - item.Length;

    private void ForgetMemory(ReadOnlySpan<byte> key, in Item item)
    {
        _spareBytes -= SpareBytesOf(item);
        if (item.Version <= _pinnedRevision) SupersededBytes += ItemBytes + key.Length + item.Length + SpareBytesOf(item);
    }
}
