using Quorleans.Grains.Raft;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>Gives a node its part of the process's memory.</summary>
/// <param name="HeapBytes">The limit of the process's heap.</param>
/// <param name="HasApplication">Whether the process runs an application beside the store.</param>
/// <param name="Nodes">The number of nodes in the process.</param>
/// <param name="Copies">The number of these nodes that hold the same data.</param>
internal readonly record struct MemoryBudget(long HeapBytes, bool HasApplication, int Nodes = 1, int Copies = 1)
{
    /// <summary>The smallest budget. A smaller number is probably meant in another unit.</summary>
    public const long LeastBytes = 16 << 20;

    /// <summary>See <see cref="ContainerHeap.RisksKill"/>, which knows only the native memory of an application.</summary>
    public bool RisksKill => HasApplication && ContainerHeap.OfProcess.RisksKill;

    /// <summary>Sets a node's budget.</summary>
    /// <param name="node">The node's options.</param>
    /// <param name="configured">The budget of all nodes in the process; null for the default.</param>
    /// <exception cref="ClusterException">The configured budget is too small, or larger than the heap.</exception>
    public NodeServiceOptions Apply(NodeServiceOptions node, long? configured)
    {
        if (configured < LeastBytes || configured > HeapBytes)
        {
            throw new ClusterException(ClusterError.Configuration, FormattableString.Invariant(
                $"The memory budget of node {node.Node} is {configured} bytes; it must be {LeastBytes} to {HeapBytes}, the heap's limit."));
        }

        // A follower that installs a snapshot holds its data twice, and the garbage collector needs room.
        long bytes = configured ?? (HasApplication ? HeapBytes / 5 * 2 : HeapBytes / 2);
        return node with
        {
            MemoryBudgetBytes = bytes / Nodes, HeapBytes = HeapBytes / Copies, AllowanceChanged = StateBases.Shared.FitInto,
        };
    }
}
