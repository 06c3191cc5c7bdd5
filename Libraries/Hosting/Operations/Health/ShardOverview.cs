using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>A shard. Its figures are null if its group has no leader that reports them.</summary>
/// <param name="Shard">Its number.</param>
/// <param name="Group">Its owner, or null.</param>
/// <param name="Keys">The number of its keys.</param>
/// <param name="Bytes">The bytes of its keys and values.</param>
/// <param name="OpsPerSecond">Its writes, and the reads by key at its leader, in the last 10 to 20 seconds.</param>
/// <param name="IsHot">Whether it has much more load than the other shards.</param>
internal sealed record ShardOverview(int Shard, string? Group, long? Keys, long? Bytes, double? OpsPerSecond, bool IsHot)
{
    private const double HotFactor = 4, LeastHotOpsPerSecond = 10;

    /// <summary>Describes the shards of a map by the reports of their leaders.</summary>
    public static ShardOverview[] Of(ShardMap map, IEnumerable<GroupOverview> groups, IEnumerable<NodeOverview> nodes)
    {
        ILookup<(string? Group, int Shard), ShardUse?> uses = (
            from one in groups
            join node in nodes on one.Leader equals node.Name
            from use in node.Details?.Recent?.Shards ?? []
            select (one.Name, Use: use)).ToLookup(static led => ((string?)led.Name, led.Use.Shard), static led => (ShardUse?)led.Use);
        ShardOverview[] shards = [.. map.Shards.Select(Describe)];
        double total = shards.Sum(static shard => shard.OpsPerSecond ?? 0);
        int others = shards.Count(static shard => shard.OpsPerSecond is not null) - 1;
        return [.. shards.Select(shard => shard with { IsHot = StandsOut(shard.OpsPerSecond ?? 0) })];

        ShardOverview Describe(ShardPlace place, int shard)
        {
            string? owner = place.Owner == 0 ? null : GroupNames.Of(place.Owner);
            ShardUse? use = uses[(owner, shard)].FirstOrDefault();
            return new ShardOverview(shard, owner, use?.Keys, use?.Bytes, use?.OpsPerSecond, IsHot: false);
        }

        bool StandsOut(double load) => others > 0 && load >= LeastHotOpsPerSecond && load >= HotFactor * (total - load) / others;
    }
}
