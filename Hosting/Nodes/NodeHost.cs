using System.Net;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// Runs a node in every kind of host: its peer port, its log and replicas, and its share in the membership table. The node opens before
/// its silo starts, because Orleans needs the table, and would evict a silo that waits for a long log. For a silo without a node, the
/// host only waits for the store.
/// </summary>
/// <remarks>Steps: <see cref="OpenAsync"/>, <see cref="PrepareToJoinAsync"/>, the silo's life, and <see cref="CloseAsync"/>.</remarks>
internal sealed partial class NodeHost : IAsyncDisposable
{
    private static readonly TimeSpan UserRefreshTimeout = TimeSpan.FromSeconds(1), GreetingWait = TimeSpan.FromSeconds(5);
    private readonly NodeTransport _transport;
    private readonly CancellationTokenSource _stopping = new();
    private readonly RepeatedProblem _waitLog = new(leastGap: TimeSpan.Zero, TimeProvider.System);
    private readonly Lock _lock = new();
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private CertificateMetrics? _certificateMetrics;
    private Founding? _founding;
    private NodeFollower? _follower;
    private PeerService? _responder;
    private PeerServer? _server;
    private Task? _opening, _preparing, _closing;
    private volatile NodeService? _service;
    private volatile string? _waiting;
    private int _isDisposed;

    /// <summary>Prepares the host. Nothing is created and nothing listens before <see cref="OpenAsync"/>.</summary>
    /// <param name="plan">The validated settings.</param>
    /// <param name="peers">The connections to the other nodes. The caller disposes them.</param>
    /// <param name="members">The client of the membership table.</param>
    /// <param name="loggers">Creates loggers.</param>
    public NodeHost(SiloPlan plan, PeerClient peers, MembersClient members, ILoggerFactory loggers)
    {
        (Plan, Peers, Members, _loggers, _logger) = (plan, peers, members, loggers, loggers.CreateLogger<NodeHost>());
        _transport = new NodeTransport(peers);
        if (plan is { Node: { } node, Join: null }) Self = peers.Configuration.Find(node);
        if (plan.Configuration.HasUsers) Users = new Authenticator(TimeProvider.System) { Refresh = TryLearnUsersAsync };
    }

    /// <summary>The settings.</summary>
    public SiloPlan Plan { get; }

    /// <summary>The connections to the other nodes.</summary>
    public PeerClient Peers { get; }

    /// <summary>The client of the membership table.</summary>
    public MembersClient Members { get; }

    /// <summary>The users; null if the cluster has none.</summary>
    public Authenticator? Users { get; }

    /// <summary>The node's addresses and data directory; null in a silo without a node, and until a seed has named it.</summary>
    public ConfiguredNode? Self { get; private set; }

    /// <summary>The node's log and replicas; null until they are open, and in a silo without a node.</summary>
    public NodeService? Service => _service;

    /// <summary>The cluster's description; null until it is found, and if a separate cluster stores the data.</summary>
    public ClusterDescription? Description { get; private set; }

    /// <summary>The reason why the start waits, or has waited last; null if it has not.</summary>
    public string? Waiting => _founding?.Waiting is { } others ? $"waits {others}" : _waiting;

    /// <summary>Called when the node was removed from the cluster, and when its disk has failed. Must return at once.</summary>
    public Action<NodeEnd>? Ended { get; set; }

    /// <summary>Called with the reason when the node was stopped because its store is a second one. Must return at once.</summary>
    public Action<string>? Superseded { get; set; }

    /// <summary>Whether the node is in no configured list, and has found its own name and address.</summary>
    public bool IsUnlisted { get; private set; }

    /// <summary>Whether the cluster's own nodes keep the membership table, and <see cref="Members"/> reaches it.</summary>
    public bool HasTable => Plan is { OpensNode: true, Connection: null };

    /// <summary>The subject of log messages.</summary>
    public string Name => Self is { } node ? $"Node {node.Name}" : Plan.HostsNode ? "This node" : "A silo without a node";

    /// <summary>Takes the peer port and the data directory, finds or creates the cluster, and recovers the log. It runs once.</summary>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public Task OpenAsync(CancellationToken cancellationToken)
    {
        // Recovery reads the whole log, so it runs on another thread.
        lock (_lock) return _opening ??= Task.Run(() => OpenOnceAsync(cancellationToken), CancellationToken.None);
    }

    /// <summary>
    /// Opens the node, waits until the membership table has a majority, retires the node's earlier silos, and waits until this machine's
    /// clock is right. The silo may join afterwards. It runs once.
    /// </summary>
    /// <exception cref="ClusterException">The node was removed from the cluster, or another machine also runs it.</exception>
    public Task PrepareToJoinAsync(CancellationToken cancellationToken) => _preparing ??= PrepareOnceAsync(cancellationToken);

    /// <summary>Reads the users from the membership table.</summary>
    public Task LearnUsersAsync(CancellationToken cancellationToken) => _follower?.LearnUsersAsync(cancellationToken) ?? Task.CompletedTask;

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
        _service?.Kill();
        _transport.Dispose();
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
        _certificateMetrics?.Dispose();
        if (_server is not null) await _server.DisposeAsync().ConfigureAwait(false);
    }

    private async Task OpenOnceAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        if (Plan.DescribeOpenPorts() is { } ports) LogOpenPorts(_logger, ports);
        if (Plan.Connection is not null) return;
        if (!Plan.HostsNode)
        {
            Description = await DescriptionFinder.FindAsync(Peers, OnWaiting, TimeProvider.System, either.Token).ConfigureAwait(false);
            return;
        }

        (ConfiguredNode self, bool mayCreate) = await FindNodeAsync(either.Token).ConfigureAwait(false);
        Self = self;
        Reception.RefuseSecondStore(self);
        Description = await FindClusterAsync(self, mayCreate, either.Token).ConfigureAwait(false);
        either.Token.ThrowIfCancellationRequested();
        await OpenNodeAsync(self, Description).ConfigureAwait(false);
    }

    private async Task<FoundNode> FindNodeAsync(CancellationToken cancellationToken)
    {
        if (Self is { } configured) return new FoundNode(configured, MayCreate: true);
        // The seed's list replaces the configuration, so look the node up afterwards.
        string? name = Plan.Join is null or { SeedsAreListed: true, IsOutsideList: false }
            ? await SeedList.FindNodeAsync(Plan, Peers, OnWaiting, TimeProvider.System, cancellationToken).ConfigureAwait(false)
            : null;
        if (name is not null) return new FoundNode(Peers.Configuration.Find(name), MayCreate: true);
        IsUnlisted = true;
        return await new NodeFinder(Plan.Join!, Peers, TimeProvider.System).FindAsync(OnWaiting, cancellationToken).ConfigureAwait(false);
    }

    private async Task<ClusterDescription> FindClusterAsync(ConfiguredNode self, bool mayCreate, CancellationToken cancellationToken)
    {
        Founding founding = _founding = new Founding(Peers, self, TimeProvider.System, _loggers.CreateLogger<Founding>())
        {
            AllowsInsecure = Plan.AllowsInsecure, DataDirectory = Plan.DataDirectory, MayCreate = mayCreate,
            HighestVersion = new(() => Plan.HighestVersionOf(self)),
            GreetingWait = Plan is { HasApplication: true, Configuration.SendsTls: true } ? GreetingWait : TimeSpan.Zero,
        };
        _responder = new PeerService(Peers, founding)
        {
            Users = Users, Node = () => Service, Admission = Plan.HasApplication ? new Admission(Peers, Members) : null,
            Reception = !Plan.HasApplication ? null : new Reception(self, Peers, founding, _loggers.CreateLogger<Reception>())
            {
                FollowsSenders = IsUnlisted, Stop = reason => Superseded?.Invoke(reason),
            },
        };
        Peers.Local = (self.Name, _responder);
        Peers.Refusals.Logger = _loggers.CreateLogger<ClusterCertificates>();
        if (Peers.Certificates is { } certificates) _certificateMetrics = new CertificateMetrics(self.Name, certificates);
        if (Plan.Description is { } known) founding.Know(known);
        else
        {
            ILogger logger = _loggers.CreateLogger<NodeFollower>();
            _follower = new(self, Peers, Members, () => Service?.Nodes, Users, TimeProvider.System, logger)
            {
                KeepsAll = Plan.HasSeeds || IsUnlisted, IsUnlisted = IsUnlisted,
            };
            _follower.Load();
            founding.Load();
        }

        if (Plan.HasPeers)
        {
            // The node's name may have another address on other machines than on this one, so listen on both.
            IPAddress named = Plan.LooksUpOwnName
                ? await OwnAddress.LookUpAsync(self, cancellationToken).ConfigureAwait(false)
                : self.Address;
            // Processes on the same machine may join by localhost.
            bool hasOnePublicAddress = IsUnlisted && named.Equals(self.Address) && !IPAddress.IsLoopback(named);
            if (hasOnePublicAddress && PortClaims.IsFree(IPAddress.Loopback, self.Peer)) named = IPAddress.Loopback;
            _server = new PeerServer(Peers, _responder);
            await _server.StartAsync(self, Plan.ConfigureLogging, cancellationToken, named).ConfigureAwait(false);
        }

        return await founding.FindAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task OpenNodeAsync(ConfiguredNode self, ClusterDescription description)
    {
        NodeServiceOptions options = new() { Node = self.Name, DataDirectory = self.Data };
        MemoryBudget budget = new(NodeServiceOptions.ProcessHeapBytes, Plan.HasApplication);
        if (Plan.IsEmbedded) budget = budget with { Nodes = Plan.Configuration.Nodes.Count, Copies = description.Nodes.Count };
        options = budget.Apply(options, Plan.MemoryBudgetBytes ?? self.MemoryBudgetBytes ?? Plan.Configuration.MemoryBudgetBytes);
        options = Plan.ConfigureNode?.Invoke(options) ?? options;
        NodeService service = await NodeService.OpenAsync(options, description, _transport, _logger).ConfigureAwait(false);
        service.IsRemoved = node => Peers.Configuration.Removed.Contains(node);
        service.DescribeSecurity = () => (Peers.Certificates?.Expiry, Users is { Secret: not null, HasUsers: false });
        service.Zone = Plan.Zone ?? self.Zone;
        service.LacksTracker = Plan.MapReduce is null;
        Serve(service);
    }

    private void Serve(NodeService service)
    {
        (_service, _responder!.Raft) = (service, service.Raft);
        if (service.Raft is { } raft) _ = WatchDiskAsync(raft);
    }

    private async Task PrepareOnceAsync(CancellationToken cancellationToken)
    {
        await OpenAsync(cancellationToken).ConfigureAwait(false);
        if (Plan.Connection is not null) return;
        // An embedded cluster has waited for the table. Elsewhere the table may lose its majority again between two steps.
        if (Plan.IsEmbedded) await IntroduceAsync(cancellationToken).ConfigureAwait(false);
        else await MembersClient.RepeatAsync(() => IntroduceAsync(cancellationToken), OnWaiting).ConfigureAwait(false);
    }

    private async Task IntroduceAsync(CancellationToken cancellationToken)
    {
        // The nodes of an embedded cluster have one clock and one list of nodes.
        bool hasRemotePeers = Plan.HasPeers && !Plan.IsEmbedded;
        if (!Plan.IsEmbedded) await Members.WaitAsync(OnWaiting, cancellationToken).ConfigureAwait(false);
        if (Self is { } self && Service is { } service)
        {
            if (hasRemotePeers)
                await DuplicateNode.RefuseAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
            if (IsUnlisted)
                await DuplicateNode.RefuseAnnouncedAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
            if (_follower is { } follower)
            {
                await follower.RefreshAsync(cancellationToken).ConfigureAwait(false);
                await follower.AnnounceAsync(cancellationToken).ConfigureAwait(false);
            }

            // This process holds the lock of the node's only directory. So every earlier silo has ended, and no probes are needed.
            await Members.RetireSilosAsync(self.Name, cancellationToken).ConfigureAwait(false);
        }

        if (hasRemotePeers)
            await SiloClock.WaitAsync(Peers, Members, Self?.Name, OnWaiting, TimeProvider.System, cancellationToken).ConfigureAwait(false);
    }

    private async Task CloseOnceAsync(Task opening)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        // The directory stays locked until a running recovery has ended.
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_responder is not null) _responder.Raft = null;
        if (Plan.OpensNode && _service is { } service) await service.DisposeAsync().ConfigureAwait(false);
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
        Ended?.Invoke(new NodeEnd(NodeState.Failed, reason));
    }

    private void OnWaiting(string reason)
    {
        _waiting = reason;
        if (_waitLog.IsDue(reason)) LogWaiting(_logger, Name, reason);
    }

    [LoggerMessage(51, LogLevel.Warning, "{Silo} waits before it can join: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string silo, string reason);

    [LoggerMessage(101, LogLevel.Warning, "{Problem}")]
    private static partial void LogOpenPorts(ILogger logger, string problem);
}
