using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// One node of a cluster in this process: a silo that opens its node as an application's does, and joins as soon as the membership table has a majority. It runs once; a supervisor
/// starts the process again.
/// </summary>
public sealed class NodeProcess : IAsyncDisposable
{
    private static readonly TimeSpan LongestRefresh = TimeSpan.FromSeconds(1);
    private readonly TaskCompletionSource<NodeEnd> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggerFactory _loggers;
    private readonly PeerClient _peers;
    private readonly LocalNode _node;
    private readonly Task<IHost> _building;
    private volatile NodeStatus _status;
    private bool _isOver;

    /// <summary>Prepares a node. Nothing is created and nothing listens before <see cref="StartAsync"/>.</summary>
    /// <param name="options">The options.</param>
    /// <exception cref="ClusterException">The configuration has no such node.</exception>
    public NodeProcess(NodeProcessOptions options)
        : this(options, (silo, host) =>
        {
            silo.UseQuorleans(host);
            options.ConfigureSilo?.Invoke(silo);
        })
    {
    }

    /// <summary>Prepares a node whose silo the caller configures.</summary>
    /// <param name="options">The options.</param>
    /// <param name="configure">Configures the silo. Calls <see cref="StoreSilo.UseQuorleans"/> first.</param>
    /// <exception cref="ClusterException">The configuration has no such node.</exception>
    internal NodeProcess(NodeProcessOptions options, Action<ISiloBuilder, NodeHost> configure)
    {
        ArgumentNullException.ThrowIfNull(options);
        Node = options.Configuration.Find(options.Node);
        _status = new NodeStatus(Node.Name, NodeState.Stopped, Node.GatewayEndPoint, Node.Silo, Node.Data, null);
        _peers = new PeerClient(options.Configuration with { IsSilo = true }, TimeProvider.System);
        Members = new MembersClient(_peers, TimeProvider.System);
        Users = options.Configuration.HasUsers ? new Authenticator(TimeProvider.System) : null;
        NodeHost host = new()
        {
            Node = Node.ToOptions() with { MapReduce = new MapReduceShare(options.MapReduce) }, Configuration = options.Configuration, Users = Users, AllowsInsecure = options.AllowsInsecure,
            ConfigureNode = options.ConfigureNode, ConfigureLogging = options.ConfigureLogging, Wait = reason => SetState(NodeState.Starting, reason), End = OnEnd,
        };
        _loggers = LoggerFactory.Create(logging => options.ConfigureLogging?.Invoke(logging));
        QuorleansOptions store = host.Set(new QuorleansOptions());
        _node = new LocalNode(Node.Name, SiloPlan.Of(host), store, _peers, Members, _loggers);
        if (Users is not null) Users.Refresh = TryLearnUsersAsync;
        // Building takes long, because the runtime compiles the silo's code meanwhile. The node needs its silo only when it joins.
        _building = Task.Run(() => StoreSilo.Build(host, silo =>
        {
            silo.Services.AddSingleton(_peers).AddSingleton(Members).AddSingleton(_node);
            configure(silo, host);
        }));
    }

    private IHost Silo => _building.GetAwaiter().GetResult();

    /// <summary>Its addresses and its data directory.</summary>
    public ConfiguredNode Node { get; }

    /// <summary>The cluster as this node knows it.</summary>
    public ClusterConfiguration Cluster => _peers.Configuration;

    /// <summary>The certificates; null when the ports have no TLS.</summary>
    internal ClusterCertificates? Certificates => _peers.Certificates;

    /// <summary>The users; null if the cluster has none.</summary>
    internal Authenticator? Users { get; }

    /// <summary>Its current activity.</summary>
    public NodeStatus Status => _node.Waiting is { } waiting && _status.State == NodeState.Starting ? _status with { Detail = $"waits {waiting}" } : _status;

    /// <summary>The services of its silo; waits until that is built.</summary>
    public IServiceProvider Services => Silo.Services;

    /// <summary>Its storage and replicas, once it is open.</summary>
    public NodeService? Service => _node.Service;

    /// <summary>The client of the membership table.</summary>
    public MembersClient Members { get; }

    /// <summary>Completes with the reason when the node has ended. The host must then end the process.</summary>
    public Task<NodeEnd> Ended => _ended.Task;

    /// <summary>Starts it; ends when its silo is a member of the cluster. Waits for other nodes without a timeout; <see cref="Status"/> names them.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        SetState(NodeState.Starting);
        try
        {
            await OpenAsync(either.Token).ConfigureAwait(false);
            await JoinAsync(either.Token).ConfigureAwait(false);
            SetState(NodeState.Running);
            _ = ReplicaCheck.RunAsync(Services, TimeProvider.System, _stopping.Token);
        }
        catch (Exception cause)
        {
            if (!either.IsCancellationRequested) SetState(NodeState.Failed, cause.Message);
            throw;
        }
    }

    /// <summary>Changes the users, and follows the change.</summary>
    /// <exception cref="ClusterException">The maximum number of users is reached, or no node answers for the group.</exception>
    internal async Task ChangeUsersAsync(MembersCommand change, CancellationToken cancellationToken)
    {
        if (await Members.ExecuteAsync(change, cancellationToken).ConfigureAwait(false) == MembersStatus.Full)
            throw new ClusterException(ClusterError.WrongState, $"There are {MembersLimits.MaxUsers} users; more are not possible. Remove one first.");
        await _node.LearnUsersAsync(cancellationToken).ConfigureAwait(false);
    }

    // If the membership table has no majority, the node continues with the users that it knows.
    private async Task TryLearnUsersAsync()
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(LongestRefresh);
        try
        {
            await _node.LearnUsersAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException)
        {
            // The node's periodic update reads the users again.
        }
    }

    /// <summary>Stops it.</summary>
    /// <param name="cancellationToken">Makes a graceful stop abrupt.</param>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _one.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            if (_isOver) return;
            SetState(NodeState.Stopping);
            await StopSiloAsync(cancellationToken).ConfigureAwait(false);
            await CloseAsync().ConfigureAwait(false);
            SetState(NodeState.Stopped);
            _ended.TrySetResult(new NodeEnd(NodeState.Stopped, "It was asked to stop."));
        }
        finally
        {
            _one.Release();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _one.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        if (!_isOver)
        {
            _node.Hosted.Kill();
            // Orleans closes the silo's ports only when the silo stops.
            await StopSiloAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
            await CloseAsync().ConfigureAwait(false);
        }

        _one.Release();
        await _node.DisposeAsync().ConfigureAwait(false);
        if (await _building.ContinueWith(static building => building.IsCompletedSuccessfully ? building.Result : null, TaskScheduler.Default).ConfigureAwait(false) is IAsyncDisposable silo)
            await silo.DisposeAsync().ConfigureAwait(false);
        _peers.Dispose();
        _loggers.Dispose();
    }

    // Before the silo starts, because Orleans would put its own messages around the errors, and take a long wait for a failure to join.
    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        LoopbackPorts.RequireFree(Node.ToOptions());
        await _node.OpenAsync(cancellationToken).ConfigureAwait(false);
        IHost silo = await _building.ConfigureAwait(false);
        await silo.Services.GetRequiredService<SiloNode>().OpenAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            await Silo.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception cause) when (cause is not OperationCanceledException and not OutOfMemoryException)
        {
            throw new ClusterException(ClusterError.WrongState, $"The silo of node '{Node.Name}' could not join the cluster: {cause.Message}", cause);
        }
        finally
        {
            _one.Release();
        }
    }

    private async Task StopSiloAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Silo.StopAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Ignore errors: the silo is stopping anyway, and the others detect that.
        }
    }

    private Task CloseAsync()
    {
        _isOver = true;
        return _node.Hosted.CloseAsync();
    }

    // The process ends next, so that its supervisor starts it again or an operator sees the reason.
    private void OnEnd(NodeEnd end)
    {
        SetState(end.State, end.Reason);
        _ended.TrySetResult(end);
    }

    private void SetState(NodeState state, string? detail = null) => _status = _status with { State = state, Detail = detail };
}

/// <summary>How a node ended.</summary>
/// <param name="State"><see cref="NodeState.Stopped"/>, <see cref="NodeState.Evicted"/>, <see cref="NodeState.Removed"/>, or <see cref="NodeState.Failed"/> if its disk failed.</param>
/// <param name="Reason">The reason, for messages.</param>
public sealed record NodeEnd(NodeState State, string Reason);
