using System.Net;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// The immutable description of a silo and its node, or of an application's client. Each source of settings fills it and calls
/// <see cref="Validate"/>: <see cref="ApplicationPlan"/>, <see cref="NodeProcess"/>, <see cref="EmbeddedCluster"/> and
/// <see cref="QuorleansSiloExtensions.AddQuorleans"/>. <see cref="NodeHost"/> and the services read nothing else.
/// </summary>
/// <param name="Configuration">The cluster's nodes.</param>
/// <param name="Node">
/// The node that this silo hosts; null when it hosts none, or must ask other nodes. With <see cref="Join"/> it is only the
/// first choice, and <see cref="NodeHost.Self"/> has the result.
/// </param>
internal sealed record SiloPlan(ClusterConfiguration Configuration, string? Node)
{
    /// <summary>The behaviour that follows from the kind of host. Default: that of the server.</summary>
    public HostProfile Profile { get; init; } = HostProfile.Server;

    /// <summary>The source of the node's name and peers; null without a node. Default: the list, if <see cref="Node"/> is set.</summary>
    public PeerDiscovery? Discovery { get => field ?? (Node is null ? null : PeerDiscovery.Listed); init; }

    /// <summary>The settings of a node that may register itself; null if the node must be in a list.</summary>
    public JoinPlan? Join { get; init; }

    /// <summary>The name of that node, if it is set.</summary>
    public string? Wanted { get; init; }

    /// <summary>The address on which a node listens if the list contains a name instead.</summary>
    public IPAddress Listening { get; init; } = IPAddress.Any;

    /// <summary>Whether <see cref="Listening"/> is a guess. The node then also listens at <see cref="OwnAddress.LookUpAsync"/>.</summary>
    public bool LooksUpOwnName { get; init; }

    /// <summary>The full path of the application's data directory, if a cluster file may give the node another folder; else null.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Options that have no effect beside the others, each in a sentence.</summary>
    public IReadOnlyList<string> Ignored { get; init; } = [];

    /// <summary>See <see cref="QuorleansOptions.SpareThreads"/>.</summary>
    public int SpareThreads { get; init; }

    /// <summary>The memory budget in bytes, if the process overrides that of the configuration.</summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>The separate cluster that stores the data; null if the nodes of <see cref="Configuration"/> do.</summary>
    public ClerkConnectionOptions? Connection { get; init; }

    /// <summary>Whether a new cluster may have ports without TLS that other machines reach. Default: it may.</summary>
    public bool AllowsInsecure { get; init; } = true;

    /// <summary>The resources for tasks of MapReduce jobs; null if the node runs none.</summary>
    public MapReduceShare? MapReduce { get; init; }

    /// <summary>The scheduled backups, with a full path; null if the node takes none.</summary>
    public BackupOptions? Backup { get; init; }

    /// <summary>The archive, with a full path if it is a folder; null if the node writes none.</summary>
    public ArchiveOptions? Archive { get; init; }

    /// <summary>The options of the autopilot. Default: those of the configuration.</summary>
    public AutopilotOptions Autopilot { get; init; } = Configuration.Autopilot;

    /// <summary>See <see cref="QuorleansOptions.StopWait"/>.</summary>
    public TimeSpan StopWait { get; init; }

    /// <summary>The node's failure domain, if the process overrides that of the configuration.</summary>
    public string? Zone { get; init; }

    /// <summary>Changes the node's options, such as Raft's timers.</summary>
    public Func<NodeServiceOptions, NodeServiceOptions>? ConfigureNode { get; init; }

    /// <summary>The highest cluster version that a node's options allow.</summary>
    public int HighestVersionOf(ConfiguredNode node)
    {
        NodeServiceOptions options = new() { Node = node.Name, DataDirectory = node.Data };
        int highest = (ConfigureNode?.Invoke(options) ?? options).HighestVersion;
        return Math.Clamp(highest, KeyValue.ClusterFormats.First, KeyValue.ClusterFormats.Newest);
    }

    /// <summary>Sets up the logging of the peer port's server, and of a <see cref="StandaloneSilo"/>. Default: no logging.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>Whether the silo hosts a node.</summary>
    public bool HostsNode => Discovery is not null;

    /// <summary>Whether the nodes of <see cref="Configuration"/> keep the membership table.</summary>
    public bool HasTable => Profile.OwnsNode && Connection is null;

    /// <summary>The exception for wrong settings.</summary>
    /// <param name="origin">The source of the settings, such as <c>EmbeddedClusterOptions</c>.</param>
    /// <param name="problem">The problem, without a full stop.</param>
    public static ClusterException Wrong(string origin, string problem) =>
        new(ClusterError.Configuration, $"The options of Quorleans ({origin}) are wrong: {problem}.");

    /// <summary>Checks the rules that hold for every source of settings. A source itself refuses only what it cannot translate.</summary>
    /// <param name="origin">The source of the settings, for the message.</param>
    /// <returns>This plan.</returns>
    /// <exception cref="ClusterException">A setting is wrong, or the configuration has no such node.</exception>
    public SiloPlan Validate(string origin)
    {
        if (FindProblems().FirstOrDefault() is { } problem) throw Wrong(origin, problem);
        if (Node is not null) Configuration.Find(Node);
        return this;
    }

    /// <summary>
    /// The warning about ports that admit peers without a certificate, although others ask for one; null if there are none.
    /// </summary>
    public string? DescribeOpenPorts() => Configuration switch
    {
        { IsSilo: true, TlsMode: not TlsMode.Require } =>
            $"TlsMode is {Configuration.TlsMode}, so this process accepts connections without TLS. Go on to Require.",
        { HasApplicationTls: true, Secret: null } when Discovery is PeerDiscovery.Listed or PeerDiscovery.Seeded =>
            "The application uses Orleans' TLS, so keys and values travel only in grain calls. But the store's peer port has no TLS: "
            + "anyone who reaches it can read and change the list of silos and nodes. "
            + $"Set {QuorleansOptions.Section}:Secret to secure it.",
        _ => null,
    };

    /// <summary>The problem of a cluster without TLS, with its remedy; null if only this machine reaches the nodes.</summary>
    /// <param name="cluster">All nodes.</param>
    public string? DescribeInsecurity(ClusterConfiguration cluster) =>
        cluster.Nodes.FirstOrDefault(static node => !node.IsLocal) is not { } open ? null
        : $"The ports of node '{open.Name}' at {open.Host ?? open.Address.ToString()} have no TLS, so anyone in its network can read and "
            + $"change the data. {Profile.TlsRemedy}";

    private IEnumerable<string> FindProblems()
    {
        ClusterConfiguration cluster = Configuration;
        if (Autopilot.FindProblem() is { } autopilot) yield return autopilot;
        if (StopWait < TimeSpan.Zero || StopWait >= TimeSpan.FromDays(1))
            yield return $"StopWait is {StopWait}; it must be zero or more, and less than a day, such as 00:05:00";
        if (!Enum.IsDefined(cluster.RaftTransport)) yield return "RaftTransport must be GrainCalls or Direct";
        if (!Enum.IsDefined(cluster.TlsMode)) yield return "TlsMode must be Require, Prefer or Allow";
        if (cluster is { TlsMode: not TlsMode.Require, Secret: null, Tls: null }) yield return "TlsMode is set without Secret";
        if (!Profile.SupportsUsers && (cluster.Tls is not null || cluster.HasUsers))
        {
            yield return $"'{cluster.Source}' has \"tls\" or \"users\", which the silos and clients of an application do not support; "
                + "set Secret instead";
        }

        if (Backup?.FindProblem() is { } backup) yield return backup;
        if (Backup is not null && Connection is not null)
            yield return "Backup is set, but another cluster stores the data; schedule the backups on the nodes of that cluster";

        if (Archive?.FindProblem() is { } archive) yield return archive;
        if (Archive is not null && Connection is not null)
            yield return "Archive is set, but another cluster stores the data; set it on the nodes of that cluster";

        HashSet<Uri> peerPorts = [];
        foreach (ConfiguredNode node in cluster.Nodes)
        {
            foreach (int port in (int[])[node.Silo, node.Gateway, node.Http, node.Peer])
            {
                if (port is < 0 or > IPEndPoint.MaxPort)
                    yield return FormattableString.Invariant($"node {node.Name} has the port {port}; it must be 1 to {IPEndPoint.MaxPort}");
            }

            if (node.Peer > 0 && !peerPorts.Add(node.PeerUri)) yield return $"Nodes names {node.PeerUri.Authority} twice";
        }
    }
}
