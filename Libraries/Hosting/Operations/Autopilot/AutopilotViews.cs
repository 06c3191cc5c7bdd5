using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Hosting;

/// <summary>Turns a survey's reports into the planner's input. A pure function, like <see cref="ClusterAssessment"/>.</summary>
internal static class AutopilotViews
{
    private const double LeastFreeMemory = 0.05;

    /// <summary>Makes the view, without the record.</summary>
    /// <param name="reports">The answers of the nodes.</param>
    /// <param name="removed">The nodes that were removed for good. Their silos may still answer.</param>
    /// <param name="founders">The nodes on which the cluster began.</param>
    public static ClusterView Of(ClusterReports reports, IReadOnlyList<string> removed, IReadOnlyList<string> founders)
    {
        ShardMap? map = reports.Controller.Map;
        GroupView[] groups =
        [
            Describe(reports, GroupNames.Members, 0, incarnation: 1), Describe(reports, GroupNames.Controller, 0, incarnation: 1),
            .. map?.Groups.Select(place => Describe(reports, GroupNames.Of(place.Gid), place.Gid, place.Incarnation)) ?? [],
        ];
        IEnumerable<string> names = reports.Nodes.Select(static node => node.Name).Union(map?.Nodes.Select(static node => node.Name) ?? [])
            .Except(removed).Union(groups.SelectMany(static group => group.Members).Select(static member => member.Node));
        return new ClusterView
        {
            Nodes = [.. names.Select(name => Describe(reports, name, removed.Contains(name)) with { IsFounder = founders.Contains(name) })],
            Groups = groups,
            Shards = reports.Controller.Answers && map is not null ? Describe(map) with { All = Weigh(map, reports) } : null,
            HomeGroup = GroupNames.Members,
        };
    }

    private static ShardsView Describe(ShardMap map) => new(
        map.Shards.Length,
        map.Shards.Any(static shard => shard.IsMoving) || map.Groups.Any(static group => group.Phase != GroupPhase.Active),
        [.. map.Nodes.Select(static node => (node.Name, node.NodeId))]);

    // The replicas of a group differ by their dead data, so the largest counts.
    private static ShardView[] Weigh(ShardMap map, ClusterReports reports)
    {
        ILookup<string, long[]> sizes = reports.Replicas.ToLookup(static one => one.Group, static one => one.ShardDiskBytes ?? []);
        return [.. map.Shards.Select((shard, number) => new ShardView(number, shard.Owner, BytesOf(number, shard.Owner)))];

        long BytesOf(int shard, int gid) =>
            gid > 0 ? sizes[GroupNames.Of(gid)].Select(replica => replica.ElementAtOrDefault(shard)).DefaultIfEmpty().Max() : 0;
    }

    private static NodeDetails? DetailsOf(ClusterReports reports, string node) =>
        reports.Nodes.FirstOrDefault(one => one.Name == node)?.Details;

    private static NodeView Describe(ClusterReports reports, string name, bool isRemoved)
    {
        // An earlier program does not name its disk.
        if (isRemoved || DetailsOf(reports, name) is not { } node || node.DiskId == Guid.Empty)
            return new NodeView(name, NodeHealth.Silent);
        NodeHealth health = node.Problem is null ? NodeHealth.Working : node.Damage == Guid.Empty ? NodeHealth.Failed : NodeHealth.Damaged;
        bool isFull = ClusterAlarm.LacksDiskSpace(node)
            || (node.DataLimitBytes > 0 && node.DataBytes >= node.DataLimitBytes * (1 - LeastFreeMemory))
            || reports.Replicas.Any(replica => replica.Node == name && replica.Condition == ReplicaCondition.DiskFull);
        return new NodeView(name, health)
        {
            Disk = node.DiskId, Zone = node.Zone ?? "", Machine = node.Machine ?? "", HasRoom = !isFull, Damage = node.Damage,
            StopRequest = node.Autopilot?.StopRequest, IsStarting = node.Autopilot?.IsStarting ?? true,
            Space = node is { DiskFreeBytes: >= 0, DiskBytes: > 0 } ? new(node.DiskFreeBytes, ClusterAlarm.DiskReserveOf(node)) : null,
            HasSlowDisk = reports.Replicas.Any(replica => replica.Node == name && replica.DiskDelayMs > 0),
            IsStarved = SpeedAlarms.IsStarved(node),
        };
    }

    private static GroupView Describe(ClusterReports reports, string group, int gid, long incarnation)
    {
        ReplicaStatus[] replicas = [.. reports.Replicas.Where(replica => replica.Group == group && replica.Incarnation == incarnation)];
        if (ReplicaStatus.FindLeader(replicas) is not { } leader) return new GroupView(group, gid);
        return new GroupView(group, gid)
        {
            Leader = leader.Node, Configuration = leader.ConfigurationIndex, IsChanging = leader.IsChanging,
            Members = [.. leader.Members.Select(member => new MemberView(member.Id, member.Node, member.NodeId, !member.IsLearner)
            {
                IsActive = member.IsActive, IsCaughtUp = member.IsCaughtUp, Progress = (member.MatchIndex, member.SnapshotBytes),
                IsFull = replicas.Any(replica => replica.MemberId == member.Id && replica.Condition == ReplicaCondition.DiskFull),
                // If the whole node has stopped, its replicas may work again after a restart.
                IsDamaged = DetailsOf(reports, member.Node) is { Problem: null }
                    && replicas.Any(replica => replica.MemberId == member.Id && replica.Condition == ReplicaCondition.Failed),
            })],
        };
    }
}
