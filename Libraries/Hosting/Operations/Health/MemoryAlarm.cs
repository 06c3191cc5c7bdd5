using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The alarms of a node's memory budget and of its heap.</summary>
internal static class MemoryAlarm
{
    private const string Action = "Delete keys, give the node more memory, or move shards to other nodes.";

    /// <summary>A node's alarm, or null. Too much data also makes the heap tight, so its alarm comes first.</summary>
    public static ClusterAlarm? Of(NodeDetails node) => OfData(node) ?? OfHeap(node);

    private static ClusterAlarm? OfHeap(NodeDetails node)
    {
        if (node.HeapShortage is not { } cause) return null;
        string text = $"Node {node.Node} is short of memory: {cause}. The store is slower, and the process may run out of memory.";
        return new ClusterAlarm(AlarmKinds.MemoryTight, false, text, HeapShortage.Remedy);
    }

    /// <summary>The alarm of a node whose data has reached four fifths of its limit; otherwise null.</summary>
    private static ClusterAlarm? OfData(NodeDetails node)
    {
        if (node.DataLimitBytes <= 0 || node.DataBytes < node.DataLimitBytes / 5 * 4) return null;
        (long data, long budget, long limit) = (node.DataBytes >> 20, node.MemoryBudgetBytes >> 20, node.DataLimitBytes >> 20);
        string use = FormattableString.Invariant($"holds {data} MiB of data, and its memory budget of {budget} MiB allows {limit} MiB");
        return node.DataBytes >= node.DataLimitBytes
            ? new ClusterAlarm(AlarmKinds.MemoryFull, true, $"Node {node.Node} {use}. Its groups refuse writes that add data.", Action)
            : new ClusterAlarm(AlarmKinds.MemorySpace, false, $"Node {node.Node} {use}.", Action);
    }
}
