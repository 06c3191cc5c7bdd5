namespace Quorleans.KeyValue.Store;

/// <summary>Sums the sizes of a store's shards. The loop asks after each entry, so only the shards that have changed are read.</summary>
internal sealed class CacheTotals(int shardCount)
{
    private readonly Shard?[] _shards = new Shard?[shardCount];
    private readonly CacheSizes[] _sizes = new CacheSizes[shardCount];
    private readonly bool[] _changed = new bool[shardCount];
    private CacheSizes _total;

    public CacheSizes Measure(StoreState state)
    {
        for (int i = 0; i < _shards.Length; i++)
        {
            // A move or a snapshot may have replaced the shard.
            Shard shard = state.Serves(i) ? state.Shards[i] : state.DataOf(i);
            if (shard == _shards[i] && !_changed[i]) continue;

            CacheSizes sizes = CacheSizes.Of(shard);
            _total = _total.Plus(_sizes[i], times: -1).Plus(sizes);
            _shards[i] = shard;
            _sizes[i] = sizes;

            // A lease changes the expiry table, and so the cache's size, without touching an item.
            _changed[i] = shard.Expiry is not null;
            shard.Cache.ChangeFlag = _changed.AsMemory(i, 1);
        }

        return _total;
    }
}

/// <summary>The parts of a <see cref="Raft.DiskUse"/> that are sums over shards.</summary>
internal readonly record struct CacheSizes(
    long CachedBytes, long UnwrittenBytes, long ChangedBytes, long ChangedKeys, long LiveBytes, long PatchedBytes, int PartialShards)
{
    public static CacheSizes Of(Shard shard)
    {
        ItemCache cache = shard.Cache;
        long cached = shard.CacheBytes;
        long unwritten = Math.Min(cached, cache.UnwrittenBytes);
        int partial = cache.IsPartial ? 1 : 0;
        return new(cached, unwritten, cache.ChangedBytes, shard.Items.ChangedKeys, shard.Bytes, cache.PatchedBytes, partial);
    }

    public CacheSizes Plus(in CacheSizes other, int times = 1) => new(
        CachedBytes + (times * other.CachedBytes),
        UnwrittenBytes + (times * other.UnwrittenBytes),
        ChangedBytes + (times * other.ChangedBytes),
        ChangedKeys + (times * other.ChangedKeys),
        LiveBytes + (times * other.LiveBytes),
        PatchedBytes + (times * other.PatchedBytes),
        PartialShards + (times * other.PartialShards));
}
