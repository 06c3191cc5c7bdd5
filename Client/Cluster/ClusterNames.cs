using System.Net;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Client;

/// <summary>The names by which an operator knows a cluster and its nodes. Nodes are numbered as they join, so shop-3 can be n5.</summary>
internal static class ClusterNames
{
    /// <summary>The machine or pod of a node; its address while it is down. Null if the cluster has not described itself.</summary>
    public static string? MachineOf(this ICluster cluster, string node) =>
        cluster.Layout?.Nodes.FirstOrDefault(one => one.Name == node) is { } found ? found.Machine ?? found.PeerHost : null;

    /// <summary>Returns the node that has a name, or runs on a machine of that name. Any other text is returned as it is.</summary>
    /// <exception cref="ClientException">The machine has several nodes.</exception>
    public static string NodeOf(this ICluster cluster, string name)
    {
        NodeLayout[] nodes = cluster.Layout?.Nodes ?? [];
        if (Array.Exists(nodes, node => node.Name == name)) return name;
        return nodes.Where(node => IsNamed(node.Machine) || IsNamed(node.PeerHost)).Select(static node => node.Name).ToArray() switch
        {
            [] => name,
            [var only] => only,
            var several => throw ClientException.Usage($"{name} has the nodes {string.Join(", ", several)}; name one of them"),
        };

        bool IsNamed(string? host) => name.Equals(host, StringComparison.OrdinalIgnoreCase)
            || (host?.StartsWith($"{name}.", StringComparison.OrdinalIgnoreCase) == true && !IPAddress.TryParse(host, out _));
    }

    /// <summary>Returns the group's name for a number, such as g2 for 2. Any other text is returned as it is.</summary>
    public static string GroupOf(string text) => GroupNames.TryParse($"g{text}", out int gid) ? GroupNames.Of(gid) : text;

    /// <summary>Refuses a group that the shard controller does not know. It would otherwise look like a group without a leader.</summary>
    /// <exception cref="ClientException">There is no such group.</exception>
    public static async Task RequireGroupAsync(this ICluster cluster, string name, CancellationToken cancellationToken)
    {
        if (name is GroupNames.Controller or GroupNames.Members) return;

        // An operator must be able to repair a group while the controller is down.
        if (await cluster.FindMapAsync(cancellationToken) is not { Groups.Length: > 0 } map) return;
        string[] groups = [.. map.Groups.Select(static group => GroupNames.Of(group.Gid))];
        if (groups.Contains(name)) return;
        throw new ClientException($"There is no group {Usage.Spelling.Show(name)}. The shards are in {string.Join(", ", groups)}.");
    }

    /// <summary>Names the cluster before a change of many states. Behind a port-forward, localhost may be production.</summary>
    public static void NameTarget(this ICluster cluster, ClientOutput output)
    {
        if (cluster.Layout is not { ServiceId: { } service, Nodes: [var first, ..] } layout) return;
        string size = States.GrainText.Count(layout.Nodes.Length, "node");
        output.Error.WriteLine($"Target: service {service}, cluster {layout.ClusterId}, {size}, {first.Name} at {first.PeerHost}");
    }
}
