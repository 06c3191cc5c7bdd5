using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// Runs a node in every kind of host: its peer port, its log and replicas, and its share in the membership table. The node opens before
/// its silo starts, because Orleans needs the table, and would evict a silo that waits for a long log. For a silo without a node, the
/// host only waits for the store.
/// </summary>
internal sealed partial class NodeHost : IAsyncDisposable
{
    private const long ArchiveWindowBytes = 128 << 20;

    // Healthy nodes may elect a new leader while only this one is slow, and its Clerks must find that leader well before their deadlines.
    private const long LongestExtensionMs = 2000;
    private static readonly TimeSpan UserRefreshTimeout = TimeSpan.FromSeconds(1), GrowthPause = TimeSpan.FromSeconds(2);
    private readonly NodeTransport _transport;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private volatile PeerEndpoint? _endpoint;
    private Task? _opening, _preparing, _closing;
    private volatile NodeService? _service;
    private volatile bool _endsProcess;
    private int _isDisposed;

    /// <summary>Prepares the host. Nothing is created and nothing listens before <see cref="OpenAsync"/>.</summary>
    /// <param name="plan">The validated settings.</param>
    /// <param name="peers">The connections to the other nodes. The caller disposes them.</param>
    /// <param name="members">The client of the membership table.</param>
    /// <param name="loggers">Creates loggers.</param>
    public NodeHost(SiloPlan plan, PeerClient peers, MembersClient members, ILoggerFactory loggers)
    {
        (Plan, Peers, Members, _loggers, _logger) = (plan, peers, members, loggers, loggers.CreateLogger<NodeHost>());
        Progress = new StartProgress(() => Name, Time, _logger);
        peers.ReadExtensionMs = () => ExtensionMs;
        _transport = new NodeTransport(peers) { LacksGrainCalls = plan.Profile.FallsBackToPeerPort ? LacksGrainCalls : null };
        if (plan is { Discovery: PeerDiscovery.Listed, Node: { } node }) Claim = new(peers.Configuration.Find(node), PeerDiscovery.Listed);
        if (plan.Configuration.HasUsers) Users = new Authenticator(TimeProvider.System) { Refresh = TryLearnUsersAsync };
    }

    /// <summary>The settings.</summary>
    public SiloPlan Plan { get; }

    /// <summary>The connections to the other nodes.</summary>
    public PeerClient Peers { get; }

    /// <summary>The client of the membership table.</summary>
    public MembersClient Members { get; }

    /// <summary>Whether this process shows the browser to every signed-in user.</summary>
    public bool HasOpenBrowser { get; private set; }

    /// <summary>The users; null if the cluster has none.</summary>
    public Authenticator? Users { get; }

    /// <summary>The node of this process; null in a silo without a node. A node that is not listed has it after its claim.</summary>
    public NodeClaim? Claim { get; private set; }

    /// <summary>The addresses and the data directory of <see cref="Claim"/>.</summary>
    public ConfiguredNode? Self => Claim?.Self;

    /// <summary>The node's log and replicas; null until they are open, and in a silo without a node.</summary>
    public NodeService? Service => _service;

    /// <summary>The cluster's description; null until it is found, and if a separate cluster stores the data.</summary>
    public ClusterDescription? Description { get; private set; }

    /// <summary>Keeps the node's events and history; null until its log is open, and in a silo without a node.</summary>
    public NodeRecorder? Recorder { get; private set; }

    /// <summary>The background loops of the node and its silo.</summary>
    public BackgroundLoops Loops { get; } = new();

    /// <summary>The current step of the start.</summary>
    public StartProgress Progress { get; }

    /// <summary>Called when the node was removed, its disk has failed, or its process must end. Must return at once.</summary>
    public Action<NodeEnd>? Ended { get; set; }

    /// <summary>Called before the silo joins, once its node has a majority of the membership table. The start waits for it.</summary>
    public Func<CancellationToken, Task>? Joining { get; set; }

    /// <summary>Called before this process registers a new node. An exception ends the start.</summary>
    public Action? Registering { get; set; }

    /// <summary>Whether the host of an application has not started all its services yet, such as the web server.</summary>
    public bool IsApplicationStarting { get; set; }

    /// <summary>Whether the node was removed, its disk has failed, or it was killed to end the process.</summary>
    public bool HasEnded =>
        _endsProcess || _service?.Raft?.Failed.IsCompleted == true || (Self is { } self && Peers.Configuration.Removed.Contains(self.Name));

    /// <inheritdoc cref="Quorleans.Clerk.IHomeNode.ExtensionMs"/>
    public long ExtensionMs => Math.Min(_service?.ExtensionMs ?? 0, LongestExtensionMs);

    /// <summary>The subject of log messages.</summary>
    public string Name => Self is { } node ? $"Node {node.Name}" : Plan.HostsNode ? "This node" : "A silo without a node";

    // The store must not stand still with an application's clock.
    private static TimeProvider Time => TimeProvider.System;

    /// <summary>Reads the users from the membership table.</summary>
    public Task LearnUsersAsync(CancellationToken cancellationToken) =>
        _endpoint?.NodeList?.LearnUsersAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>Sets the files of a damaged log aside, and lets the node begin with an empty one.</summary>
    /// <returns>Null, or the reason for a failure.</returns>
    public async Task<string?> ClearAsync(Guid damage)
    {
        NodeService service = RequireService();
        if (await service.ClearAsync(damage).ConfigureAwait(false) is { } problem) return problem;
        Serve(service);
        return null;
    }

    /// <summary>Ends the node like a crash: it writes, sends and answers nothing more.</summary>
    public void Kill()
    {
        Recorder?.Kill();
        _service?.Kill();
        _transport.Dispose();
    }

    /// <summary>Kills the node, and tells the host that the process must end.</summary>
    /// <param name="reason">The reason and the remedy.</param>
    public void EndProcess(string reason)
    {
        _endsProcess = true;
        Kill();
        Ended?.Invoke(new NodeEnd(NodeState.Failed, reason) { EndsProcess = true });
    }

    /// <summary>Closes the log and unlocks the data directory. The peer port then responds that the node is not ready.</summary>
    public Task CloseAsync()
    {
        lock (_lock) return _closing ??= CloseOnceAsync(_opening ??= Task.FromCanceled(new CancellationToken(canceled: true)));
    }

    /// <inheritdoc/>
    /// <remarks>A container calls it once for each service type under which the object is registered.</remarks>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        await CloseAsync().ConfigureAwait(false);
        _transport.Dispose();
        if (_endpoint is { } endpoint) await endpoint.DisposeAsync().ConfigureAwait(false);
    }

    private void Serve(NodeService service)
    {
        (_service, _endpoint!.Service.Raft) = (service, service.Raft);
        if (service.Raft is { } raft) _ = WatchDiskAsync(raft);
    }

    private NodeRecorder StartRecorder(NodeService service)
    {
        Recorder = new NodeRecorder(this, service, _loggers);
        _loops.Add(Recorder.RunAsync(_stopping.Token));
        return Recorder;
    }

    private async Task CloseOnceAsync(Task opening)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        // The directory stays locked until a running recovery has ended.
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Progress.Dispose();
        if (_started.Sharding is { } sharding) await sharding.StopAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_endpoint is { } endpoint) endpoint.Service.Raft = null;
        if (Plan.Profile.OwnsNode && _service is { } service) await service.DisposeAsync().ConfigureAwait(false);
        Plan.Join?.Folders.Dispose();
    }

    // If the membership table has no majority, the node continues with the users that it knows.
    private async Task TryLearnUsersAsync()
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(UserRefreshTimeout);
        try
        {
            await LearnUsersAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException)
        {
            // The node's periodic update reads the users again.
        }
    }

    private async Task WatchDiskAsync(RaftNode raft)
    {
        string reason = await raft.Failed.ConfigureAwait(false);
        if (!_endsProcess) Ended?.Invoke(new NodeEnd(NodeState.Failed, reason));
    }
}
