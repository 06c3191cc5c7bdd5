using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>The settings that decide whether a node may create a store.</summary>
/// <param name="Discovery">The source of the node's name.</param>
/// <param name="Self">The node.</param>
/// <param name="Founders">The initial nodes of a new store. The first one creates it.</param>
/// <param name="Nodes">The number of nodes that the process knows at its start.</param>
internal sealed record StoreSettings(PeerDiscovery Discovery, string Self, IReadOnlyList<string> Founders, int Nodes)
{
    /// <summary>See <see cref="QuorleansOptions.MayCreateStore"/>.</summary>
    public bool MayCreateStore { get; init; } = true;

    /// <summary>Whether the node uses TLS. Only then does it trust a <see cref="Beacon"/>.</summary>
    public bool HasTls { get; init; }

    /// <summary>The reason why a new store would be insecure, if that forbids its creation; otherwise null.</summary>
    public string? Insecurity { get; init; }
}

/// <summary>The result of one round of questions to all known nodes.</summary>
/// <param name="Reports">The reports of the own disk and of the nodes that responded.</param>
/// <param name="Silent">The address and the error of each other node, by its name.</param>
internal sealed record StoreSurvey(IReadOnlyList<BootstrapReport> Reports, IReadOnlyDictionary<string, string> Silent)
{
    /// <summary>The beacons that the node has received since its start.</summary>
    public IReadOnlyList<Beacon> Beacons { get; init; } = [];

    /// <summary>The time for which the node has listened.</summary>
    public TimeSpan Listened { get; init; }
}

/// <summary>A node's next action to get its store. <see cref="Of"/> is pure; <see cref="Bootstrapper"/> carries its result out.</summary>
/// <remarks>
/// Two stores cannot be merged, so silence is no permission: every founder must report that it has no store. A single founder has nobody
/// to ask. It creates a store nevertheless, because a first start must need no command; <see cref="WouldCreate"/> finds such settings.
/// </remarks>
internal abstract record StoreDecision
{
    /// <summary>The time for which a single founder with TLS listens for a <see cref="Beacon"/> before it creates a store.</summary>
    public static readonly TimeSpan BeaconWait = TimeSpan.FromSeconds(5);

    private const string Option = nameof(QuorleansOptions.MayCreateStore), JoinOption = nameof(QuorleansOptions.Join);

    /// <summary>Decides. The first case that applies wins.</summary>
    public static StoreDecision Of(StoreSettings settings, StoreSurvey survey)
    {
        if (survey.Reports.FirstOrDefault(report => report.Node == settings.Self)?.Description is { } own) return new Open(own);
        if (settings.Nodes == 1 && survey.Beacons.FirstOrDefault(call => call.To.Length > 0 && call.To != settings.Self) is { } other)
        {
            return new Refuse(ClusterError.OtherCluster, $"This process has no data and would become node '{settings.Self}' of a new "
                + $"store, but a running cluster knows its address as node '{other.To}'. To return to that cluster, set "
                + $"{QuorleansOptions.Section}:{JoinOption} to {other.From.Host}:{other.From.Peer}.");
        }

        ClusterDescription[] stores =
        [
            .. survey.Reports.Select(static report => report.Description).OfType<ClusterDescription>()
                .Concat(survey.Beacons.Where(call => call.To == settings.Self).Select(static call => call.Cluster))
                .DistinctBy(static store => store.ClusterId),
        ];
        if (stores is [var only]) return new Join(only);
        if (stores.Length > 1)
        {
            return new Refuse(ClusterError.OtherCluster, "The configured nodes are in different clusters: "
                + $"{string.Join(", ", stores.Select(static store => store.ClusterId))}. Correct the configuration, or empty the data "
                + "directories that do not belong to it.");
        }

        string[] missing = [.. settings.Founders.Where(founder => survey.Reports.All(report => report.Node != founder))];
        // With existing logs, a new description could name a disk that was replaced meanwhile. That member would have lost its votes.
        if (missing.Length == 0 && survey.Reports.FirstOrDefault(static report => report.Data is not null) is { Data: { } data } used)
            return RefuseData(used.Node, data);
        if (!MayFound(settings)) return AwaitCluster(settings, survey);
        if (missing.Length > 0)
        {
            return new Wait($"for {Describe(missing, survey)}, to create the cluster or to find an existing one; the first start needs "
                + string.Join(", ", settings.Founders));
        }

        if (settings.Founders[0] != settings.Self) return new Wait($"for {settings.Founders[0]} to create the cluster");
        if (settings.Insecurity is { } insecurity) return new Refuse(ClusterError.Configuration, insecurity);
        return settings is { Founders.Count: 1, HasTls: true } && survey.Listened < BeaconWait
            ? new Wait("for a call from an existing cluster, before it creates a store")
            : new Create();
    }

    /// <summary>Whether a process with these settings creates a store if the founders have empty disks and all others are silent.</summary>
    public static bool WouldCreate(StoreSettings settings)
    {
        // Such a process knows other nodes only from its data directory.
        if (settings.Discovery == PeerDiscovery.Alone) settings = settings with { Founders = [settings.Self], Nodes = 1 };
        BootstrapReport[] empty = [.. settings.Founders.Select(static founder => new BootstrapReport(founder, null, null, null, null))];
        return Of(settings, new StoreSurvey(empty, new Dictionary<string, string>()) { Listened = BeaconWait }) is Create;
    }

    /// <summary>Whether the responses to a request for a new store allow the first founder to write its description.</summary>
    public static bool IsAgreed(StoreSettings settings, Guid clusterId, IReadOnlyList<BootstrapReport> responses) => settings.Founders.All(
        founder => responses.Any(one =>
            one.Node == founder && one.ClusterId == clusterId && one is { Description: null, NodeId: not null }));

    // A process that has learned of further nodes from a seed or from its data directory knows that a store exists.
    private static bool MayFound(StoreSettings settings) => settings is { MayCreateStore: true, Founders.Count: > 0 }
        and ({ Discovery: PeerDiscovery.Listed } or { Discovery: PeerDiscovery.Alone or PeerDiscovery.Seeded, Nodes: 1 }
            or { Discovery: PeerDiscovery.Seeded, Founders.Count: > 1 });

    private static StoreDecision AwaitCluster(StoreSettings settings, StoreSurvey survey)
    {
        string forbids = $"{Option} is false, so it creates no store; if there is none yet, start it once without that setting";
        return settings switch
        {
            { Nodes: 1, Discovery: PeerDiscovery.Joining } => new Wait($"for a call from its cluster, because {JoinOption} names only "
                + $"this process. To create a new store, start it once without {JoinOption}"),
            { Nodes: 1, HasTls: true } => new Wait($"for a call from its cluster. {forbids}"),
            { Nodes: 1 } => new Refuse(ClusterError.DataDirectory, $"Node '{settings.Self}' has no data, and its settings name no other "
                + $"node. Check that its data directory is the right one, and is mounted. {forbids}."),
            _ => new Wait("for a node that has the store"
                + (survey.Silent.Count > 0 ? $"; these do not respond: {Describe(survey.Silent.Keys, survey)}" : "")
                + (settings.MayCreateStore ? "" : $". {forbids}")),
        };
    }

    private static Refuse RefuseData(string node, string data) => new(ClusterError.DataDirectory, data.AsSpan().ContainsAny('/', '\\')
        ? FormerFolder.Refuse(node, data, hasCluster: false).Message
        : $"Node '{node}' has data ('{data}'), but no node has the cluster's description, cluster.json. Restore that file on any node "
            + "from a copy. Without it, it is unknown which disks belong to the cluster.");

    private static string Describe(IEnumerable<string> nodes, StoreSurvey survey) =>
        string.Join(", ", nodes.Select(node => survey.Silent.TryGetValue(node, out string? why) ? $"{node} at {why}" : node));

    /// <summary>The node's disk has the store.</summary>
    internal sealed record Open(ClusterDescription Store) : StoreDecision;

    /// <summary>Another node has the store. The description names other disks, so this node has no vote yet.</summary>
    internal sealed record Join(ClusterDescription Store) : StoreDecision;

    /// <summary>This node creates the store with the other founders.</summary>
    internal sealed record Create : StoreDecision;

    /// <summary>The node asks again.</summary>
    /// <param name="Reason">Continues the words "it waits".</param>
    internal sealed record Wait(string Reason) : StoreDecision;

    /// <summary>The start fails.</summary>
    internal sealed record Refuse(ClusterError Error, string Reason) : StoreDecision;
}
