using System.Numerics;

namespace Quorleans.KeyValue.Runs;

/// <summary>How a read uses the cache.</summary>
internal enum CacheUse
{
    /// <summary>It takes a page from the cache, or adds it.</summary>
    Fill,

    /// <summary>It adds nothing, so that a long scan displaces nothing.</summary>
    Peek,

    /// <summary>It reads the disk.</summary>
    Bypass,
}

/// <summary>
/// Checked and expanded blocks of all runs of a node: index pages with their filters, and the data blocks at which scans begin or that
/// lookups read repeatedly. Thread-safe. A page that was not used since the eviction last passed it is evicted (second chance). Arrays are
/// never reused, so readers need no pins.
/// </summary>
internal sealed class PageCache
{
    /// <summary>The memory of a page beyond its bytes: three objects and an entry of a dictionary.</summary>
    private const int PageOverhead = 160;

    /// <summary>Data blocks displace index pages only while they have less than this part of the capacity.</summary>
    private const int DataPart = 4;

    private readonly Lock _lock = new();
    private readonly LinkedList<Page> _indexes = new(), _data = new();
    private readonly uint[] _recent;
    private long _capacity, _bytes, _indexBytes, _hits, _misses;

    public PageCache(long capacity, int blockBytes)
    {
        _capacity = capacity;
        _recent = new uint[BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(capacity / blockBytes / 8, 1, 4096))];
    }

    /// <summary>The limit of <see cref="Bytes"/>. Lowering it evicts pages at once.</summary>
    public long Capacity
    {
        get => Volatile.Read(ref _capacity);
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            lock (_lock)
            {
                _capacity = value;
                Evict(value);
            }
        }
    }

    /// <summary>The memory that the pages take.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The part of <see cref="Bytes"/> that index pages take.</summary>
    public long IndexBytes => Volatile.Read(ref _indexBytes);

    public long Hits => Volatile.Read(ref _hits);

    public long Misses => Volatile.Read(ref _misses);

    internal byte[]? Find(Run run, long offset)
    {
        lock (_lock)
        {
            if (run.Pages is null || !run.Pages.TryGetValue(offset, out LinkedListNode<Page>? node))
            {
                _misses++;
                return null;
            }

            _hits++;
            node.ValueRef.IsUsed = true;
            return node.ValueRef.Bytes;
        }
    }

    /// <summary>
    /// Whether a data block was read a short time ago. Most are read once, because the shard's tree keeps the item, and they would only
    /// displace index pages. It needs no lock: a race changes only whether one block is cached.
    /// </summary>
    internal bool Admits(ulong salt, long offset)
    {
        ulong hash = KeyFilter.Mix(salt + (ulong)offset);
        ref uint slot = ref _recent[(int)hash & (_recent.Length - 1)];
        bool seen = slot == (uint)(hash >> 32);
        slot = seen ? 0 : (uint)(hash >> 32);
        return seen;
    }

    internal void Add(Run run, long offset, BlockKind kind, byte[] bytes)
    {
        long size = bytes.Length + PageOverhead;
        lock (_lock)
        {
            if (size > _capacity || run.Pages?.ContainsKey(offset) == true) return;
            Evict(_capacity - size);
            (run.Pages ??= []).Add(offset, (kind == BlockKind.Index ? _indexes : _data).AddLast(new Page(run, offset, bytes)));
            _bytes += size;
            if (kind == BlockKind.Index) _indexBytes += size;
        }
    }

    internal void Forget(Run run)
    {
        lock (_lock)
        {
            if (run.Pages is null) return;
            foreach (LinkedListNode<Page> node in run.Pages.Values) Unlink(node);
            run.Pages = null;
        }
    }

    private void Evict(long limit)
    {
        while (_bytes > limit)
        {
            LinkedList<Page> queue = _indexes.Count == 0 || _bytes - _indexBytes > _capacity / DataPart ? _data : _indexes;
            LinkedListNode<Page> node = queue.First!;
            ref Page page = ref node.ValueRef;
            if (page.IsUsed)
            {
                page.IsUsed = false;
                queue.RemoveFirst();
                queue.AddLast(node);
                continue;
            }

            Unlink(node);
            Dictionary<long, LinkedListNode<Page>> pages = page.Run.Pages!;
            pages.Remove(page.Offset);
            // A dictionary keeps its largest size, which the budget does not count.
            if (pages.Count < pages.Capacity / 4) pages.TrimExcess();
        }
    }

    private void Unlink(LinkedListNode<Page> node)
    {
        long size = node.ValueRef.Bytes.Length + PageOverhead;
        _bytes -= size;
        if (node.List == _indexes) _indexBytes -= size;
        node.List!.Remove(node);
    }

    internal record struct Page(Run Run, long Offset, byte[] Bytes)
    {
        public bool IsUsed { get; set; }
    }
}
