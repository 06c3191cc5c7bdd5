using System.Net;

namespace Quorleans.Hosting;

/// <summary>The settings of a process whose node is in no configured list. <see cref="NodeFinder"/> finds or registers that node.</summary>
internal sealed record JoinPlan
{
    /// <summary>The folders of the nodes that share this process's data directory.</summary>
    public required NodeFolders Folders { get; init; }

    /// <summary>Peer ports of the cluster to join. Without any, the process may create a store.</summary>
    public required IReadOnlyList<ConfiguredNode> Seeds { get; init; }

    /// <summary>Whether <see cref="QuorleansOptions.Address"/> shows that the process is none of the listed hosts.</summary>
    public bool IsOutsideList { get; init; }

    /// <summary>The node's name, if it is set.</summary>
    public string? Name { get; init; }

    /// <summary>The IP address or DNS name by which other machines reach this process.</summary>
    public required string Host { get; init; }

    /// <summary>The address to listen on; null for <see cref="Host"/>.</summary>
    public IPAddress? Listening { get; init; }

    /// <summary>See <see cref="QuorleansOptions.Port"/>.</summary>
    public required int Port { get; init; }

    /// <summary>Whether <see cref="Port"/> was set. A port that is in use is then an error.</summary>
    public bool SetsPort { get; init; }

    /// <summary>Whether other nodes may have the same port setting although this one has a name, as in a test cluster.</summary>
    public bool SharesPort { get; init; }

    /// <summary>The folders with data, in the order in which a start tries to claim them.</summary>
    public IEnumerable<string> ListCandidates()
    {
        if (Name is not null) return Folders.HasData(Name) ? [Name] : [];
        // Processes that differ in their ports keep their folders.
        string? usual = SetsPort ? Folders.ListAddresses().FirstOrDefault(saved => saved.Peer == Port)?.Name : null;
        return Folders.ListNodes().OrderBy(node => node != usual);
    }

    /// <summary>Whether a seed is this process's own address, so that the same settings serve all hosts.</summary>
    public static bool IsOwn(ConfiguredNode seed, int port, bool setsPort) =>
        seed.Peer == port && (setsPort || seed is { Host: not null, IsLocal: false }) && LocalMachine.Is(seed);

    /// <summary>Whether all seeds are other processes on this machine. They need the default ports, even if they do not run yet.</summary>
    public static bool AreNeighbours(IReadOnlyList<ConfiguredNode> seeds, NodeFolders folders, int port, bool setsPort) =>
        seeds.Count > 0 && !ClusterFile.Exists(folders.PathOf(NodeFolders.FirstName))
        && seeds.All(seed => LocalMachine.Is(seed) && !IsOwn(seed, port, setsPort));
}
