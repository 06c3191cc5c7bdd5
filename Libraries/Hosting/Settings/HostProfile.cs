using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// All differences between the kinds of host: what the host owns, how its node treats peers, and what follows from a failure. A host
/// chooses its profile with one of the static members. All other code reads the properties, whose defaults are those of the server.
/// </summary>
internal sealed record HostProfile
{
    private HostProfile()
    {
    }

    /// <summary>A process that runs one node and no application.</summary>
    public static HostProfile Server => new();

    /// <summary>A silo whose program opens the node, and chooses its transport and clustering.</summary>
    public static HostProfile CallerOpened => new() { OwnsNode = false, ReadsPeerClocks = false };

    /// <summary>Whether the host opens and closes the node, and uses its membership table. Otherwise the silo's services have it.</summary>
    public bool OwnsNode { get; private init; } = true;

    /// <summary>Whether the start creates the folder of the nodes, and hides it from Git.</summary>
    public bool CreatesDataFolder { get; private init; }

    /// <summary>The node's part of the process's memory.</summary>
    public MemoryBudget Memory { get; private init; } = new(NodeServiceOptions.ProcessHeapBytes, HasApplication: false);

    /// <summary>The description that the host keeps for all its nodes; null: the node finds it on its disk or on other nodes.</summary>
    public ClusterDescription? Store { get; private init; }

    /// <summary>Whether the node looks for its peers. A host that keeps the description has a fixed list of nodes.</summary>
    public bool DiscoversPeers => Store is null;

    /// <summary>Whether the node registers processes that ask to join.</summary>
    public bool RegistersNodes { get; private init; }

    /// <summary>Whether Raft's messages and moves of shards use the peer port while a silo takes no grain calls.</summary>
    public bool FallsBackToPeerPort { get; private init; }

    /// <summary>Whether an application's work can congest the thread pool, so that timeouts follow its queue (decision 0083).</summary>
    public bool SharesThreadPool { get; private init; }

    /// <summary>Whether the silo compares its clock with those of the nodes.</summary>
    public bool ReadsPeerClocks { get; private init; } = true;

    /// <summary>Whether the configuration may have certificate files and users.</summary>
    public bool SupportsUsers { get; private init; } = true;

    /// <summary>The sentence that tells an operator how to give the ports TLS.</summary>
    public string TlsRemedy { get; private init; } =
        "Add \"secretFile\" (`quorleans secret new` makes one) or \"tls\" to the configuration.";

    /// <summary>Whether the start waits for a majority of the membership table. Otherwise the host has already waited for it.</summary>
    public bool AwaitsMajority { get; private init; } = true;

    /// <summary>Whether the start fails if the cluster's only node cannot use its log. Otherwise the host's pages show that.</summary>
    public bool FailsWithOnlyLog { get; private init; }

    /// <summary>Whether the host is ready only while this node works. Otherwise the host's other nodes serve in its place.</summary>
    public bool NeedsNodeToServe { get; private init; } = true;

    /// <summary>Whether the autopilot repairs a new cluster, unless the settings say otherwise.</summary>
    public bool PrefersAutopilot { get; private init; } = true;

    /// <summary>An application's silo or client.</summary>
    /// <param name="hasClusterFile">Whether a cluster's file names the nodes and their folders.</param>
    public static HostProfile Application(bool hasClusterFile) => new()
    {
        CreatesDataFolder = !hasClusterFile,
        Memory = new(NodeServiceOptions.ProcessHeapBytes, HasApplication: true),
        RegistersNodes = true,
        FallsBackToPeerPort = true,
        SharesThreadPool = true,
        // The check of users would also refuse the calls of the application's own grains.
        SupportsUsers = false,
        TlsRemedy = $"Give all processes the same {QuorleansOptions.Section}:Secret (`quorleans secret new` makes one).",
        FailsWithOnlyLog = true,
    };

    /// <summary>One of the silos of a process that runs a whole cluster.</summary>
    /// <param name="store">The cluster's description.</param>
    /// <param name="nodes">The number of nodes.</param>
    public static HostProfile Embedded(ClusterDescription store, int nodes) => new()
    {
        Memory = new(NodeServiceOptions.ProcessHeapBytes, HasApplication: false, nodes, Copies: store.Nodes.Count),
        Store = store,
        ReadsPeerClocks = false,
        AwaitsMajority = false,
        NeedsNodeToServe = false,
        PrefersAutopilot = false,
    };
}
