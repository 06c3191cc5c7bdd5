namespace Quorleans.Raft.Node;

// The items of state machines with files. They take whatever the data that must stay in memory leaves of its limit.
public sealed partial class NodeMemory
{
    private readonly long? _fixedCacheLimit;
    private long _cache, _unwritten, _changed, _indexes, _cachePinned;

    /// <summary>The memory of cached and changed items, and of the files' indexes, in bytes.</summary>
    public long CacheBytes => Volatile.Read(ref _cache) + Volatile.Read(ref _indexes);

    /// <summary>
    /// The memory that items may use. Evicted items that a backup pins count against it, but evicting more of them frees nothing. So the
    /// short pins of checkpoints do not count, and an eighth always remains.
    /// </summary>
    internal long CacheLimit =>
        _fixedCacheLimit ?? Math.Max(LeastCacheBytes, CacheRoom - _indexes - Math.Max(0, _cachePinned - (BudgetBytes / 8)));

    /// <summary>The bytes to evict; negative if there is room.</summary>
    internal long CacheExcess => _cache - CacheLimit;

    /// <summary>The memory of the items that are on disk, too.</summary>
    internal long EvictableBytes => _cache - _unwritten;

    /// <summary>The memory of the items that were changed since their checkpoints began.</summary>
    internal long ChangedBytes => _changed;

    /// <summary>Whether the cache is far above its limit, because checkpoints or evictions do not keep up.</summary>
    internal bool IsCacheOverrun => CacheExcess > CacheSlack;

    /// <summary>Whether it has grown further, although leaders refuse writes.</summary>
    internal bool IsCacheFarOverrun => CacheExcess > 2 * CacheSlack;

    /// <summary>Whether the items that cannot be evicted have overrun the cache.</summary>
    internal bool AwaitsCheckpoints => IsCacheOverrun && _unwritten > CacheLimit;

    /// <summary>The room for items that nobody has asked for. A margin keeps them from causing evictions at once.</summary>
    internal long PreloadRoom => -CacheExcess - (CacheLimit / 16);

    // The runtime, buffers and the gaps between large objects take up to this much beside the budget.
    private long LeastRestOfHeap => Math.Min((88 << 20) + (HeapBytes / 3), 512 << 20);

    // A cache is always full, so in a small heap it leaves a part of the budget unused.
    private long UnusedBudget => HasBudget ? Math.Max(0, LeastRestOfHeap - (HeapBytes - BudgetBytes)) : 0;

    private long CacheRoom => Math.Min(DataLimitBytes - UnusedBudget - _data, AllowedCacheBytes);

    private long LeastCacheBytes => Math.Min(DataLimitBytes / 8, AllowedCacheBytes / 2);

    private long CacheSlack => _fixedCacheLimit is { } limit ? 4 * limit : Math.Min(BudgetBytes / 8, Allowance.Bytes / 4);

    /// <summary>Replaces a replica's part of the sums. Only the node's loop calls it.</summary>
    internal void ChangeCache(in DiskUse before, in DiskUse now)
    {
        Volatile.Write(ref _cache, _cache + now.CacheBytes - before.CacheBytes);
        _unwritten += now.UnwrittenBytes - before.UnwrittenBytes;
        _changed += now.ChangedBytes - before.ChangedBytes;
        if (now.IndexBytes != before.IndexBytes && now != default) Volatile.Write(ref _indexes, now.IndexBytes);
    }
}
