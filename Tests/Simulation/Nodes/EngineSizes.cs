namespace Quorleans.Simulation;

/// <summary>The sizes of a node's storage engine. They may differ between the replicas of a group.</summary>
/// <param name="CacheBytes">The memory for items.</param>
/// <param name="BlockBytes">The size of a block of a run.</param>
/// <param name="IndexBytes">The memory for indexes and filters.</param>
/// <param name="FileBytes">The size at which a file is full. A merge of more is a long one.</param>
public sealed record EngineSizes(long CacheBytes, int BlockBytes = 4096, long IndexBytes = 1 << 20, long FileBytes = 1 << 20)
{
    /// <summary>The time in which the scrub checks all shards; null for that of production.</summary>
    public TimeSpan? ScrubPeriod { get; init; }
}
