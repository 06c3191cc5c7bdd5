using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A Clerk that tells which shards fail together. Work that is divided by group goes on while one group has no majority.</summary>
internal interface IKnowsGroups
{
    /// <summary>The number of the group that last served a shard. It is only a hint, because the shard may have moved since.</summary>
    int GroupOf(ShardId shard);
}

/// <summary>The shards and groups of any Clerk.</summary>
internal static class ClerkGroups
{
    /// <inheritdoc cref="IKnowsGroups.GroupOf"/>
    public static int GroupOf(this IClerk clerk, ShardId shard) => clerk is IKnowsGroups groups ? groups.GroupOf(shard) : 0;

    public static IEnumerable<ShardId> AllShards(this IClerk clerk) =>
        Enumerable.Range(0, clerk.Shards.ShardCount).Select(static shard => new ShardId(shard));
}
