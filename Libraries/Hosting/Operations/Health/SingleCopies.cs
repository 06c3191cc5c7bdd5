using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// Finds groups whose only replica is on this node, although the cluster has other nodes. This happens when an application that began
/// without the autopilot grows from one process to several.
/// </summary>
internal static class SingleCopies
{
    private const int OtherReplicas = 2;

    /// <summary>Describes these groups, with the command that gives them more replicas.</summary>
    /// <param name="node">The node.</param>
    /// <param name="cluster">The cluster's nodes.</param>
    /// <returns>The problem, or null.</returns>
    public static async Task<string?> DescribeAsync(NodeService node, ClusterConfiguration cluster)
    {
        string[] others = [.. cluster.Nodes.Select(static known => known.Name).Where(name => name != node.Node).Take(OtherReplicas)];
        if (node.Raft is not { } raft || others.Length == 0) return null;
        List<string> groups = [];
        foreach (GroupId group in raft.Groups)
        {
            // With two nodes, the membership table has one replica. With two replicas, it would fail when either node fails.
            if (group.Name == GroupNames.Members && others.Length == 1) continue;
            if (await raft.GetStateAsync(group.Name).ConfigureAwait(false) is { Membership: { IsJoint: false, Voters: [{ } only] } } && only.Node == node.Node) groups.Add(group.Name);
        }

        if (groups.Count == 0) return null;
        groups.Sort(StringComparer.Ordinal);
        return $"Node {node.Node} has the only copy of {string.Join(", ", groups)}. The cluster cannot work without this node. "
            + "Switch the autopilot on, which adds copies: quorleans autopilot resume.";
    }
}
