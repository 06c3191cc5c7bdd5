using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// One node of a cluster in this process: a silo that opens its node as an application's does, and joins as soon as the membership table has a majority. It runs once; a supervisor
/// starts the process again.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeProcess : IAsyncDisposable, INodeControl
{
    private readonly TaskCompletionSource<NodeEnd> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly StandaloneSilo _silo;
    private volatile NodeStatus _status;
    private bool _isOver;

    /// <summary>Prepares a node. Nothing is created and nothing listens before <see cref="StartAsync"/>.</summary>
    /// <param name="options">The options.</param>
    /// <exception cref="ClusterException">The configuration has no such node.</exception>
    public NodeProcess(NodeProcessOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        SiloPlan plan = new SiloPlan(options.Configuration with { IsSilo = true }, options.Node)
        {
            MapReduce = new MapReduceShare(options.MapReduce), AllowsInsecure = options.AllowsInsecure, StopWait = options.StopWait,
            ConfigureNode = options.ConfigureNode, ConfigureLogging = options.ConfigureLogging,
            Backup = options.Backup?.Resolve(Environment.CurrentDirectory),
            Archive = options.Archive?.Resolve(Environment.CurrentDirectory),
        }.Validate(nameof(NodeProcessOptions));
        Node = plan.Configuration.Find(options.Node);
        _status = new NodeStatus(Node.Name, NodeState.Stopped, Node.GatewayEndPoint, Node.Silo, Node.Data, null);
        _silo = new StandaloneSilo(plan, options.ConfigureSilo, OnEnd) { Control = this };
        _ = _silo.BuildAsync();
    }

    /// <summary>Its addresses and its data directory.</summary>
    public ConfiguredNode Node { get; }

    /// <summary>The cluster as this node knows it.</summary>
    public ClusterConfiguration Cluster => _silo.Node.Peers.Configuration;

    /// <summary>The certificates; null when the ports have no TLS.</summary>
    internal ClusterCertificates? Certificates => _silo.Node.Peers.Certificates;

    /// <summary>The users; null if the cluster has none.</summary>
    internal Authenticator? Users => _silo.Node.Users;

    /// <summary>Changes the users.</summary>
    internal UserAdministration UserAdministration => new(_silo.Node);

    /// <summary>Its current activity.</summary>
    public NodeStatus Status =>
        _status is { State: NodeState.Starting } status ? status with { Detail = _silo.Node.Progress.Describe() } : _status;

    /// <summary>The services of its silo; waits until that is built.</summary>
    public IServiceProvider Services => _silo.Services;

    /// <summary>Its storage and replicas, once it is open.</summary>
    public NodeService? Service => _silo.Node.Service;

    /// <summary>The client of the membership table.</summary>
    public MembersClient Members => _silo.Node.Members;

    /// <summary>Completes with the reason when the node has ended. The host must then end the process.</summary>
    public Task<NodeEnd> Ended => _ended.Task;

    IReadOnlyList<NodeStatus> INodeControl.Nodes => [Status];

    bool INodeControl.EndsWithNode => true;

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
            await _silo.OpenAsync(either.Token).ConfigureAwait(false);
            await _silo.BuildAsync().ConfigureAwait(false);
            await _silo.Node.PrepareToJoinAsync(either.Token).ConfigureAwait(false);
            await JoinAsync(either.Token).ConfigureAwait(false);
            SetState(NodeState.Running);
        }
        catch (Exception cause)
        {
            if (!either.IsCancellationRequested) SetState(NodeState.Failed, cause.Message);
            throw;
        }
    }

    /// <summary>Serves until the autopilot lets the running node stop, or <see cref="NodeProcessOptions.StopWait"/> is over.</summary>
    internal async Task AwaitGrantAsync()
    {
        StopGate gate = Services.GetRequiredService<StopGate>();
        await gate.StartedAsync(CancellationToken.None).ConfigureAwait(false);
        await gate.PassAsync().ConfigureAwait(false);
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
            _isOver = true;
            await _silo.StopAsync(cancellationToken).ConfigureAwait(false);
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
        _isOver = true;
        _one.Release();
        await _silo.DisposeAsync().ConfigureAwait(false);
    }

    IServiceProvider? INodeControl.GetServices(string node)
    {
        RequireSelf(node);
        return _status.State == NodeState.Running ? Services : null;
    }

    // Not cancelled when the caller disconnects, because a stop must complete once it has begun.
    async Task INodeControl.StopNodeAsync(string node, bool abrupt, CancellationToken cancellationToken)
    {
        RequireSelf(node);
        if (abrupt)
        {
            // The server has completed its response, but the socket may still have to send it.
            await Task.Delay(TimeSpan.FromMilliseconds(100), CancellationToken.None).ConfigureAwait(false);
            System.Diagnostics.Process.GetCurrentProcess().Kill();
        }
        else await StopAsync(CancellationToken.None).ConfigureAwait(false);
    }

    Task INodeControl.StartNodeAsync(string node, CancellationToken cancellationToken)
    {
        RequireSelf(node);
        throw new ClusterException(ClusterError.WrongState, $"Node '{node}' runs already, as a process of its own.");
    }

    private void RequireSelf(string node)
    {
        if (node != Node.Name) throw new ClusterException(ClusterError.UnknownNode, $"This process is node '{Node.Name}', not '{node}'.");
    }

    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            await _silo.JoinAsync(cancellationToken).ConfigureAwait(false);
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

    // The process ends next, so that its supervisor starts it again or an operator sees the reason.
    private void OnEnd(NodeEnd end)
    {
        SetState(end.State, end.Reason);
        _ended.TrySetResult(end);
    }

    private void SetState(NodeState state, string? detail = null) => _status = _status with { State = state, Detail = detail };
}
