using System.Globalization;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The alarms about groups: leaders, votes and replicas. <see cref="ClusterAlarm.Find"/> adds those about nodes.</summary>
internal static class GroupAlarms
{
    /// <summary>The remedy for a problem that the autopilot ends.</summary>
    public const string Piloted = "The autopilot repairs this; `autopilot plan` shows its steps.";

    /// <summary>Finds the problems of all groups.</summary>
    public static IEnumerable<ClusterAlarm> Find(ClusterOverview overview) =>
    [
        .. overview.Groups.Where(group => group.Leader is null && overview.Needs(group))
            .Select(static group => NoLeader(group) with { Group = group.Name }),
        .. LostVotes(overview),
        .. OfReplicas(overview),
        .. NoSpareVotes(overview),
        .. SingleCopies(overview),
        .. ExposedGroups(overview),
        .. HeldStops(overview),
    ];

    /// <summary>The sentence for a node whose votes belong to an earlier disk, without a full stop; null if it has lost none.</summary>
    public static string? DescribeLostVotes(ClusterOverview overview, string node)
    {
        string[] groups = [.. overview.Groups.Where(group => group.Find(node) is { HasLostVote: true }).Select(static group => group.Name)];
        return groups.Length == 0 ? null : $"{node} has an empty disk, and so no vote in {string.Join(", ", groups)}";
    }

    /// <summary>The first group whose lack of a majority keeps a node from getting all its votes back, or null.</summary>
    public static GroupOverview? FindObstacleToVotes(ClusterOverview overview, string node) =>
        FindObstacle(overview, group => group.Find(node) is { HasLostVote: true });

    // Each repair changes a group's members, which needs its majority. The autopilot also runs on the leader of the group `members`.
    private static GroupOverview? FindObstacle(ClusterOverview overview, Func<GroupOverview, bool> needsRepair) => overview.Groups
        .Where(static group => group.Leader is null && group.WorkingVoters.Count() < group.Majority)
        .FirstOrDefault(group => needsRepair(group) || (overview.IsPiloted && group.Name == GroupNames.Members));

    private static string DescribeObstacle(GroupOverview group) =>
        $"No repair can end this while {group.Name} has no majority. {WayToMajority(group)}";

    private static string WayToMajority(GroupOverview group)
    {
        const string lost = "\"Lost majority\" in docs/operations.md.";
        int lacking = group.Majority - group.WorkingVoters.Count();
        string[] down = NamesOf(group.Voters.Where(static voter => voter.Fault == ReplicaFault.Unreachable));
        if (down.Length >= lacking) return $"Bring {(down.Length == lacking ? "" : Say($"{lacking} of "))}{string.Join(", ", down)} up.";

        // A node that has started without its share of a restore looks like one that has lost its disk. Only the operator knows which.
        string[] empty = NamesOf(group.Voters.Where(static voter => voter.Fault == ReplicaFault.LostVote));
        return down.Length + empty.Length < lacking
            ? $"Too few of its replicas are left. See {lost}"
            : $"Too few of its replicas are left. If {string.Join(" or ", empty)} has never had its share of a restore by a plan, stop "
                + $"that node, move its folder away, restore its share, and start it; one node at a time. Otherwise see {lost}";
    }

    private static ClusterAlarm NoLeader(GroupOverview group)
    {
        string shards = group.Shards > 0 ? Say($", so its {group.Shards} shards are not served") : "";
        string text = $"Group {group.Name} has no leader{shards}.";
        int working = group.WorkingVoters.Count();
        if (working >= group.Majority)
        {
            return new ClusterAlarm(AlarmKinds.NoLeader, true, text,
                "A majority of its nodes is up. If no election follows within seconds, look at the network between them.");
        }

        string votes = Say($"It needs {group.Majority} of its {group.Voters.Count()} votes, and has {working}.");
        return new ClusterAlarm(AlarmKinds.NoLeader, true, $"{text} {votes}", WayToMajority(group));
    }

    private static IEnumerable<ClusterAlarm> LostVotes(ClusterOverview overview) =>
        from node in overview.Groups.SelectMany(static one => NamesOf(one.Replicas)).Distinct().Order(NameOrder.Instance)
        let lost = DescribeLostVotes(overview, node)
        where lost is not null
        let remedy = FindObstacleToVotes(overview, node) is { } obstacle
            ? DescribeObstacle(obstacle)
            : $"{(overview.IsPiloted ? Piloted : $"Run node replace {node}.")} Stop no other node before that."
        select new ClusterAlarm(AlarmKinds.NoVote, false, $"Node {lost}.", remedy) { Node = node };

    private static IEnumerable<ClusterAlarm> OfReplicas(ClusterOverview overview) =>
        from one in overview.Groups
        from replica in one.Replicas
        let alarm = OfReplica(one, replica, overview)
        where alarm is not null
        select alarm with { Node = replica.Node, Group = one.Name };

    private static ClusterAlarm? OfReplica(GroupOverview group, ReplicaOverview replica, ClusterOverview overview)
    {
        string name = $"The replica of {group.Name} on node {replica.Node}";
        const string look = "Look at the node's disk and network.";
        return replica.Fault switch
        {
            _ when replica.Condition == ReplicaCondition.DiskFull => new ClusterAlarm(AlarmKinds.DiskFull, true,
                $"The disk of node {replica.Node} is full; group {group.Name} refuses large writes there.",
                "Delete keys or other files, or give the node a larger disk."),
            ReplicaFault.Failed => new ClusterAlarm(AlarmKinds.ReplicaFailed, true, $"{name} does not work.",
                RepairOf(group, replica.Node, overview))
            {
                UserData = replica.Detail ?? replica.State,
            },
            _ when replica.LostKeys is { } lost => new ClusterAlarm(AlarmKinds.KeysLost, true,
                $"{name} has lost data of which no good copy exists.",
                $"accept-loss {group.Name}, with --from FILE if you have a backup") { UserData = $"{lost}. {replica.Detail}" },
            ReplicaFault.None or ReplicaFault.Behind when replica.Detail is { } damage => new ClusterAlarm(AlarmKinds.ReplicaDamaged, true,
                $"{name} serves at most its undamaged keys.", "Check the node's disk, and follow the message of `doctor`.")
            {
                UserData = damage,
            },
            ReplicaFault.Behind when replica.LoadsSnapshot => new(AlarmKinds.Lag, false, $"{name} loads a snapshot.", "Wait for it."),
            ReplicaFault.Behind => new(AlarmKinds.Lag, false, Say($"{name} is {replica.Lag} entries behind."), look),
            ReplicaFault.CutOff => new(AlarmKinds.ReplicaIdle, false, $"{name} does not follow its leader {group.Leader}.", look),
            ReplicaFault.Missing when replica.HasVote => new(AlarmKinds.ReplicaIdle, false, $"{name} has a vote, but does not exist.",
                "A new group creates it within seconds. Otherwise look at the node's log."),
            _ => null,
        };
    }

    private static string RepairOf(GroupOverview group, string node, ClusterOverview overview)
    {
        if (group.Replicas.Count == 1) return "Look at the node's log, and restart the node. If its files are damaged, restore a backup.";
        if (FindObstacle(overview, one => one.Name == group.Name) is { } obstacle)
            return $"Look at the node's log, and restart the node if its disk works. {DescribeObstacle(obstacle)}";
        return overview.IsPiloted
            ? $"Look at the node's log. {Piloted}"
            : $"remove-replica {group.Name} {node}, then add-replica {group.Name} {node}";
    }

    // Groups on the same nodes share one alarm. Two voters are a problem only if a third node could have a vote.
    private static IEnumerable<ClusterAlarm> NoSpareVotes(ClusterOverview overview) =>
        from one in overview.Groups
        let working = NamesOf(one.WorkingVoters)
        let isPair = one.Voters.Count() == 2 && overview.Nodes.Count > 2
        where one.Leader is not null && overview.Needs(one) && working.Length == one.Majority
            && (working.Length < one.Voters.Count() || isPair)
        group one.Name by (Nodes: string.Join(" or ", working), IsPair: isPair) into same
        select new ClusterAlarm(AlarmKinds.NoSpareVote, false,
            $"If {same.Key.Nodes} stops, {string.Join(", ", same)} will have no majority.",
            !same.Key.IsPair ? "Stop no node until the other replicas work again."
            : overview.IsPiloted ? "Stop neither until there is a third voter. `autopilot plan` shows the steps, or why there are none."
            : "Stop neither until there is a third voter: add-replica GROUP NODE");

    // A scale-down ends the other alarms before the autopilot begins to balance, and the operator then stops the next nodes.
    private static IEnumerable<ClusterAlarm> ExposedGroups(ClusterOverview overview)
    {
        if (overview.Autopilot is not { Exposed: [_, ..] groups }) yield break;

        // The autopilot balances only while every group has a leader.
        string remedy = FindObstacle(overview, static _ => true) is { } obstacle ? DescribeObstacle(obstacle)
            : overview.IsPiloted ? Piloted
            : "`autopilot resume` moves a replica.";
        yield return new ClusterAlarm(AlarmKinds.ScaleDown, false, $"The last two nodes hold the majority of {string.Join(", ", groups)}.",
            $"{remedy} Do not stop both before that.");
    }

    private static IEnumerable<ClusterAlarm> HeldStops(ClusterOverview overview) =>
        from reason in overview.Autopilot?.HeldStops ?? []
        let moves = overview.IsPiloted ? "The autopilot moves copies to nodes that stay." : "No copy moves while the autopilot is not on."
        select new ClusterAlarm(AlarmKinds.StopWaiting, false, $"Node {reason}", $"{moves} {StopGate.Remedy}");

    // Without a leader, the members may be unknown, and no-leader is the alarm.
    private static IEnumerable<ClusterAlarm> SingleCopies(ClusterOverview overview) =>
        from one in overview.Groups
        where overview.Nodes.Count > 1 && one.Leader is not null && overview.Needs(one) && one.Voters.Count() == 1
        select new ClusterAlarm(AlarmKinds.SingleCopy, false, $"Group {one.Name} has only one replica, on node {one.Voters.First().Node}.",
            overview.IsPiloted ? "Run three nodes or more. The autopilot gives them votes." : $"add-replica {one.Name} NODE")
        {
            Group = one.Name,
        };

    private static string[] NamesOf(IEnumerable<ReplicaOverview> replicas) => [.. replicas.Select(static replica => replica.Node)];

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
