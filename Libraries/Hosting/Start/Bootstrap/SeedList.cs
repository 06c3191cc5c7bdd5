using Quorleans.Grains.Raft;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Finds the node of a process whose configuration names only other nodes of the cluster, such as one seed. The first of them that answers sends the list of all nodes. While none
/// answers, the process uses the list that its node has kept on its disk since an earlier start.
/// </summary>
internal static class SeedList
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Gives the client the list of all nodes, and returns the name of this process's own.</summary>
    /// <returns>Null if the list lacks the process, but it has the secret and may register itself (<see cref="NodeFinder"/>).</returns>
    /// <param name="plan">Names the seeds.</param>
    /// <param name="peers">Asks them, and receives the list.</param>
    /// <param name="waiting">Receives the reason why there is no list.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The list has no node for this process, or several.</exception>
    public static async Task<string?> FindNodeAsync(
        SiloPlan plan, PeerClient peers, Action<string> waiting, TimeProvider time, CancellationToken cancellationToken)
    {
        if (plan.Join is { } join && HasRegistered(join)) return null;
        string seeds = string.Join(", ", plan.Configuration.Nodes.Select(static seed => seed.PeerUri.Authority));
        // A single entry may be this process's node or another one that it shall join. The option Node does not tell which.
        string way = plan.Configuration.Nodes.Count == 1
            ? $"If it is this process's own node, write an address or a name into {nameof(QuorleansOptions.Nodes)} by which this machine knows itself."
            : $"If it is one of them, set {nameof(QuorleansOptions.Node)} to its name.";
        while (true)
        {
            IReadOnlyList<string> problems = await peers.FindNodesAsync(cancellationToken).ConfigureAwait(false);
            if (!peers.HasSeeds && plan.Join is not null && !IsListed(plan, peers.Configuration)) return null;
            if (!peers.HasSeeds) return Choose(plan, plan.Wanted, peers, peers.Configuration, seeds);
            if (FindKept(plan) is { } kept) return Choose(plan, kept.Node, peers, kept.All, seeds);
            // The name of a new container appears in the DNS some seconds after the container has started.
            if (OwnNode.IsIn(plan.Configuration, plan.Wanted))
                return Choose(plan, plan.Wanted, peers, plan.Configuration, "");
            waiting($"It asks {seeds} for the list of nodes, because {nameof(QuorleansOptions.Nodes)} does not name this machine, and gets "
                + $"no answer ({string.Join("; ", problems)}). {way}");
            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool HasRegistered(JoinPlan join) => join.Folders.ListAddresses()
        .Any(saved => (join.Name ?? saved.Name) == saved.Name && join.Folders.ListKnown(saved.Name).Count > 1);

    private static bool IsListed(SiloPlan plan, ClusterConfiguration all) =>
        all.Nodes.Any(node => plan.Wanted is { } wanted ? node.Name == wanted : LocalMachine.Is(node));

    private static string Choose(SiloPlan plan, string? node, PeerClient peers, ClusterConfiguration all, string source)
    {
        string name = OwnNode.Choose(node, all, source);
        // A node that has a name instead of an address listens where its silo does.
        peers.Use(all with { Nodes = [.. all.Nodes.Select(known => known.Name == name && known.Host is not null ? known with { Address = plan.Listening } : known)] });
        return name;
    }

    // Processes on one machine may share the data directory. Then the addresses decide which node is this process's.
    private static (ClusterConfiguration All, string? Node)? FindKept(SiloPlan plan)
    {
        string data = plan.Configuration.DataFolder;
        string[] folders = plan.Wanted is { } wanted ? [Path.Combine(data, wanted)] : Directory.Exists(data) ? Directory.GetDirectories(data) : [];
        foreach (string folder in folders)
            if (ReadKept(folder, plan.Configuration) is { } all) return (all, folders.Length == 1 ? Path.GetFileName(folder) : null);
        return null;
    }

    private static ClusterConfiguration? ReadKept(string folder, ClusterConfiguration configuration)
    {
        if (ClusterFile.Read(folder) is not { } cluster) return null;
        NodesAnswer kept = NodesFile.Read(folder);
        // The file of a node whose configuration names all nodes contains only changes.
        if (cluster.Members.Append(new ClusterNode(Path.GetFileName(folder), Guid.Empty)).Any(node => !kept.Removed.Contains(node.Name) && kept.Nodes.All(known => known.Name != node.Name))) return null;
        return new NodeAddresses(
            [.. cluster.Members.Select(static node => node.Name)], [.. cluster.Nodes.Select(static node => node.Name)],
            [.. kept.Nodes.Select(static node => new NodeAddress(node.Name, node.Address, node.Silo, node.Gateway, node.Http, node.Peer))]).ApplyTo(configuration);
    }
}
