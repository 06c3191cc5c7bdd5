using Quorleans.GrainInterfaces;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Measures the size and the load of the shards that a node leads. Thread-safe.</summary>
/// <param name="findStore">Finds the local replica of a group.</param>
/// <param name="time">The clock.</param>
internal sealed class ShardMeter(Func<string, KeyValueStateMachine?> findStore, TimeProvider time)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);
    private volatile LedStore[] _stores = [];

    /// <summary>Takes the groups that the node leads now. One thread must call it every few seconds.</summary>
    public void Follow(IEnumerable<string> groups) =>
        _stores = [.. groups.Select(findStore).OfType<KeyValueStateMachine>().Select(Advance)];

    /// <summary>Returns the current sizes, with the load of the last 10 to 20 seconds.</summary>
    public ShardUse[] Measure() => [.. _stores.SelectMany(Measure)];

    /// <summary>Divides a replica's space among its shards by their content, because shards share files and the log.</summary>
    public static long[] EstimateDiskBytes(KeyValueStateMachine store, ReplicaState replica)
    {
        (int Shard, long Keys, long Bytes)[] served = [.. store.MeasureShards()];
        long content = Math.Max(1, served.Sum(static shard => shard.Bytes));
        double space = replica.FileBytes + Math.Min(replica.LogBytes, content);
        long[] sizes = new long[served is [.., var last] ? last.Shard + 1 : 0];
        foreach ((int shard, _, long bytes) in served) sizes[shard] = (long)(space * bytes / content);
        return sizes;
    }

    private LedStore Advance(KeyValueStateMachine store)
    {
        LedStore? known = Array.Find(_stores, one => one.Store == store);
        if (known is not null && time.GetElapsedTime(known.Newer.At) < Window) return known;
        Reading now = new(time.GetTimestamp(), store.CountOperations());
        return new LedStore(store, known?.Newer ?? now, now);
    }

    private IEnumerable<ShardUse> Measure(LedStore led)
    {
        long[] operations = led.Store.CountOperations();
        double seconds = Math.Max(1, time.GetElapsedTime(led.Older.At).TotalSeconds);
        foreach ((int shard, long keys, long bytes) in led.Store.MeasureShards())
            yield return new ShardUse(shard, keys, bytes, Math.Round((operations[shard] - led.Older.Operations[shard]) / seconds, 1));
    }

    private sealed record Reading(long At, long[] Operations);

    private sealed record LedStore(KeyValueStateMachine Store, Reading Older, Reading Newer);
}
