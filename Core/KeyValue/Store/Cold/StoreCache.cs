using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Decides which items of a store are in memory: fetches those that requests need, and evicts others by the CLOCK algorithm. None of this
/// is replicated, and no result depends on it. Only the node's loop uses it, except for the counters.
/// </summary>
internal sealed class StoreCache(ShardFunction shards, KeyValueLimits limits)
{
    private const int StepsInCall = 1024;

    private readonly KeyNeeds _needs = new(shards, limits);
    private int _hand;
    private long _fruitlessSteps;

    /// <summary>The keys that must stay in memory.</summary>
    public HeldKeys Held { get; } = new();

    /// <summary>The number of commands and reads that found all their keys in memory, while some of the store was only on disk.</summary>
    public long Hits { get; private set; }

    /// <summary>The number of fetches.</summary>
    public long Misses { get; private set; }

    /// <summary>The number of keys that these fetches have read.</summary>
    public long FetchedKeys { get; private set; }

    /// <summary>The memory that evictions have freed, in bytes.</summary>
    public long EvictedBytes { get; private set; }

    /// <inheritdoc cref="IDiskState.Prefetch"/>
    public IFetch? Prefetch(StoreState state, ReadOnlySpan<byte> payload, FetchPurpose purpose)
    {
        if (!state.IsPartial) return null;
        bool isQuery = purpose == FetchPurpose.Query;
        _needs.DistrustsCache = purpose == FetchPurpose.Verify;
        bool isMissing = _needs.IsMissing(state, payload, isQuery);
        if (_needs.HasAddedMarks) OnEvictable();
        if (!isMissing)
        {
            if (purpose != FetchPurpose.Ahead) Hits++;
            return null;
        }

        var fetch = new KeyFetch(this, state.Files!.Retain(), purpose);
        _needs.Collect(state, payload, isQuery, fetch);
        Misses++;
        return fetch;
    }

    /// <inheritdoc cref="IDiskState.WeighValues"/>
    public (long Least, long Most) WeighValues(StoreState state, ReadOnlySpan<byte> payload) => _needs.Weigh(state, payload);

    /// <inheritdoc cref="IDiskState.Preload"/>
    public static IFetch? Preload(StoreState state, long roomBytes)
    {
        Shard? first = null;
        for (int i = 0; i < state.Shards.Length && roomBytes >= 0; i++)
        {
            if (state.DataOf(i) is not { Cache.IsPartial: true } shard) continue;
            first ??= shard;
            roomBytes -= shard.Items.UncachedBytes;
        }

        return first is null || roomBytes < 0 ? null : new ShardPreload(first, state.Files!.Retain());
    }

    /// <inheritdoc cref="IDiskState.Evict"/>
    public bool Evict(StoreState state, long bytes)
    {
        // The first round may only clear the marks of use.
        long twoRounds = 0;
        for (int i = 0; i < state.Shards.Length; i++) twoRounds += 2 * (2L + state.DataOf(i).Cache.Count);
        if (_fruitlessSteps > twoRounds) return false;

        long freed = 0;
        int steps = StepsInCall;
        for (int shardsLeft = state.Shards.Length; steps > 0 && freed < bytes && shardsLeft > 0; steps--)
        {
            Shard shard = state.DataOf(_hand);
            bool isEnd = shard.Cache.Evict(Held, bytes, ref freed, ref steps);
            state.IsPartial |= shard.Cache.IsPartial;
            if (isEnd) (_hand, shardsLeft) = ((_hand + 1) % state.Shards.Length, shardsLeft - 1);
        }

        EvictedBytes += freed;
        _fruitlessSteps = freed > 0 ? 0 : _fruitlessSteps + Math.Max(1, StepsInCall - steps);
        return true;
    }

    /// <summary>Records that more items may be evictable than before.</summary>
    public void OnEvictable() => _fruitlessSteps = 0;

    internal void CountFetched(int keys) => FetchedKeys += keys;
}
