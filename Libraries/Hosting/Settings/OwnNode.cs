namespace Quorleans.Hosting;

/// <summary>Finds the node of this process in a list of nodes, by its name or by the addresses of this machine.</summary>
internal static class OwnNode
{
    private const string Node = nameof(QuorleansOptions.Node), StoresData = nameof(QuorleansOptions.StoresData);

    /// <summary>Chooses this process's node.</summary>
    /// <param name="node">Its name; null: the one at an address of this machine.</param>
    /// <param name="configuration">The cluster.</param>
    /// <param name="source">The seed that has sent the list; empty if it is the process's own.</param>
    /// <exception cref="ClusterException">The cluster has no such node, or several.</exception>
    public static string Choose(string? node, ClusterConfiguration configuration, string source)
    {
        if (node is not null && configuration.Nodes.Any(known => known.Name == node)) return node;
        string names = string.Join(", ", configuration.Nodes.Select(static known => $"{known.Name} at {known.PeerUri.Authority}"));
        if (node is not null && source.Length == 0) return configuration.Find(node).Name;
        ConfiguredNode[] here = node is not null ? []
            : configuration.Nodes.Count == 1 && source.Length == 0 ? [configuration.Nodes[0]]
            : [.. configuration.Nodes.Where(LocalMachine.Is)];
        string wanted = node is null ? "at an address of this machine" : $"'{node}'";
        return here.Length switch
        {
            1 => here[0].Name,
            0 when source.Length > 0 => throw Wrong($"the cluster of {source} has no node {wanted} ({names}). "
                + $"Give all processes a {nameof(QuorleansOptions.Secret)}, and this one registers itself. Without a secret, add this "
                + $"machine with the console's command node add, or at the end of {nameof(QuorleansOptions.Nodes)} in all processes. "
                + $"If it is one of these nodes, set {Node} to its name. For a silo without a node set {StoresData} to false"),
            0 => throw Wrong($"none of the nodes is at an address of this machine ({names}). Set {Node} to the node that this process is, "
                + $"or {StoresData} to false for a silo without a node"),
            _ => throw Wrong($"several of the nodes are on this machine ({names}). Set {Node} to the node that this process is"),
        };
    }

    /// <summary>Whether a list names this process's node, and not only others.</summary>
    public static bool IsIn(ClusterConfiguration configuration, string? node)
    {
        if (configuration.Nodes is not [{ } only])
            return configuration.Nodes.Any(known => node is null ? LocalMachine.Is(known) : known.Name == node);
        if (node is not null && node != only.Name) return false;
        // A node that has started alone stays alone, even if its name cannot be looked up now.
        return LocalMachine.Is(only)
            || (ClusterFile.Read(only.Data) is not null && NodesFile.Read(only.Data).Nodes.All(known => known.Name != only.Name));
    }

    private static ClusterException Wrong(string problem) => SiloPlan.Wrong(QuorleansOptions.Section, problem);
}
