using System.Globalization;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Decides whether a node may stop now: every group that the cluster needs must keep a majority without it.</summary>
internal static class StopCheck
{
    /// <summary>Finds the reasons why a node must not stop.</summary>
    /// <param name="overview">The assessment.</param>
    /// <param name="node">The node.</param>
    /// <returns>Empty if it may stop.</returns>
    public static IReadOnlyList<ClusterAlarm> FindObstacles(ClusterOverview overview, string node)
    {
        if (overview.Shards == 0)
        {
            string text = $"The shard controller does not answer, so it is unknown which groups need {node}.";
            return [new ClusterAlarm(AlarmKinds.Needed, true, text, "Stop no node until it answers.")];
        }

        return [.. overview.Groups.Where(overview.Needs).Select(group => FindObstacle(group, node, overview.IsPiloted))
            .OfType<ClusterAlarm>()];
    }

    private static ClusterAlarm? FindObstacle(GroupOverview group, string node, bool isPiloted)
    {
        if (group.Find(node) is not { HasVote: true }) return null;
        // A joint configuration needs two majorities.
        if (group.IsChanging)
            return new ClusterAlarm(AlarmKinds.Needed, true, $"The members of group {group.Name} are changing.", "Wait for the change.");
        // A voter that trails its leader holds up every write as soon as the majority depends on it.
        ReplicaOverview[] others = [.. group.Voters.Where(voter => voter.Node != node)];
        // Full voters count if the group already refuses writes, because a node may need a restart to get a larger disk.
        bool takesWrites = group.WorkingVoters.Count(static voter => !IsFull(voter)) >= group.Majority;
        ReplicaOverview[] unfit =
            [.. others.Where(voter => voter.Fault != ReplicaFault.None || voter.IsTrailing || (takesWrites && IsFull(voter)))];
        int left = others.Length - unfit.Length;
        if (left >= group.Majority) return null;
        string text = string.Create(
            CultureInfo.InvariantCulture, $"Without {node}, group {group.Name} has {left} of the {group.Majority} votes that it needs.");
        string grow = isPiloted
            ? "Run three nodes and wait for the autopilot"
            : $"Give it three replicas with add-replica {group.Name} NODE";
        string nodes = string.Join(" or ", unfit.Select(static voter => voter.Node));
        string space = Array.Exists(unfit, IsFull) ? " with free disk space" : "";
        return new ClusterAlarm(AlarmKinds.Needed, true, text, others.Length < group.Majority
            ? $"{grow}, or accept that it does not serve meanwhile."
            : $"It needs a working, current replica{space} on {nodes} first.");
    }

    private static bool IsFull(ReplicaOverview voter) => voter.Condition == ReplicaCondition.DiskFull;
}
