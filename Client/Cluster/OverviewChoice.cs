using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Chooses among the overviews of a cluster's nodes. A node that is starting or cut off sees less than the others.</summary>
internal static class OverviewChoice
{
    /// <summary>Returns the best overview. If no node has joined the cluster, it has each node's own reason instead.</summary>
    /// <param name="answers">Each node with its overview, or with null if its HTTP port does not answer.</param>
    /// <returns>Null if no node answers.</returns>
    public static ClusterOverview? Of(IReadOnlyList<(string Node, ClusterOverview? Overview)> answers)
    {
        ClusterOverview? best = answers.Select(static answer => answer.Overview).OfType<ClusterOverview>().MaxBy(static overview => (
            overview.Groups.Count > 0,
            overview.Groups.Count(static group => group.Leader is not null),
            overview.AssessmentVersion,
            overview.Nodes.Count(static node => node.State == nameof(NodeState.Running))));
        if (best is not { Groups.Count: 0 }) return best;
        NodeOverview[] nodes =
        [
            .. answers.Select(static answer => answer.Overview?.Nodes.FirstOrDefault(node => node.Name == answer.Node)
                ?? new NodeOverview(answer.Node, ReplicaOverview.Unreachable, null, "nothing answers at its http port", null)),
        ];
        return ClusterAssessment.Of(new ClusterReports { Node = "", Nodes = nodes });
    }
}
