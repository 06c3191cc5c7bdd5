using System.Net;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// The nodes of a cluster and their addresses. All processes and clients read the same file when they start.
/// Read it with <see cref="ClusterConfigurationFile"/>.
/// </summary>
public sealed record ClusterConfiguration
{
    /// <summary>The maximum number of nodes: 64.</summary>
    public const int MaximumNodes = 64;

    /// <summary>The cluster's name, which prevents nodes and clients from using another cluster by mistake.</summary>
    public required string Cluster { get; init; }

    /// <summary>The nodes.</summary>
    public required IReadOnlyList<ConfiguredNode> Nodes { get; init; }

    /// <summary>The names of the nodes that the group <c>members</c> begins on: one, three or five.</summary>
    public required IReadOnlyList<string> Members { get; init; }

    /// <summary>The names of the nodes that the groups <c>ctl</c> and <c>g1</c> begin on.</summary>
    public required IReadOnlyList<string> Replicas { get; init; }

    /// <summary>
    /// The default parent folder of the nodes' data directories, each of which has its node's name. Default: <c>data</c>.
    /// </summary>
    public string DataFolder { get; init; } = Path.GetFullPath("data");

    /// <summary>The largest value in bytes. It is fixed when the cluster is created. Default: 1 MiB; at most 16 MiB.</summary>
    public int MaxValueBytes { get; init; } = KeyValueLimits.Default.MaxValueBytes;

    /// <summary>The memory budget of each node's process in bytes; null: a part of the heap's limit.</summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>How a node sends Raft's messages. Nodes may differ. Default: <see cref="RaftTransport.GrainCalls"/>.</summary>
    public RaftTransport RaftTransport { get; init; }

    /// <summary>See <see cref="QuorleansOptions.LeaseReads"/>.</summary>
    internal bool LeaseReads { get; init; }

    /// <summary>See <see cref="QuorleansOptions.MayCreateStore"/>.</summary>
    internal bool MayCreateStore { get; init; } = true;

    /// <summary>The options of the autopilot.</summary>
    internal AutopilotOptions Autopilot { get; init; } = new();

    /// <summary>The limits of a new cluster, and of its clients.</summary>
    internal KeyValueLimits Limits
    {
        get
        {
            KeyValueLimits common = KeyValueLimits.Default;
            int room = MaxValueBytes + (1 << 20);
            return common with { MaxValueBytes = MaxValueBytes, MaxBatchBytes = Math.Max(common.MaxBatchBytes, room), MaxReplyBytes = Math.Max(common.MaxReplyBytes, room) };
        }
    }

    /// <summary>The largest message between silos and clients: two of the largest batches.</summary>
    internal int MaxMessageBytes => 2 * Limits.MaxBatchBytes;

    /// <summary>The files with the certificates; null if the cluster has a secret instead, or no TLS.</summary>
    public TlsConfiguration? Tls { get; init; }

    /// <summary>The cluster's secret; null if it has files with certificates instead, or no TLS.</summary>
    internal ClusterSecret? Secret { get; init; }

    /// <summary>How strictly this process uses TLS, if it has a secret or certificates.</summary>
    internal TlsMode TlsMode { get; init; }

    /// <summary>Whether this process is a silo, which needs a node's certificate.</summary>
    internal bool IsSilo { get; init; }

    /// <summary>Whether the application secures Orleans' connections by itself, with <c>UseTls</c>.</summary>
    internal bool HasApplicationTls { get; init; }

    /// <summary>Whether this process opens its connections to the ports of nodes with TLS.</summary>
    internal bool SendsTls => (Tls is not null || Secret is not null) && TlsMode != TlsMode.Allow;

    /// <summary>Returns the certificates of this process; null if it has none.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    internal ClusterCertificates? OpenCertificates(TimeProvider time) =>
        Secret is not null ? new ClusterCertificates(Secret, IsSilo, time) { Mode = TlsMode }
        : Tls is not null ? new ClusterCertificates(Tls, time) { Mode = TlsMode }
        : null;

    /// <summary>Returns the certificates with which this process opens connections; null if those have no TLS.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    internal ClusterCertificates? OpenClientCertificates(TimeProvider time) => SendsTls ? OpenCertificates(time) : null;

    /// <summary>The configuration for the process of a node.</summary>
    internal ClusterConfiguration ForNode(string node) => this with { Tls = Tls?.For(node), IsSilo = true };

    /// <summary>The configuration with a secret in place of files.</summary>
    internal ClusterConfiguration WithSecret(ClusterSecret secret, TlsMode mode) => this with
    {
        Secret = secret, Tls = null, TlsMode = mode, Nodes = [.. Nodes.Select(node => node with { HasTls = mode != TlsMode.Allow })],
    };

    /// <summary>
    /// Whether the cluster may have users. After the first user was added, each call of a client is checked. Default: false.
    /// </summary>
    public bool HasUsers { get; init; }

    /// <summary>The user as which this process calls the nodes. Default: from the environment variables <c>QUORLEANS_USER</c> and <c>QUORLEANS_PASSWORD</c>.</summary>
    public ClusterCredentials? Credentials { get; init; } = ClusterCredentials.FromEnvironment();

    /// <summary>The names of nodes that were removed from the running cluster; the file may still name them.</summary>
    public IReadOnlyList<string> Removed { get; init; } = [];

    /// <summary>The path of the file, for messages; empty if there is none.</summary>
    public string Source { get; init; } = "";

    /// <summary>The nodes that a new cluster begins on: all of <see cref="Members"/> and <see cref="Replicas"/>, in the order of <see cref="Nodes"/>.</summary>
    public IReadOnlyList<ConfiguredNode> Founders => [.. Nodes.Where(node => Members.Contains(node.Name) || Replicas.Contains(node.Name))];

    /// <summary>The nodes of <see cref="Members"/>.</summary>
    public IReadOnlyList<ConfiguredNode> MemberNodes => [.. Nodes.Where(node => Members.Contains(node.Name))];

    /// <summary>A node by its name.</summary>
    /// <exception cref="ClusterException">There is no such node.</exception>
    public ConfiguredNode Find(string name) =>
        Nodes.FirstOrDefault(node => node.Name == name)
        ?? throw (Removed.Contains(name) ? NodeRegistry.WasRemoved(name) : Unknown(name));

    /// <summary>The nodes to ask for a group: the likely ones first, then all others, because the group may have moved.</summary>
    /// <param name="likely">Names; those of removed nodes are left out.</param>
    public IReadOnlyList<string> NodesToAsk(IEnumerable<string> likely)
    {
        string[] all = [.. Nodes.Select(static node => node.Name)];
        return [.. likely.Where(all.Contains).Union(all, StringComparer.Ordinal).Take(MaximumNodes)];
    }

    /// <summary>The cluster with the nodes that were added since, and without those that were removed. A node's announced address has priority over the file.</summary>
    internal ClusterConfiguration With(NodesAnswer nodes) => this with
    {
        Nodes =
        [
            .. Nodes.Where(node => !nodes.Removed.Contains(node.Name)).Select(node => nodes.Nodes.FirstOrDefault(known => known.Name == node.Name) is { } place ? node.MoveTo(place) : node),
            .. nodes.Nodes.Where(added => Nodes.All(node => node.Name != added.Name))
                .Select(added => new ConfiguredNode
                {
                    Name = added.Name, Silo = 0, Gateway = 0, Http = 0, Peer = 0, HasTls = SendsTls,
                    Data = Path.Combine(DataFolder, added.Name),
                }.MoveTo(added)),
        ],
        Removed = nodes.Removed,
    };

    private ClusterException Unknown(string name) =>
        new(ClusterError.UnknownNode,
            $"There is no node '{name}' in {(Source.Length == 0 ? "the configuration" : $"'{Source}'")} or the cluster. The nodes are {string.Join(", ", Nodes.Select(static node => node.Name))}. node add adds one to a running cluster.");
}

/// <summary>A node of a cluster: its addresses and its data directory.</summary>
public sealed record ConfiguredNode
{
    /// <summary>Its name, such as <c>n1</c>, which is also the name of its silo.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// The address of all its ports. If the node has a <see cref="Host"/>, only its own process knows the address. Default: the loopback.
    /// </summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    /// <summary>Its DNS name, which other processes look up at each connection; null: they use <see cref="Address"/>.</summary>
    public string? Host { get; init; }

    /// <summary>Whether this process connects to its ports with TLS.</summary>
    internal bool HasTls { get; init; }

    /// <summary>The peer port according to the configuration file, if the node announced another one. One of the two is out of date.</summary>
    internal Uri? ConfiguredPeerUri { get; private init; }

    /// <summary>The TCP port between silos.</summary>
    public required int Silo { get; init; }

    /// <summary>The TCP port for clients.</summary>
    public required int Gateway { get; init; }

    /// <summary>The TCP port of its pages: dashboard, health, metrics, administration (HTTP/1.1).</summary>
    public required int Http { get; init; }

    /// <summary>The TCP port for the membership table and for messages between nodes (HTTP/2).</summary>
    public required int Peer { get; init; }

    /// <summary>Its data directory on its machine.</summary>
    public required string Data { get; init; }

    /// <summary>Its memory budget in bytes; null: <see cref="ClusterConfiguration.MemoryBudgetBytes"/>.</summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>Its failure domain; null if the configuration file names none.</summary>
    internal string? Zone { get; init; }

    /// <summary>Whether the configuration file names the data directory, and not only the node.</summary>
    internal bool NamesData { get; init; }

    /// <summary>Whether processes of its own machine find it at a loopback address, and others at <see cref="Address"/>.</summary>
    internal bool ListensEverywhere { get; init; }

    /// <summary>The address on which it opens the ports that processes find by its name.</summary>
    internal IPAddress ListeningAddress => !ListensEverywhere ? Address
        : Address.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any
        : IPAddress.Any;

    /// <summary>A node on another machine, whose data directory is unknown here.</summary>
    /// <param name="address">See <see cref="Address"/>.</param>
    /// <param name="silo">See <see cref="Silo"/>.</param>
    /// <param name="gateway">See <see cref="Gateway"/>.</param>
    /// <param name="http">See <see cref="Http"/>.</param>
    /// <param name="peer">See <see cref="Peer"/>.</param>
    /// <exception cref="ClusterException">The name is invalid.</exception>
    public static ConfiguredNode Describe(string name, IPAddress address, int silo, int gateway, int http, int peer) => ClusterConfigurationFile.IsName(name)
        ? new() { Name = name, Address = address, Silo = silo, Gateway = gateway, Http = http, Peer = peer, Data = Path.GetFullPath(Path.Combine("data", name)) }
        : throw new ClusterException(ClusterError.Configuration, $"A node cannot be called '{name}': {ClusterConfigurationFile.NameRule}.");

    /// <summary>Its address for clients.</summary>
    public IPEndPoint GatewayEndPoint => new(Address, Gateway);

    /// <summary>The address of its pages.</summary>
    public Uri HttpUri => At(Http);

    /// <summary>Its address for other nodes, which works before the silos have started.</summary>
    public Uri PeerUri => At(Peer);

    /// <summary>Its current addresses.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">Its name cannot be looked up.</exception>
    internal async Task<IPAddress[]> ResolveAsync(CancellationToken cancellationToken) =>
        Host is null ? [Address] : await Dns.GetHostAddressesAsync(Host, cancellationToken).ConfigureAwait(false);

    /// <summary>Whether only processes of the same machine reach it.</summary>
    internal bool IsLocal => Host is null ? IPAddress.IsLoopback(Address) : Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>The addresses that the node announces to other processes.</summary>
    internal MemberNode ToMember() => new(Name, Host ?? Address.ToString(), Silo, Gateway, Http, Peer);

    /// <summary>The node with the addresses that it announced.</summary>
    internal ConfiguredNode MoveTo(MemberNode place)
    {
        bool isAddress = IPAddress.TryParse(place.Address, out IPAddress? address);
        ConfiguredNode moved = this with
        {
            Address = address ?? IPAddress.Any, Host = isAddress ? null : place.Address, Silo = place.Silo, Gateway = place.Gateway, Http = place.Http, Peer = place.Peer,
        };
        return Peer == 0 || moved.PeerUri == PeerUri ? moved : moved with { ConfiguredPeerUri = PeerUri };
    }

    /// <summary>The parts of its silo.</summary>
    public NodeOptions ToOptions() => new()
    {
        Name = Name, DataDirectory = Data, Address = Address, SiloPort = Silo, GatewayPort = Gateway,
        GatewayListeningAddress = ListensEverywhere ? ListeningAddress : null,
    };

    private Uri At(int port) => new UriBuilder(HasTls ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, Host ?? Address.ToString(), port).Uri;
}
