namespace Quorleans.KeyValue.Store;

// Figures for the map of shards. Other threads read them without a lock, as they read Statistics.
public sealed partial class KeyValueStateMachine
{
    // By shard. The counts differ between replicas, so they are no part of the state. Null in the copy that answers a scan.
    private readonly long[]? _operations;

    /// <summary>The writes and the reads by key that this replica has executed, by shard.</summary>
    internal long[] CountOperations() => [.. _operations ?? []];

    /// <summary>The size of each shard that the store serves.</summary>
    internal IEnumerable<(int Shard, long Keys, long Bytes)> MeasureShards()
    {
        StoreState state = _state;
        foreach (Shard shard in state.Shards)
            if (state.Serves(shard.Id.Value)) yield return (shard.Id.Value, shard.VisibleKeys, shard.VisibleBytes);
    }

    private void CountOperation(int shard)
    {
        if (_operations is { } operations) operations[shard]++;
    }
}
