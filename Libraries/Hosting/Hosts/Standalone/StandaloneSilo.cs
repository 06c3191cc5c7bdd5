using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// One run of a silo that has a node and no application, for <see cref="NodeProcess"/> and <see cref="EmbeddedCluster"/>. The silo has the
/// name, the ports and the time limits of its node, and its grains have no prefix (<see cref="OwnGrainTypes"/>).
/// </summary>
/// <remarks>
/// The node opens before the silo starts. Errors then come without Orleans' messages around them, and the silo's age begins after the wait.
/// </remarks>
internal sealed class StandaloneSilo : IAsyncDisposable
{
    private readonly NodeConnections _connections = new();
    private readonly ILoggerFactory _loggers;
    private readonly NodeOptions _options;
    private readonly Lazy<Task<IHost>> _host;
    private KillSwitch? _killSwitch;
    private bool _hasStopped;

    /// <summary>Prepares the run. Nothing is built, created or listens yet.</summary>
    /// <param name="plan">The validated settings, which name a node.</param>
    /// <param name="configure">Configures the silo further.</param>
    /// <param name="ended">Called after an eviction, the node's removal, or a failure of its disk. Must return at once.</param>
    public StandaloneSilo(SiloPlan plan, Action<ISiloBuilder>? configure = null, Action<NodeEnd>? ended = null)
    {
        _options = plan.Configuration.Find(plan.Node!).ToOptions() with { MapReduce = plan.MapReduce };
        PeerClient peers = new(plan.Configuration, TimeProvider.System);
        _loggers = LoggerFactory.Create(logging => plan.ConfigureLogging?.Invoke(logging));
        Node = new NodeHost(plan, peers, new MembersClient(peers, TimeProvider.System), _loggers) { Ended = ended };
        _host = new Lazy<Task<IHost>>(() => Task.Run(() => Build(configure)));
    }

    /// <summary>The node.</summary>
    public NodeHost Node { get; }

    /// <summary>Stops and starts nodes for the CLI.</summary>
    public INodeControl? Control { get; init; }

    /// <summary>The silo's services; waits until the silo is built.</summary>
    public IServiceProvider Services => _host.Value.GetAwaiter().GetResult().Services;

    /// <summary>The silo's membership table, once the silo has begun to join.</summary>
    public RaftMembershipTable? Table { get; private set; }

    /// <summary>Builds the silo, once. That takes long, because the runtime compiles its code, so do it while the node waits.</summary>
    public Task BuildAsync() => _host.Value;

    /// <summary>Checks the silo's ports, and opens the node.</summary>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public Task OpenAsync(CancellationToken cancellationToken)
    {
        LoopbackPorts.RequireFree(_options);
        return Node.OpenAsync(cancellationToken);
    }

    /// <summary>Starts the silo, and ends when it is a member of the cluster.</summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        await Node.PrepareToJoinAsync(cancellationToken).ConfigureAwait(false);
        IHost host = await _host.Value.ConfigureAwait(false);
        // The first release has no cluster versions. It runs only in such silos, and only until the cluster version rises.
        if (Node.Service is { ClusterVersion: KeyValue.ClusterFormats.First })
        {
            StoreSurvey nodes = await BootstrapReport.CollectAsync(Node.Peers, Node.Peers.Configuration.Nodes, cancellationToken)
                .ConfigureAwait(false);
            host.Services.GetRequiredService<PlacementName>().IsOfFirstRelease = nodes.Reports.Any(static node => node.Version == 0);
        }

        Table = host.Services.GetRequiredService<RaftMembershipTable>();
        _killSwitch = new KillSwitch(host.Services);
        await host.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Acts like the death of the process: the silo and its node write, send and answer nothing more.</summary>
    public void Kill()
    {
        // Until the silo begins to join, only its node runs.
        if (_killSwitch is null) Node.Kill();
        else _killSwitch.Kill();
        _connections.Cut();
    }

    /// <summary>Stops the silo and closes the log, also if the silo fails meanwhile.</summary>
    /// <param name="cancellationToken">Makes a graceful stop abrupt.</param>
    /// <returns>The silo's error, or null. The other silos detect the stop in either case.</returns>
    public async Task<Exception?> StopAsync(CancellationToken cancellationToken)
    {
        _hasStopped = true;
        try
        {
            if (await FindHostAsync().ConfigureAwait(false) is { } host) await host.StopAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e;
        }
        finally
        {
            await Node.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!_hasStopped)
        {
            Node.Kill();
            // Orleans closes the silo's ports only when the silo stops.
            await StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
        }

        await Node.DisposeAsync().ConfigureAwait(false);
        if (await FindHostAsync().ConfigureAwait(false) is IAsyncDisposable host) await host.DisposeAsync().ConfigureAwait(false);
        Node.Peers.Dispose();
        _loggers.Dispose();
    }

    private async Task<IHost?> FindHostAsync()
    {
        if (!_host.IsValueCreated) return null;
        await ((Task)_host.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _host.Value.IsCompletedSuccessfully ? await _host.Value.ConfigureAwait(false) : null;
    }

    private IHost Build(Action<ISiloBuilder>? configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = _options.Name });
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        Node.Plan.ConfigureLogging?.Invoke(builder.Logging);
        builder.UseOrleans(silo =>
        {
            Configure(silo);
            configure?.Invoke(silo);
        });
        return builder.Build();
    }

    private void Configure(ISiloBuilder silo)
    {
        silo.SetStoreOptions(_options);
        // Orleans allocates the table for all entries at the start, 20 MB for its default of a million.
        silo.Configure<GrainDirectoryOptions>(static options => options.CacheSize = 10_000);
        silo.UseTransport(Node.Plan.Configuration);
        silo.Services.AddSingleton(Node.Plan).AddSingleton(Node.Peers).AddSingleton(Node.Members).AddSingleton(Node).AddSingleton(_options);
        QuorleansHostingExtensions.AddPlannedServices(silo.Services);
        QuorleansHostingExtensions.AddNode(silo);
        _connections.AttachTo(silo);
        if (Control is not null) silo.Services.AddSingleton(Control);
        if (Node.Users is { } users)
            silo.AddIncomingGrainCallFilter(new CallGuard(users)).AddOutgoingGrainCallFilter(new NodeSignature(users));
        silo.Services.AddSingleton<IFatalErrorHandler>(services =>
            new NodeFatalErrorHandler(_options.Name, OnEvicted, services.GetRequiredService<ILogger<NodeFatalErrorHandler>>()));
    }

    // A silo that was declared dead must not continue beside its successor.
    private void OnEvicted(string reason)
    {
        Kill();
        Node.Ended?.Invoke(new NodeEnd(NodeState.Evicted, reason));
    }
}
