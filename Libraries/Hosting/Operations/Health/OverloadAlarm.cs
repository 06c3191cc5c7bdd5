using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The alarm of a node whose load shedding has refused work in the last minute.</summary>
internal static class OverloadAlarm
{
    /// <summary>A node's alarm, or null.</summary>
    public static ClusterAlarm? Of(NodeDetails node, ClusterOverview overview)
    {
        // A leader without CPU time responds as late as one with a slow disk, and the waiting process cannot tell them apart.
        bool lacksCpu = overview.Nodes.Any(static other => other.Details is { } details && SpeedAlarms.IsStarved(details));
        return node.Overload switch
        {
            Shortage.None => null,
            Shortage.Memory => Create("memory", "Give the processes more memory, or start fewer calls at once."),
            Shortage.Disk when !lacksCpu => Create("disk throughput", "Use faster disks, add nodes, or write less."),
            _ => Create("CPU time", "Give the processes more CPU time, or add processes. Look for code that blocks threads."),
        };

        ClusterAlarm Create(string resource, string action) =>
            new(AlarmKinds.Overloaded, true, $"Node {node.Node} refuses requests, because the cluster is short of {resource}.", action);
    }
}
