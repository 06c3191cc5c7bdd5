using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;

namespace Quorleans.Hosting;

/// <summary>
/// Opens, follows and closes the node of a silo, in every kind of host. The data directory is locked, the log recovered, and the group <c>members</c> has a leader before Orleans reads
/// its membership table. The node's part in the silo's life cycle is <see cref="NodeLifecycle"/>'s. A silo without a node only waits for the others' membership table.
/// </summary>
internal sealed partial class SiloNode : ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    private static readonly TimeSpan MinReadPause = TimeSpan.FromMilliseconds(50), MaxReadPause = TimeSpan.FromSeconds(5);
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly RepeatedProblem _waiting = new(leastGap: TimeSpan.Zero, TimeProvider.System);
    private readonly QuorleansOptions _options;
    private readonly SiloPlan _plan;
    private readonly PeerClient _peers;
    private readonly MembersClient _members;
    private readonly SiloLocator _silos;
    private readonly SiloNodes? _nodes;
    private readonly IServiceProvider _services;
    private readonly ILogger<SiloNode> _logger;
    private readonly ILoggerFactory _loggers;
    private LocalNode? _node;
    private ClusterDescription? _description;
    private Task? _opening;
    private Task _following = Task.CompletedTask;
    private int _isReading, _isDisposed;

    public SiloNode(SiloPlan plan, IOptions<QuorleansOptions> options, PeerClient peers, MembersClient members, SiloLocator silos, IServiceProvider services, ILoggerFactory loggers)
    {
        (_plan, _options, _peers, _members, _silos, _services, _loggers, _logger) = (plan, options.Value, peers, members, silos, services, loggers, loggers.CreateLogger<SiloNode>());
        // A process opens its node while it builds the silo.
        _node = services.GetService<LocalNode>() ?? (plan.Node is { } node ? MakeNode(node) : null);
        Life = new NodeLifecycle(services, () => _node?.Hosted, runsTasks: _options.MapReduce is not null || _options.Host is not null);
        _nodes = services.GetService<SiloNodes>();
        if (_nodes is not null && _options.Connection is null) _nodes.Missing = ReadTable;
    }

    /// <summary>Ends when the store can be used.</summary>
    public Task Opened => _opened.Task;

    /// <summary>The node's log and replicas.</summary>
    /// <exception cref="InvalidOperationException">The silo hosts no node, or has not started yet.</exception>
    public NodeService Service => !_plan.HostsNode
        ? throw new InvalidOperationException("This silo hosts no node.")
        : _node?.Service ?? throw new InvalidOperationException($"{Name} is not open: the silo has not started.");

    /// <summary>The node's log and replicas, once they are open; null before, and in a silo without a node.</summary>
    public NodeService? OpenService => _node?.Service;

    /// <summary>The node's part in the silo's life cycle.</summary>
    public NodeLifecycle Life { get; }

    private string Name => _node is { } node ? $"Node {node.Self.Name}" : _plan.HostsNode ? "This node" : "A silo without a node";

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("Quorleans store", NodeLifecycle.OpenStage - 1, JoinAsync);
        if (!_plan.HostsNode) return;
        Life.Participate(lifecycle);
        if (_plan.HasPeers) lifecycle.Subscribe("Quorleans list of nodes", ServiceLifecycleStage.Active, _ => Follow(), _ => StopFollowingAsync());
    }

    /// <summary>
    /// Opens the store, and waits until the silo can join. The silo's life cycle does it. A host that does it earlier gets the errors without Orleans' messages around them, and the silo's
    /// age begins after the wait.
    /// </summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong, or the node was removed.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public Task OpenAsync(CancellationToken cancellationToken) => _opening ??= OpenOnceAsync(cancellationToken);

    /// <summary>Ends the node like a crash: it writes, sends and answers nothing more.</summary>
    public void Kill() => _node?.Hosted.Kill();

    /// <summary>Creates the silo's Clerk, once the store is open and the cluster's shard function is known.</summary>
    public async Task<IClerk> OpenClerkAsync()
    {
        await Opened.ConfigureAwait(false);
        return _services.GetRequiredService<OrleansClerk>();
    }

    /// <summary>Completes the options of the silo's Clerk.</summary>
    /// <exception cref="InvalidOperationException">The silo has not started yet.</exception>
    public ClerkOptions Complete(ClerkOptions clerk)
    {
        ClusterDescription cluster = _description ?? throw new InvalidOperationException("The store is not open: the silo has not started.");
        clerk.Shards = KeyValue.ShardFunction.Parse(cluster.ShardFunction);
        clerk.Nodes = _peers.Configuration.NodesToAsk(FirstNodes);
        return clerk;
    }

    /// <summary>Creates the silo's connection to the shard controller.</summary>
    public ControllerLink MakeLink(IServiceProvider services) => _plan.HostsNode
        ? services.GetRequiredService<ShardingService>().Link
        : new ControllerLink(services.GetRequiredService<GroupCaller>(), () => [.. FirstNodes.Union(_silos.Nodes, StringComparer.Ordinal)]);

    /// <inheritdoc/>
    /// <remarks>The container calls it once for each service type under which the object is registered.</remarks>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_node is not null) await _node.DisposeAsync().ConfigureAwait(false);
    }

    private IEnumerable<string> FirstNodes => _description?.Nodes.Select(static node => node.Name) ?? [];

    private async Task OpenOnceAsync(CancellationToken cancellationToken)
    {
        foreach (string ignored in _plan.Ignored) LogProblem(_logger, ignored);
        if (_plan.DescribeOpenPorts() is { } ports) LogOpenPorts(_logger, ports);
        if (_options.Connection is not null)
        {
            // Orleans reads the membership table only once, and ends the silo if that fails.
            await StoreReader.WaitAsync(_services.GetRequiredService<ClerkConnection>().Clerk, OnWaiting, cancellationToken).ConfigureAwait(false);
        }
        else if (!_plan.HostsNode)
        {
            _description = await DescriptionFinder.FindAsync(_peers, OnWaiting, TimeProvider.System, cancellationToken).ConfigureAwait(false);
            await _members.WaitAsync(OnWaiting, cancellationToken).ConfigureAwait(false);
            await SiloClock.WaitAsync(_peers, _members, self: null, OnWaiting, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            if (_plan.HasPeers) KeepThreadsReady(_options.SpareThreads);
            if (_options.Host is null && _options.ClusterFile is null) DataFolder.Create(_plan.Configuration.DataFolder);
            _node ??= MakeNode(await SeedList.FindNodeAsync(_plan, _peers, OnWaiting, TimeProvider.System, cancellationToken).ConfigureAwait(false));
            await _node.OpenAsync(cancellationToken).ConfigureAwait(false);
            _description = _node.Description;
            if (_node.Service?.Raft is { } raft) _ = WatchDiskAsync(raft);
            // Without other nodes, the membership table would never answer.
            if (_options.Host is null && _peers.Configuration.Nodes.Count == 1 && _node.Service?.Problem is { } problem) throw new ClusterException(ClusterError.DataDirectory, problem);
            await _node.PrepareToJoinAsync(OnWaiting, cancellationToken).ConfigureAwait(false);
            // The first release runs only in clusters of processes, and only until the cluster version rises.
            if (_options.Host is not null && _plan.HasPeers && _node.Service is { ClusterVersion: KeyValue.ClusterFormats.First })
            {
                _services.GetRequiredService<PlacementName>().IsOfFirstRelease =
                    await FirstRelease.RunsElsewhereAsync(_node.Self.Name, _peers, cancellationToken).ConfigureAwait(false);
            }

            // The project's own programs show this problem as an alarm on the status page.
            if (_options.Host is null && _node.Service is { } open && await SingleCopies.DescribeAsync(open, _peers.Configuration).ConfigureAwait(false) is { } copies) LogProblem(_logger, copies);
        }
    }

    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        await OpenAsync(cancellationToken).ConfigureAwait(false);
        SiloAddress silo = _services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        // Orleans has fixed the silo's start time before the wait, and a clock that was corrected makes it older still.
        if (_plan.HasPeers && SiloAddress.AllocateNewGeneration() - silo.Generation is > SiloClock.Tolerance and int age)
            throw new ClusterException(ClusterError.WrongState, $"{Name} could join only now, {age / 60} minutes after the start of this silo. Orleans would take it for dead. Start the process again.");
        if (_node is { } node)
        {
            _nodes?.Learn([new(silo, node.Self.Name)]);
            if (_options.Host is null && _plan.HasPeers && await AnnouncedAddress.FindProblemAsync(node.Self, silo.Endpoint.Address, cancellationToken).ConfigureAwait(false) is { } address)
                LogProblem(_logger, address);
        }

        _opened.TrySetResult();
    }

    private static void KeepThreadsReady(int spare)
    {
        ThreadPool.GetMinThreads(out int workers, out int completions);
        if (spare > 0 && workers < Environment.ProcessorCount + spare) ThreadPool.SetMinThreads(Environment.ProcessorCount + spare, completions);
    }

    private LocalNode MakeNode(string name) => new(name, _plan, _options, _peers, _members, _loggers);

    private Task Follow()
    {
        if (_node is { } node) _following = FollowAsync(node);
        return Task.CompletedTask;
    }

    private async Task StopFollowingAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
    }

    private async Task FollowAsync(LocalNode node)
    {
        try
        {
            await node.FollowAsync(_stopping.Token).ConfigureAwait(false);
            if (_options.Host is { } host) host.End(new NodeEnd(NodeState.Removed, NodeRegistry.WasRemoved(node.Self.Name).Message));
            else LogRemoved(_logger, node.Self.Name);
        }
        catch (OperationCanceledException)
        {
            // The silo stops.
        }
    }

    private async Task WatchDiskAsync(Raft.Node.RaftNode raft)
    {
        string reason = await raft.Failed.ConfigureAwait(false);
        if (_options.Host is { } host) host.End(new NodeEnd(NodeState.Failed, reason));
        else LogDiskFailed(_logger, Name, reason);
    }

    private void OnWaiting(string reason)
    {
        _options.Host?.Wait?.Invoke(reason);
        if (_waiting.IsDue(reason)) LogWaiting(_logger, Name, reason);
    }

    // Silos tell each other about a new one by gossip, which does not say what node it hosts. The table does.
    private void ReadTable()
    {
        if (Interlocked.Exchange(ref _isReading, 1) == 0) _ = Task.Run(ReadTableAsync);
    }

    private async Task ReadTableAsync()
    {
        RaftMembershipTable table = _services.GetRequiredService<RaftMembershipTable>();
        TimeSpan pause = MinReadPause;
        do
        {
            try
            {
                await table.ReadAllAsync(_stopping.Token).ConfigureAwait(false);
            }
            catch (ClusterException)
            {
                // No majority now.
            }
            catch (OperationCanceledException)
            {
                return;
            }

            Volatile.Write(ref _isReading, 0);
            if (!_silos.LacksNodes) return;
            // Silos that another clustering provider knows are never found here.
            await Task.Delay(pause, TimeProvider.System, CancellationToken.None).ConfigureAwait(false);
            pause = pause * 2 < MaxReadPause ? pause * 2 : MaxReadPause;
        }
        while (Interlocked.Exchange(ref _isReading, 1) == 0);
    }

    [LoggerMessage(51, LogLevel.Warning, "{Silo} waits before it can join: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string silo, string reason);

    [LoggerMessage(52, LogLevel.Error, "Node {Node} was removed from the cluster. Its silo continues without data; its data directory can be deleted after the process has ended.")]
    private static partial void LogRemoved(ILogger logger, string node);

    [LoggerMessage(53, LogLevel.Critical, "{Node} stopped, and its silo continues without it: {Reason} Check the disk, then start the process again.")]
    private static partial void LogDiskFailed(ILogger logger, string node, string reason);

    [LoggerMessage(101, LogLevel.Warning, "{Problem}")]
    private static partial void LogOpenPorts(ILogger logger, string problem);

    [LoggerMessage(54, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);
}
