using System.Net;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Fills a <see cref="SiloPlan"/> from the <see cref="QuorleansOptions"/> of an application's silo or client.</summary>
internal static class ApplicationPlan
{
    /// <summary>Reads the options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="cluster">The application's service id.</param>
    /// <param name="endpoints">The silo's endpoints; null for a client.</param>
    /// <param name="environment">The base of relative paths; null for the current directory.</param>
    /// <param name="hasOwnTls">Whether the application has called Orleans' <c>UseTls</c>.</param>
    /// <param name="folders">The claims of this process in its data directory; null if it has none yet.</param>
    /// <exception cref="ClusterException">They are inconsistent.</exception>
    public static SiloPlan Make(
        QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, IHostEnvironment? environment, bool hasOwnTls = false,
        NodeFolders? folders = null)
    {
        string root = RootOf(environment);
        ClusterConfiguration configuration = Read(options, cluster, endpoints, root) with
        {
            IsSilo = endpoints is not null, HasApplicationTls = hasOwnTls,
        };
        if (!options.MayCreateStore) configuration = configuration with { MayCreateStore = false };
        if (options.LeaseReads) configuration = configuration with { LeaseReads = true };
        if (options.RaftTransport != RaftTransport.GrainCalls) configuration = configuration with { RaftTransport = options.RaftTransport };
        if (options.ReadSecret(root) is { } secret) configuration = configuration.WithSecret(secret, options.TlsMode);
        else if (options.TlsMode != TlsMode.Require)
            configuration = configuration with { TlsMode = options.TlsMode, Secret = null };

        SiloPlan plan = new SiloPlan(configuration, null)
        {
            Profile = HostProfile.Application(hasClusterFile: configuration.Source.Length > 0),
            Connection = options.Connection, SpareThreads = options.SpareThreads,
            MemoryBudgetBytes = options.MemoryBudgetBytes, Zone = options.Zone is "" ? null : options.Zone,
            StopWait = options.StopWait,
            Autopilot = options.Autopilot == new AutopilotOptions() ? configuration.Autopilot : options.Autopilot with { },
            Backup = endpoints is null ? null : options.Backup.Resolve(root),
            Archive = endpoints is null || !options.StoresData || options.Archive is not { Length: > 0 } archive
                ? null
                : new ArchiveOptions(archive)
                {
                    Retention = options.ArchiveRetention, Key = options.ArchiveKey ?? ArchiveOptions.DefaultKey,
                    Backpressure = options.ArchiveBackpressure,
                }.Resolve(root),
            ConfigureNode = options.ConfigureNode, MapReduce = options.MapReduce is { } jobs ? new MapReduceShare(jobs) : null,
        }.Validate(QuorleansOptions.Section);
        if (endpoints is null || !options.StoresData || options.Connection is not null) return plan;

        bool looksUp = endpoints.SiloListeningEndpoint is null;
        bool joins = !string.IsNullOrEmpty(options.Join);
        if (joins && !options.HasSecret)
        {
            throw Wrong($"{nameof(options.Join)} needs the cluster's {nameof(options.Secret)}, because a node receives all data. "
                + "Make one with `quorleans secret new`, and give it to all processes");
        }

        // A process that is told its address need not ask the DNS whether the list names it.
        bool knowsAddress = options is { Address.Length: > 0, Node: null, HasSecret: true, Nodes.Count: > 0 };
        string? own = !knowsAddress ? options.Node : configuration.Nodes.FirstOrDefault(node => node.Peer == options.Port
            && node.ToMember().Address.Equals(options.Address, StringComparison.OrdinalIgnoreCase))?.Name;
        if (joins || (knowsAddress ? own is null : options.Nodes.Count > 0 && !OwnNode.IsIn(configuration, own)))
        {
            return plan with
            {
                Discovery = joins || knowsAddress ? PeerDiscovery.Joining : PeerDiscovery.Seeded,
                Wanted = options.Node, Listening = ListeningOf(endpoints), LooksUpOwnName = looksUp,
                Join = !options.HasSecret ? null : MakeJoin(options, endpoints, configuration, configuration.Nodes, folders),
            };
        }

        PeerDiscovery discovery = options.NamesCluster ? PeerDiscovery.Listed : PeerDiscovery.Alone;
        plan = plan with { Node = OwnNode.Choose(own, configuration, ""), Discovery = discovery };
        if (options.ClusterFile is not null) return Place(options, plan, root);
        JoinPlan? join = options.Nodes.Count > 0 ? null : MakeJoin(options, endpoints, configuration, [], folders);
        return plan with { LooksUpOwnName = looksUp, Join = join };
    }

    /// <summary>Creates the claims of a process in its data directory, without touching the disk.</summary>
    public static NodeFolders MakeFolders(QuorleansOptions options, IHostEnvironment? environment) =>
        new(Path.GetFullPath(options.DataDirectory, RootOf(environment)));

    /// <summary>Reads the addresses of <see cref="QuorleansOptions.Join"/>.</summary>
    /// <exception cref="ClusterException">One of them is malformed.</exception>
    public static IReadOnlyList<ConfiguredNode> ReadJoin(QuorleansOptions options) => string.IsNullOrEmpty(options.Join) ? [] :
    [
        .. options.Join.Split(',', StringSplitOptions.TrimEntries).Select((text, i) =>
        {
            (string host, int port) = ParseHost(text, nameof(options.Join), options.Port);
            bool isAddress = IPAddress.TryParse(host, out IPAddress? address);
            return MakeNode(FormattableString.Invariant($"n{i + 1}"), address ?? IPAddress.Any, isAddress ? null : host, port, "");
        }).DistinctBy(static seed => seed.PeerUri),
    ];

    private static string RootOf(IHostEnvironment? environment) =>
        environment?.ContentRootPath is { Length: > 0 } given ? Path.GetFullPath(given) : Environment.CurrentDirectory;

    private static JoinPlan MakeJoin(
        QuorleansOptions options, EndpointOptions endpoints, ClusterConfiguration configuration, IReadOnlyList<ConfiguredNode> seeds,
        NodeFolders? folders)
    {
        string host = options.Address is { Length: > 0 } given ? given : (endpoints.AdvertisedIPAddress ?? IPAddress.Loopback).ToString();
        if (!HostAddress.TryParse(host, out IPAddress? address, out string? problem))
            throw Wrong($"{nameof(options.Address)} is '{host}', but {problem}");
        return new JoinPlan
        {
            Folders = folders ?? new NodeFolders(configuration.DataFolder), Seeds = seeds,
            IsOutsideList = options is { Address.Length: > 0, Node: null, Nodes.Count: > 0 },
            Name = options.Node, Host = address?.ToString() ?? host, Port = options.Port, SetsPort = options.Sets.Port,
            SharesPort = options.SharesPort,
            Listening = address is null || endpoints.SiloListeningEndpoint is not null ? ListeningOf(endpoints) : null,
        };
    }

    private static ClusterConfiguration Read(QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, string root) =>
        options switch
        {
            { Join.Length: > 0 } and not { Connection: null, ClusterFile: null, Nodes.Count: 0 } => throw Wrong(
                "Join names the cluster, and so does Nodes, ClusterFile or Connection; set one of them"),
            { Connection: not null, ClusterFile: null, Nodes.Count: 0 } => new() { Cluster = "", Nodes = [], Members = [], Replicas = [] },
            { Connection: not null } => throw Wrong(
                "Connection names a cluster that stores the data, but Nodes or ClusterFile says that these silos do; set one of them"),
            { ClusterFile: null } => List(options, cluster, endpoints, Path.GetFullPath(options.DataDirectory, root)),
            { ClusterFile: { } file, Nodes.Count: 0 } => ClusterConfigurationFile.Read(Path.GetFullPath(file, root)),
            _ => throw Wrong("ClusterFile and Nodes both name the cluster's nodes; set one of them"),
        };

    // Earlier programs ignored both options beside a file. Their data must be found again.
    private static SiloPlan Place(QuorleansOptions options, SiloPlan plan, string root)
    {
        ClusterConfiguration configuration = plan.Configuration;
        ConfiguredNode node = configuration.Find(plan.Node!);
        List<string> ignored = [];
        string folder = Path.GetFullPath(options.DataDirectory, root), data = Path.Combine(folder, node.Name);
        if (options.Sets.Directory && data != node.Data)
        {
            if (node.NamesData) ignored.Add($"{nameof(options.DataDirectory)} has no effect, because '{configuration.Source}' says that the data of {node.Name} is in '{node.Data}'.");
            else if (ClusterFile.HasNode(node.Data))
            {
                ignored.Add($"{nameof(options.DataDirectory)} has no effect, because {node.Name} has data in '{node.Data}'. "
                    + (ClusterFile.HasNode(data) ? $"There is other data in '{data}', which is not used." : $"To move it, stop the process and move that folder to '{data}'."));
            }
            else configuration = configuration with { Nodes = [.. configuration.Nodes.Select(known => known == node ? known with { Data = data } : known)] };
        }

        if (options.Sets.Port && options.Port != node.Peer)
            ignored.Add(FormattableString.Invariant($"{nameof(options.Port)} has no effect, because '{configuration.Source}' gives {node.Name} the peer port {node.Peer}."));
        return plan with { Configuration = configuration, Ignored = ignored, DataDirectory = folder };
    }

    private static IPAddress ListeningOf(EndpointOptions? endpoints) => endpoints?.SiloListeningEndpoint?.Address ?? endpoints?.AdvertisedIPAddress ?? IPAddress.Any;

    private static ClusterConfiguration List(QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, string data)
    {
        if (options.Port is < 1 or > IPEndPoint.MaxPort) throw Wrong($"{nameof(options.Port)} is {options.Port}; it must be 1 to {IPEndPoint.MaxPort}");
        if (!options.NamesCluster && (endpoints is null || !options.StoresData))
        {
            throw Wrong($"this process stores no data, and the nodes that do are not named; set {nameof(options.Join)} or "
                + nameof(options.Nodes));
        }

        ConfiguredNode[] nodes = !string.IsNullOrEmpty(options.Join) ? [.. ReadJoin(options)]
            : options.Nodes.Count == 0 ? [MakeNode(options.Node ?? NodeFolders.FirstName, IPAddress.Loopback, null, 0, data)]
            : [.. options.Nodes.Select((host, i) => Parse(host, FormattableString.Invariant($"n{i + 1}")))];
        string[] first = [.. nodes.Take(3).Select(static node => node.Name)];
        return new ClusterConfiguration
        {
            // The name lets nodes refuse requests of other clusters. It is sent in a header, which allows ASCII only.
            Cluster = Uri.EscapeDataString(cluster.ServiceId), Nodes = nodes, Members = first.Length < 3 ? first[..1] : first, Replicas = first, DataFolder = data,
        };

        ConfiguredNode Parse(string text, string name)
        {
            (string host, int port) = ParseHost(text, nameof(options.Nodes), options.Port);
            // A node that has a name instead of an address listens where its silo does. So does a node behind NAT, whose address is not one of its machine.
            return IPAddress.TryParse(host, out IPAddress? address)
                && (endpoints?.SiloListeningEndpoint is null || IPAddress.IsLoopback(address))
                ? MakeNode(name, address, null, port, data)
                : MakeNode(name, ListeningOf(endpoints), host, port, data);
        }
    }

    private static (string Host, int Port) ParseHost(string text, string option, int port)
    {
        if (!Uri.TryCreate($"http://{text}", UriKind.Absolute, out Uri? uri) || uri.PathAndQuery != "/" || uri.UserInfo.Length > 0
            || uri.Host.Length == 0)
        {
            throw Wrong($"{option} has '{text}'; it must be a host, such as shop-1 or 10.0.0.1, or a host and a port, such as "
                + $"shop-1:{port}");
        }

        bool hasPort = text.EndsWith(FormattableString.Invariant($":{uri.Port}"), StringComparison.Ordinal);
        return (uri.Host.Trim('[', ']'), hasPort ? uri.Port : port);
    }

    // The ports of silos and gateways belong to the application; the membership table has them.
    private static ConfiguredNode MakeNode(string name, IPAddress address, string? host, int port, string data) =>
        new()
        {
            Name = name, Address = address, Host = host, Silo = 0, Gateway = 0, Http = 0, Peer = port, Data = Path.Combine(data, name),
        };

    private static ClusterException Wrong(string what) => SiloPlan.Wrong(QuorleansOptions.Section, what);
}
