using Quorleans.Hosting;
using Quorleans.KeyValue.Members;
using Quorleans.Raft;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.HostingParts.Tests.World;

/// <summary>The group that keeps the membership table on three nodes over loopback, and clients of it. Nodes die and come back by name.</summary>
internal sealed class TableCluster : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("quorleans-").FullName;
    private readonly SortedDictionary<string, TableNode> _nodes = new(StringComparer.Ordinal);
    private readonly List<PeerClient> _clients = [];

    /// <param name="nodes">How many nodes there are; the first three keep the table.</param>
    public TableCluster(int nodes = 3)
    {
        int first = Ports.FindRun(4 * nodes);
        string[] founders = [.. Enumerable.Range(1, Math.Min(nodes, 3)).Select(static i => $"n{i}")];
        Configuration = new ClusterConfiguration
        {
            Cluster = "test",
            Nodes = [.. Enumerable.Range(0, nodes).Select(i => new ConfiguredNode
            {
                Name = $"n{i + 1}", Silo = first + (4 * i), Gateway = first + (4 * i) + 1, Http = first + (4 * i) + 2, Peer = first + (4 * i) + 3, Data = Path.Combine(_folder, $"n{i + 1}"),
            })],
            Members = [.. founders],
            Replicas = [.. founders],
        };
    }

    public ClusterConfiguration Configuration { get; private set; }

    /// <summary>The addresses that the nodes announced before their last start.</summary>
    public NodesAnswer Announced { get; private set; } = NodesAnswer.None;

    public TableNode this[string node] => _nodes[node];

    public static async Task<TableCluster> StartAsync(int nodes = 3, bool hasTls = false)
    {
        TableCluster cluster = new(nodes);
        if (hasTls) cluster.Configuration = cluster.Configuration.WithSecret(ClusterSecret.Parse(ClusterSecret.Create(), "It"), default);
        await cluster.StartAsync([.. cluster.Configuration.Nodes.Select(static node => node.Name)]);
        return cluster;
    }

    /// <summary>Starts nodes one after the other, and waits until all of them have found their cluster.</summary>
    public async Task StartAsync(params string[] nodes)
    {
        foreach (string node in nodes) await BeginAsync(node);
        await Task.WhenAll(nodes.Select(node => _nodes[node].Opened)).WaitAsync(Eventually.Timeout);
    }

    /// <summary>Starts a node, which may have to wait for others.</summary>
    public async Task<TableNode> BeginAsync(string node) => _nodes[node] = await TableNode.StartAsync(Configuration, node, Announced);

    /// <summary>Ends nodes as a crash would.</summary>
    public async Task KillAsync(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            await _nodes[node].DisposeAsync();
            _nodes.Remove(node);
        }
    }

    /// <summary>Deletes a dead node's disk.</summary>
    public void Wipe(string node) => Directory.Delete(Configuration.Find(node).Data, recursive: true);

    /// <summary>Gives each node the address of the next one. The nodes, which are down, remember the former addresses.</summary>
    public void Rotate()
    {
        IReadOnlyList<ConfiguredNode> old = Configuration.Nodes;
        Announced = new NodesAnswer(Announced.Version + 1, [.. old.Select(static node => node.ToMember())], []);
        Configuration = Configuration with
        {
            Nodes = [.. old.Select((node, i) => old[(i + 1) % old.Count] with { Name = node.Name, Data = node.Data })],
        };
    }

    /// <summary>A client that reaches the table as a silo does.</summary>
    public MembersClient Client(ClusterConfiguration? configuration = null)
    {
        PeerClient peers = Peers(configuration);
        return new MembersClient(peers, TimeProvider.System) { Timeout = Eventually.Timeout };
    }

    public PeerClient Peers(ClusterConfiguration? configuration = null)
    {
        PeerClient peers = new(configuration ?? Configuration, TimeProvider.System);
        _clients.Add(peers);
        return peers;
    }

    /// <summary>The table as a silo sees it whose clock is wrong by so much.</summary>
    public RaftMembershipTable Table(TimeSpan clockError = default) => new(Client(), new WrongClock(clockError));

    /// <summary>The node that leads, once there is one.</summary>
    public async Task<string> LeaderAsync()
    {
        string? leader = null;
        await Eventually.Holds("the group has a leader", async () =>
        {
            foreach (TableNode node in _nodes.Values)
                if (await node.StateAsync() is { Role: RaftRole.Leader, Failure: null } state && state.Applied >= state.Commit) leader = node.Name;
            return leader is not null;
        });
        return leader!;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (PeerClient client in _clients) client.Dispose();
        foreach (TableNode node in _nodes.Values) await node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
