using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The content of a whole store: a restore point of the archive, or a backup.</summary>
internal interface IRestoreSource
{
    /// <summary>Identifies the content, so that all nodes of a plan restore the same.</summary>
    string Id { get; }

    ShardFunction Shards { get; }

    KeyValueLimits Limits { get; }

    /// <summary>The bytes of all keys and values, roughly.</summary>
    long Bytes { get; }

    /// <summary>Finds a revision for each shard above all versions that the original store has given out.</summary>
    Task<long[]> FindRevisionsAsync(CancellationToken cancellationToken);

    /// <summary>Reads a shard in key order, and checks it. Shards are read in ascending order.</summary>
    /// <param name="revision">Its revision in the plan. No item has a higher version.</param>
    IAsyncEnumerable<RestoredItem> ReadAsync(int shard, long revision, CancellationToken cancellationToken);
}

/// <summary>A key of a restored store, with its remaining lifetime if it expires.</summary>
internal readonly record struct RestoredItem(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version, long? LifetimeMs = null);
