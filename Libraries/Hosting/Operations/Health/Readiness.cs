using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The verdict of <c>/readyz</c>: the cluster serves, and one node's replicas count for their groups' majorities.</summary>
/// <remarks>
/// No other node's readiness and no warning is a condition. Otherwise nodes that start together would wait for each other, and one
/// stopped node would take the others out of their load balancer.
/// </remarks>
/// <param name="Good">The parts that work, each in a short sentence.</param>
/// <param name="Bad">The reasons why the node is not ready; empty if it is.</param>
internal sealed record Readiness(IReadOnlyList<string> Good, IReadOnlyList<string> Bad)
{
    /// <summary>The reason while a silo has not joined its cluster.</summary>
    public const string NotStarted = "the silo has not started";

    /// <summary>The last error of each node that was asked in vain.</summary>
    public IReadOnlyList<FailedCall> Failures { get; init; } = [];

    /// <summary>Draws the verdict from an assessment.</summary>
    /// <param name="overview">The assessment.</param>
    /// <param name="node">The node whose replicas must work; null to judge only whether the cluster serves.</param>
    public static Readiness Of(ClusterOverview overview, string? node)
    {
        List<string> good = [], bad = node is null ? [] : [.. FailuresOf(overview, node)];
        if (overview.Nodes.Any(one => one.Name == overview.Node && one.State != nameof(NodeState.Running)))
            return new Readiness(good, [.. bad, NotStarted]);

        if (overview.Shards > 0) good.Add($"{GroupNames.Controller} answers");
        else bad.Add($"{GroupNames.Controller} does not answer");
        foreach (GroupOverview group in overview.Groups.Where(static group => group.Shards > 0))
        {
            if (group.Leader is not null) good.Add($"{group.Leader} leads {group.Name}");
            else bad.Add($"{group.Name} has no leader");
        }

        if (overview.Shards > 0 && overview.Groups.All(static group => group.Shards == 0)) bad.Add("no group owns a shard");
        if (node is not null) bad.AddRange(MissingVotesOf(overview, node));
        return new Readiness(good, bad);
    }

    // All replicas of a failed node have the node's reason.
    private static IEnumerable<string> FailuresOf(ClusterOverview overview, string node) =>
        overview.Nodes.FirstOrDefault(one => one.Name == node)?.Details?.Problem is { } problem
            ? [problem]
            : from one in overview.Groups
              let replica = one.Find(node)
              where replica is { Fault: ReplicaFault.Failed }
              select replica.Detail ?? $"the replica of {one.Name} has failed";

    // A rolling restart stops the next node when this one is ready, so this one's votes must count by then.
    private static IEnumerable<string> MissingVotesOf(ClusterOverview overview, string node)
    {
        if (GroupAlarms.DescribeLostVotes(overview, node) is { } lost)
        {
            GroupOverview? obstacle = GroupAlarms.FindObstacleToVotes(overview, node);
            yield return obstacle is not null ? $"{lost}; {obstacle.Name} has no majority; run doctor"
                : overview.IsPiloted ? $"{lost}; the autopilot gives its votes back"
                : $"{lost}; run node replace {node}";
        }

        if (overview.Groups.Any(group => group.Find(node) is { Fault: ReplicaFault.HungDisk })) yield return $"the disk of {node} hangs";
        foreach (GroupOverview group in overview.Groups.Where(overview.Needs))
        {
            if (group.Find(node) is not { HasVote: true } voter)
            {
                if (DescribeRebuild(overview.Autopilot, group.Name, node) is { } rebuild) yield return rebuild;
                continue;
            }

            if (voter.Fault == ReplicaFault.CutOff) yield return $"{node} does not follow {group.Leader}, the leader of {group.Name}";
            else if (voter.Fault == ReplicaFault.Behind) yield return $"{node} has not caught up with {group.Name}";
        }
    }

    // The planner drops the mark when it gives the node up, so a rebuild that cannot succeed does not keep the node out for good.
    private static string? DescribeRebuild(AutopilotStatus? autopilot, string group, string node)
    {
        if (autopilot is not { State: not AutopilotStatus.Off } || !autopilot.Rebuilding.Contains($"{group}/{node}")) return null;
        string text = $"the autopilot rebuilds the replica of {group} on {node}";
        return autopilot.State == AutopilotStatus.On ? text : $"{text}, but is paused; run autopilot resume";
    }
}
