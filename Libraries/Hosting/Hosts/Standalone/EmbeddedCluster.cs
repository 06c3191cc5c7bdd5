using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// A whole cluster in this process: several nodes, each in an Orleans silo of its own, on loopback. Any of them can be stopped and
/// started again. The nodes have the same transport and membership table as those of a cluster of processes.
/// </summary>
public sealed class EmbeddedCluster : IAsyncDisposable, INodeControl
{
    private const int DefaultReplicas = 3;
    private const int MaximumNodes = 12;
    private readonly Lock _describing = new();
    private readonly SemaphoreSlim _starting = new(1, 1);
    private readonly PortClaims _ports = new();
    private readonly List<EmbeddedNode> _nodes;
    private readonly EmbeddedMembers _members;
    private readonly SiloPlan _plan;
    private ClusterDescription? _description;
    private bool _hasStarted;

    /// <summary>Prepares a cluster and reads its description, if there is one. It creates nothing before <see cref="StartAsync"/>.</summary>
    /// <exception cref="ClusterException">An option is invalid, or does not match the data directory.</exception>
    public EmbeddedCluster(EmbeddedClusterOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Nodes is < 1 or > MaximumNodes)
            throw new ClusterException(ClusterError.InvalidOption, $"The number of nodes is {options.Nodes}; it must be 1 to {MaximumNodes}.");
        Options = options;
        DataFolder.RefuseNodeFolder(options.DataDirectory);
        DataFolder.RefuseFolderAbove(options.DataDirectory, NodeFolders.FirstName);
        _description = ClusterFile.Read(options.DataDirectory);
        if (options.Replicas is { } replicas && (replicas < 1 || replicas > (options.Nodes ?? MaximumNodes)))
            throw new ClusterException(ClusterError.InvalidOption, $"The number of replicas is {replicas}; it must be 1 to the number of nodes, {options.Nodes ?? MaximumNodes}.");
        try
        {
            _plan = MakePlan(CountNodes());
        }
        catch
        {
            _ports.Dispose();
            throw;
        }

        _nodes = [.. Configuration.Nodes.Select(node => new EmbeddedNode(node, ended => CreateSilo(node.Name, ended), OnEvictedAsync))];
        _members = new EmbeddedMembers(_nodes);
        MembershipTable = new ProcessMembershipTable { Source = () => AnyRunning?.Table };
    }

    /// <summary>The options.</summary>
    public EmbeddedClusterOptions Options { get; }

    /// <summary>A view of Orleans' membership table, which is in the group <c>members</c>.</summary>
    public ProcessMembershipTable MembershipTable { get; }

    /// <summary>The description that was fixed when the cluster was created. The first access creates it.</summary>
    public ClusterDescription Description
    {
        get
        {
            IEnumerable<ConfiguredNode> first = Configuration.Nodes.Take(Options.Replicas ?? DefaultReplicas);
            lock (_describing)
            {
                return _description ??= ClusterFile.CreateAt(
                    first.Min(_plan.HighestVersionOf), Options.DataDirectory, [.. first.Select(static node => node.ToOptions())]);
            }
        }
    }

    /// <summary>The nodes with their ports, and the secret, as a client needs them.</summary>
    internal ClusterConfiguration Configuration => _plan.Configuration with { IsSilo = false };

    private StandaloneSilo? AnyRunning => _nodes.Select(static node => node.Running).FirstOrDefault(static silo => silo is not null);

    private SiloPlan MakePlan(int count)
    {
        int silo = Options.SiloPort, gateway = Options.GatewayPort;
        // A configured port is free, too, until its silo listens.
        Queue<int> free = new(LoopbackPorts.ClaimFree(_ports, 3 * count).Where(port => !IsAmong(port, silo) && !IsAmong(port, gateway)));
        ConfiguredNode[] nodes =
        [
            .. Enumerable.Range(0, count).Select(i => new ConfiguredNode
            {
                Name = $"n{i + 1}", Data = Path.Combine(Options.DataDirectory, $"n{i + 1}"), Http = 0, Peer = free.Dequeue(),
                Silo = silo == 0 ? free.Dequeue() : silo + i, Gateway = gateway == 0 ? free.Dequeue() : gateway + i,
            }),
        ];
        string[] names = [.. nodes.Select(static node => node.Name)];
        ClusterConfiguration cluster = new()
        {
            Cluster = "embedded", Nodes = nodes, Members = [.. EmbeddedMembers.Choose(names)], IsSilo = true, Credentials = null,
            Replicas = [.. names.Take(_description?.Nodes.Count ?? Options.Replicas ?? DefaultReplicas)],
            MemoryBudgetBytes = Options.MemoryBudgetBytes, RaftTransport = Options.RaftTransport, Autopilot = Options.Autopilot with { },
        };
        if (ClusterSecret.FromOptions(Options.Secret, Options.SecretFile, "", "The option ") is { } secret)
            cluster = cluster.WithSecret(secret, TlsMode.Require);
        // The nodes open at the same time, but a program's callbacks need not be thread-safe.
        Lock callback = new();
        return new SiloPlan(cluster, null)
        {
            MapReduce = new MapReduceShare(Options.MapReduce),
            Backup = Options.Backup?.Resolve(Environment.CurrentDirectory),
            Archive = Options.Archive?.Resolve(Environment.CurrentDirectory),
            ConfigureNode = node =>
            {
                lock (callback) return Options.ConfigureNode?.Invoke(node) ?? node;
            },
            ConfigureLogging = logging =>
            {
                lock (callback) Options.ConfigureLogging?.Invoke(logging);
            },
        }.Validate(nameof(EmbeddedClusterOptions));

        bool IsAmong(int port, int first) => port >= first && port < first + count;
    }

    private StandaloneSilo CreateSilo(string node, Action<NodeEnd> ended) => new(
        _plan with { Node = node, Profile = HostProfile.Embedded(Description, _nodes.Count) },
        silo => Options.ConfigureSilo?.Invoke(node, silo), ended)
    {
        Control = this,
    };

    // The description names the founding nodes. Nodes that were added later have directories beside theirs.
    private int CountNodes()
    {
        if (_description is not { } found) return Options.Nodes ?? Math.Max(DefaultReplicas, Options.Replicas ?? 0);
        int count = found.Nodes.Count;
        while (count < MaximumNodes && NodeDirectory.Peek(Path.Combine(Options.DataDirectory, $"n{count + 1}")) is not null) count++;
        if (Options.Nodes < count)
        {
            throw new ClusterException(ClusterError.DataDirectory,
                $"The data directory '{Options.DataDirectory}' contains a cluster of {count} nodes, not {Options.Nodes}. Start it with {count} or more, or use another directory.");
        }

        return Options.Nodes ?? count;
    }

    /// <summary>The current nodes.</summary>
    public IReadOnlyList<NodeStatus> Nodes => [.. _nodes.Select(static node => node.Status)];

    bool INodeControl.EndsWithNode => false;

    /// <summary>The nodes' gateways for clients, whether the nodes run or not.</summary>
    public IReadOnlyList<IPEndPoint> Gateways => [.. _nodes.Select(static node => node.Status.Gateway)];

    /// <summary>Starts every node that does not run.</summary>
    /// <exception cref="ClusterException">A node cannot start; those that could are stopped again.</exception>
    /// <exception cref="NodeDirectoryException">A node's data directory was refused; the same.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await _starting.WaitAsync(cancellationToken);
        EmbeddedNode[] nodes = [.. _nodes.Where(static node => node.Status.State != NodeState.Running)];
        try
        {
            if (nodes.Length > 0) await StartNodesAsync(nodes, cancellationToken);
        }
        catch
        {
            foreach (EmbeddedNode node in nodes)
                if (node.Status.State is NodeState.Starting) await node.StopAsync(abrupt: true, CancellationToken.None);
            await StopAsync(CancellationToken.None);
            throw;
        }
        finally
        {
            _starting.Release();
        }
    }

    /// <summary>Stops every node gracefully.</summary>
    /// <param name="cancellationToken">Ends the graceful stop. The remaining nodes stop abruptly.</param>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        // The nodes stop one after the other. The last ones must not record that as an outage.
        foreach (NodeStatus node in Nodes) GetServices(node.Node)?.GetService<NodeHost>()?.Recorder?.RecordStop();
        // The first nodes have the membership table, in which the others sign off.
        foreach (EmbeddedNode node in Enumerable.Reverse(_nodes))
            if (node.Status.State is not NodeState.Stopped) await StopGracefullyAsync(node, cancellationToken);
    }

    /// <summary>Stops every node gracefully, then starts them all.</summary>
    public async Task RestartAsync(CancellationToken cancellationToken = default)
    {
        await StopAsync(cancellationToken);
        await StartAsync(cancellationToken);
    }

    /// <summary>Stops one node.</summary>
    /// <param name="abrupt">
    /// Whether to simulate the death of its process: its connections are cut at once, and it neither transfers leaderships, nor flushes,
    /// nor notifies the other silos.
    /// </param>
    /// <param name="cancellationToken">Makes a graceful stop abrupt.</param>
    /// <exception cref="ClusterException">There is no such node, or it does not run.</exception>
    public Task StopNodeAsync(string node, bool abrupt = false, CancellationToken cancellationToken = default) =>
        abrupt ? Find(node).StopAsync(abrupt, cancellationToken) : StopGracefullyAsync(Find(node), cancellationToken);

    /// <summary>Starts one node, with the data, the name and the ports that it had.</summary>
    /// <exception cref="ClusterException">There is no such node, it runs already, or it cannot start.</exception>
    public async Task StartNodeAsync(string node, CancellationToken cancellationToken = default)
    {
        await _starting.WaitAsync(cancellationToken);
        try
        {
            await StartNodesAsync([Find(node)], cancellationToken);
        }
        finally
        {
            _starting.Release();
        }
    }

    /// <summary>The services of a node's silo, or null while it does not run.</summary>
    /// <exception cref="ClusterException">There is no such node.</exception>
    public IServiceProvider? GetServices(string node) => Find(node).Running?.Services;

    /// <summary>The state of every replica of a group on the running nodes.</summary>
    /// <param name="group">The group's name, such as <c>g1</c>.</param>
    public async Task<IReadOnlyList<ReplicaStatus>> GetReplicasAsync(string group)
    {
        var replicas = new List<ReplicaStatus>();
        foreach (EmbeddedNode node in _nodes)
            if (node.Service is { } service) replicas.Add(await service.DescribeAsync(group));
        return replicas;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // All at once, so that no silo suspects the others or waits for their table.
        foreach (EmbeddedNode node in _nodes) node.Silo?.Kill();
        foreach (EmbeddedNode node in _nodes) await node.DisposeAsync();
        _starting.Dispose();
        _ports.Dispose();
    }

    private async Task StartNodesAsync(EmbeddedNode[] nodes, CancellationToken cancellationToken)
    {
        // This writes and syncs, so it runs on another thread.
        await Task.Run(PrepareDirectory, cancellationToken);
        // Errors such as a used port or a damaged directory occur here, before any silo starts.
        await Task.WhenAll(nodes.Select(node => node.OpenAsync(cancellationToken)));
        try
        {
            // The group members elects its leader meanwhile.
            foreach (EmbeddedNode node in nodes) await node.ContinueAsync(BuildAsync);
            await nodes[0].ContinueAsync(silo => PrepareTableAsync(silo.Node.Members, cancellationToken));
            foreach (EmbeddedNode node in nodes) await node.JoinAsync(cancellationToken);
        }
        finally
        {
            await _members.ReleaseAsync();
        }

        // The autopilot may have moved the group away from the first nodes.
        if (AnyRunning is { } running && running.Node.Service?.DescribeAutopilot() is not { State: AutopilotStatus.On })
            await _members.RepairAsync(running, cancellationToken);
    }

    private void PrepareDirectory()
    {
        lock (_describing)
        {
            if (Description is { Members.Count: 0 } description)
                _description = ClusterFile.AddMembers(Options.DataDirectory, description, Configuration.MemberNodes);
        }
    }

    private async Task BuildAsync(StandaloneSilo silo)
    {
        await silo.BuildAsync();
        silo.Services.GetRequiredService<RaftMembershipTable>().Observer = MembershipTable.Mirror;
    }

    private async Task PrepareTableAsync(MembersClient table, CancellationToken cancellationToken)
    {
        await _members.WaitAsync(table, cancellationToken);
        // A silo of an earlier process may have had the same address and generation as a new one, which Orleans would then take for dead.
        if (!_hasStarted) await table.ExecuteAsync(new RemoveAll(), cancellationToken);
        _hasStarted = true;
        // A joining silo would wait until it reaches every silo that the table lists as active.
        foreach (EmbeddedNode node in _nodes)
            if (node.Silo is null || node.Status.State == NodeState.Starting) await table.RetireSilosAsync(node.Name, cancellationToken);
    }

    private async Task StopGracefullyAsync(EmbeddedNode node, CancellationToken cancellationToken)
    {
        // Without a majority, the silo would wait in vain to sign off.
        if (node.Running?.Table is { } table && !await _members.HasMajorityAsync()) table.CutOff();
        await node.StopAsync(abrupt: false, cancellationToken);
    }

    private async Task OnEvictedAsync(EmbeddedNode node)
    {
        if (!Options.RestartEvictedNodes) return;
        try
        {
            await StartNodeAsync(node.Name);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The node's status contains the reason, unless another caller has started it meanwhile. It can be started again.
        }
    }

    private EmbeddedNode Find(string name) =>
        _nodes.Find(node => node.Name == name)
        ?? throw new ClusterException(ClusterError.UnknownNode,
            $"There is no node '{name}'. The nodes are {string.Join(", ", _nodes.Select(static node => node.Name))}.");
}
