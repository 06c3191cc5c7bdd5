using System.Net;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>The validated options of an application's silo.</summary>
/// <param name="Configuration">The cluster's nodes.</param>
/// <param name="Node">The node that this silo hosts; null when it hosts none, or if <see cref="HasSeeds"/>.</param>
internal sealed record SiloPlan(ClusterConfiguration Configuration, string? Node)
{
    /// <summary>Whether the silo hosts a node that the configuration does not name. <see cref="SeedList"/> finds it in the list of the nodes that are named.</summary>
    public bool HasSeeds { get; private init; }

    /// <summary>The name of that node, if it is set.</summary>
    public string? Wanted { get; private init; }

    /// <summary>The address on which a node listens if the list contains a name instead.</summary>
    public IPAddress Listening { get; private init; } = IPAddress.Any;

    /// <summary>Whether the application has not configured where its silo listens, so that <see cref="Listening"/> is a guess. The node then also listens on the address from <see cref="OwnAddress.LookUpAsync"/>.</summary>
    public bool LooksUpOwnName { get; private init; }

    /// <summary>The full path of the application's <see cref="QuorleansOptions.DataDirectory"/>, if a <see cref="QuorleansOptions.ClusterFile"/> may give the node another folder; otherwise null.</summary>
    public string? DataDirectory { get; private init; }

    /// <summary>Options that have no effect beside the others, each in a sentence.</summary>
    public IReadOnlyList<string> Ignored { get; private init; } = [];

    /// <summary>Whether the silo hosts a node.</summary>
    public bool HostsNode => Node is not null || HasSeeds;

    /// <summary>Whether other processes may have to reach the node before the silos run. The only node of an application without a list of nodes opens no peer port.</summary>
    public bool HasPeers => Node is null || Configuration.Find(Node).Peer > 0;

    /// <summary>The plan of a silo that runs the store and no application.</summary>
    public static SiloPlan Of(NodeHost host) => new(host.Configuration, host.Node.Name);

    /// <summary>Reads the options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="cluster">The application's service id.</param>
    /// <param name="endpoints">The silo's endpoints; null for a client.</param>
    /// <param name="environment">The base of relative paths; null for the current directory.</param>
    /// <param name="hasOwnTls">Whether the application has called Orleans' <c>UseTls</c>.</param>
    /// <exception cref="ClusterException">They are inconsistent.</exception>
    public static SiloPlan Make(
        QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, IHostEnvironment? environment, bool hasOwnTls = false)
    {
        if (options.Host is { } host) return Of(host);
        SiloPlan plan = Place(options, cluster, endpoints, environment);
        ClusterConfiguration secured = plan.Configuration with { IsSilo = endpoints is not null, HasApplicationTls = hasOwnTls };
        if (!Enum.IsDefined(options.TlsMode)) throw Wrong($"{nameof(options.TlsMode)} must be Require, Prefer or Allow");
        if (options.Secret is { } secret)
            secured = secured.WithSecret(ClusterSecret.Parse(secret, $"The option {QuorleansOptions.Section}:Secret"), options.TlsMode);
        else if (options.TlsMode != TlsMode.Require)
            throw Wrong($"{nameof(options.TlsMode)} is set without {nameof(options.Secret)}");
        return plan with { Configuration = secured };
    }

    /// <summary>The warning about ports that admit peers without a certificate, although others ask for one; null if there are none.</summary>
    public string? DescribeOpenPorts() => Configuration switch
    {
        { IsSilo: true, TlsMode: not TlsMode.Require } =>
            $"TlsMode is {Configuration.TlsMode}, so this process accepts connections without TLS. Go on to Require.",
        { HasApplicationTls: true, Secret: null } when HostsNode && HasPeers =>
            "The application uses Orleans' TLS, so keys and values travel only in grain calls. But the store's peer port has no TLS: anyone "
            + $"who reaches it can read and change the list of silos and nodes. Set {QuorleansOptions.Section}:Secret to secure it.",
        _ => null,
    };

    private static SiloPlan Place(QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, IHostEnvironment? environment)
    {
        if (options.Connection is not null)
        {
            if (options.ClusterFile is not null || options.Nodes.Count > 0)
                throw Wrong($"{nameof(options.Connection)} names a cluster that stores the data, but {nameof(options.Nodes)} or {nameof(options.ClusterFile)} says that these silos do; set one of them");
            return new SiloPlan(new ClusterConfiguration { Cluster = "", Nodes = [], Members = [], Replicas = [] }, null);
        }

        string root = environment?.ContentRootPath is { Length: > 0 } given ? Path.GetFullPath(given) : Environment.CurrentDirectory;
        if (options.ClusterFile is not null && options.Nodes.Count > 0) throw Wrong($"{nameof(options.ClusterFile)} and {nameof(options.Nodes)} both name the cluster's nodes; set one of them");
        ClusterConfiguration configuration = options.ClusterFile is { } file
            ? ClusterConfigurationFile.Read(Path.GetFullPath(file, root))
            : List(options, cluster, endpoints, Path.GetFullPath(options.DataDirectory, root));
        // The check of users would also refuse the calls of the application's own grains.
        if (configuration.Tls is not null || configuration.HasUsers)
        {
            throw Wrong($"'{configuration.Source}' has \"tls\" or \"users\", which the silos and clients of an application do not support; "
                + $"set {nameof(options.Secret)} instead");
        }

        if (endpoints is null || !options.StoresData) return new SiloPlan(configuration, null);
        bool looksUp = endpoints.SiloListeningEndpoint is null;
        if (options.Nodes.Count > 0 && !HasOwnNode(configuration, options.Node))
            return new SiloPlan(configuration, null) { HasSeeds = true, Wanted = options.Node, Listening = ListeningOf(endpoints), LooksUpOwnName = looksUp };
        string node = Choose(options.Node, configuration, "");
        return options.ClusterFile is null ? new SiloPlan(configuration, node) { LooksUpOwnName = looksUp } : Place(options, configuration, configuration.Find(node), root);
    }

    // Earlier programs ignored both options beside a file. Their data must be found again.
    private static SiloPlan Place(QuorleansOptions options, ClusterConfiguration configuration, ConfiguredNode node, string root)
    {
        List<string> ignored = [];
        string data = Path.Combine(Path.GetFullPath(options.DataDirectory, root), node.Name);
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
        return new SiloPlan(configuration, node.Name) { Ignored = ignored, DataDirectory = Path.GetFullPath(options.DataDirectory, root) };
    }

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
        ConfiguredNode[] here = node is not null ? [] : configuration.Nodes.Count == 1 && source.Length == 0 ? [configuration.Nodes[0]] : [.. configuration.Nodes.Where(LocalMachine.Is)];
        return here.Length switch
        {
            1 => here[0].Name,
            0 when source.Length > 0 => throw Wrong($"the cluster of {source} has no node {(node is null ? "at an address of this machine" : $"'{node}'")} ({names}). "
                + $"Add this machine with the console's command node add, or at the end of {nameof(QuorleansOptions.Nodes)} in all processes. If it is one of these nodes, set {nameof(QuorleansOptions.Node)} to its name. "
                + $"For a silo without a node set {nameof(QuorleansOptions.StoresData)} to false"),
            0 => throw Wrong($"none of the nodes is at an address of this machine ({names}). Set {nameof(QuorleansOptions.Node)} to the node that this process is, or {nameof(QuorleansOptions.StoresData)} to false for a silo without a node"),
            _ => throw Wrong($"several of the nodes are on this machine ({names}). Set {nameof(QuorleansOptions.Node)} to the node that this process is"),
        };
    }

    /// <summary>Whether a list names this process's node, and not only others.</summary>
    public static bool HasOwnNode(ClusterConfiguration configuration, string? node)
    {
        if (configuration.Nodes is not [{ } only]) return configuration.Nodes.Any(known => node is null ? LocalMachine.Is(known) : known.Name == node);
        if (node is not null && node != only.Name) return false;
        // A node that has started alone stays alone, even if its name cannot be looked up now.
        return LocalMachine.Is(only) || (ClusterFile.Read(only.Data) is not null && NodesFile.Read(only.Data).Nodes.All(known => known.Name != only.Name));
    }

    private static IPAddress ListeningOf(EndpointOptions? endpoints) => endpoints?.SiloListeningEndpoint?.Address ?? endpoints?.AdvertisedIPAddress ?? IPAddress.Any;

    private static ClusterConfiguration List(QuorleansOptions options, ClusterOptions cluster, EndpointOptions? endpoints, string data)
    {
        if (options.Port is < 1 or > IPEndPoint.MaxPort) throw Wrong($"{nameof(options.Port)} is {options.Port}; it must be 1 to {IPEndPoint.MaxPort}");
        if (options.Nodes.Count == 0 && (endpoints is null || !options.StoresData)) throw Wrong($"this process stores no data, and the nodes that do are not named; set {nameof(options.Nodes)}");
        ConfiguredNode[] nodes = options.Nodes.Count == 0
            ? [Node(options.Node ?? "n1", IPAddress.Loopback, null, 0)]
            : [.. options.Nodes.Select((host, i) => Parse(host, FormattableString.Invariant($"n{i + 1}")))];
        foreach (ConfiguredNode node in nodes)
            if (nodes.Count(other => other.PeerUri == node.PeerUri) > 1) throw Wrong($"{nameof(options.Nodes)} names {node.PeerUri.Authority} twice");
        string[] first = [.. nodes.Take(3).Select(static node => node.Name)];
        return new ClusterConfiguration
        {
            // The name lets nodes refuse requests of other clusters. It is sent in a header, which allows ASCII only.
            Cluster = Uri.EscapeDataString(cluster.ServiceId), Nodes = nodes, Members = first.Length < 3 ? first[..1] : first, Replicas = first, DataFolder = data,
        };

        ConfiguredNode Parse(string text, string name)
        {
            if (!Uri.TryCreate($"http://{text}", UriKind.Absolute, out Uri? uri) || uri.PathAndQuery != "/" || uri.UserInfo.Length > 0 || uri.Host.Length == 0)
                throw Wrong($"{nameof(options.Nodes)} has '{text}'; it must be a host, such as shop-1 or 10.0.0.1, or a host and a port, such as shop-1:{options.Port}");
            int port = text.EndsWith(':' + uri.Port.ToString(System.Globalization.CultureInfo.InvariantCulture), StringComparison.Ordinal) ? uri.Port : options.Port;
            // A node that has a name instead of an address listens where its silo does. So does a node behind NAT, whose address is not one of its machine.
            return IPAddress.TryParse(uri.Host.Trim('[', ']'), out IPAddress? address) && (endpoints?.SiloListeningEndpoint is null || IPAddress.IsLoopback(address))
                ? Node(name, address, null, port)
                : Node(name, ListeningOf(endpoints), uri.Host.Trim('[', ']'), port);
        }

        // The ports of silos and gateways belong to the application; the membership table has them.
        ConfiguredNode Node(string name, IPAddress address, string? host, int port) =>
            new() { Name = name, Address = address, Host = host, Silo = 0, Gateway = 0, Http = 0, Peer = port, Data = Path.Combine(data, name) };
    }

    private static ClusterException Wrong(string what) => new(ClusterError.Configuration, $"The options of Quorleans ({QuorleansOptions.Section}) are wrong: {what}.");
}
