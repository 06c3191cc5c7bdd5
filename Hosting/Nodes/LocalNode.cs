using System.Net;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// A node before its silo starts: its peer port, log and replicas, and its share in the membership table. <see cref="SiloNode"/> calls the methods in the order
/// of this file. The rest is <see cref="NodeLifecycle"/>'s.
/// </summary>
internal sealed class LocalNode : IAsyncDisposable
{
    private readonly QuorleansOptions _options;
    private readonly SiloPlan _plan;
    private readonly PeerService _answers;
    private readonly PeerServer? _server;
    private readonly Founding _founding;
    private readonly NodeFollower _follower;
    private readonly CertificateMetrics? _certificateMetrics;
    private LinkedTransport? _links;
    private Task? _opening;

    /// <summary>Prepares a node. Nothing is created and nothing listens before <see cref="OpenAsync"/>.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="plan">Whether it has a peer port, and whether the configuration names only some other nodes.</param>
    /// <param name="options">The options of its silo.</param>
    /// <param name="peers">The connections to the other nodes.</param>
    /// <param name="members">The client of the membership table.</param>
    /// <param name="loggers">Creates loggers.</param>
    public LocalNode(string name, SiloPlan plan, QuorleansOptions options, PeerClient peers, MembersClient members, ILoggerFactory loggers)
    {
        (_options, _plan, Peers, Members) = (options, plan, peers, members);
        Self = peers.Configuration.Find(name);
        _founding = new Founding(peers, Self, TimeProvider.System, loggers.CreateLogger<Founding>())
        {
            AllowsInsecure = options.Host?.AllowsInsecure ?? true, DataDirectory = plan.DataDirectory,
        };
        _answers = new PeerService(peers, _founding) { Users = options.Host?.Users, Node = () => Service };
        // Before the replicas are open and after they have closed, the peer port answers that the node is not ready.
        Hosted = new HostedNode(loggers.CreateLogger<LocalNode>(), raft => _answers.Raft = raft);
        _server = plan.HasPeers ? new PeerServer(peers, _answers) : null;
        _follower = new NodeFollower(Self, peers, members, () => Service?.Nodes, options.Host?.Users, TimeProvider.System, loggers.CreateLogger<NodeFollower>()) { KeepsAll = plan.HasSeeds };
        peers.Local = (Self.Name, _answers);
        if (peers.Certificates is not { } certificates) return;
        certificates.Refusals.Logger = loggers.CreateLogger<ClusterCertificates>();
        _certificateMetrics = new CertificateMetrics(Self.Name, certificates);
    }

    /// <summary>Its addresses and its data directory.</summary>
    public ConfiguredNode Self { get; }

    /// <summary>The connections to the other nodes.</summary>
    public PeerClient Peers { get; }

    /// <summary>The client of the membership table.</summary>
    public MembersClient Members { get; }

    /// <summary>Its log and replicas, for the silo's life cycle.</summary>
    public HostedNode Hosted { get; }

    /// <summary>Its log and replicas, once it is open.</summary>
    public NodeService? Service => Hosted.Service;

    /// <summary>The cluster's description, once the node is open.</summary>
    public ClusterDescription? Description { get; private set; }

    /// <summary>A sentence that names the nodes for which the start waits; null if it does not wait.</summary>
    public string? Waiting => _founding.Waiting;

    /// <summary>Takes the peer port and the data directory, finds or creates the cluster, and recovers the log. Later calls wait for the first one.</summary>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public Task OpenAsync(CancellationToken cancellationToken) => _opening ??= OpenOnceAsync(cancellationToken);

    /// <summary>Waits until the membership table has a majority, retires the node's earlier silos, and waits until this machine's clock is right. The silo may join afterwards.</summary>
    /// <param name="waiting">Called from time to time with the reason for the wait.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClusterException">The node was removed from the cluster, or another machine also runs it.</exception>
    public async Task PrepareToJoinAsync(Action<string> waiting, CancellationToken cancellationToken)
    {
        if (IsEmbedded) return;
        await Members.WaitAsync(waiting, cancellationToken).ConfigureAwait(false);
        if (Service is { } service && _server is not null) await DuplicateNode.RefuseAsync(Self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
        await _follower.RefreshAsync(cancellationToken).ConfigureAwait(false);
        await _follower.AnnounceAsync(cancellationToken).ConfigureAwait(false);
        // This process holds the lock of the node's directory, and no process uses another directory for the node. So every earlier silo has ended, and no probes are needed.
        await Members.RetireSilosAsync(Self.Name, cancellationToken).ConfigureAwait(false);
        if (_server is not null) await SiloClock.WaitAsync(Peers, Members, Self.Name, waiting, TimeProvider.System, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Follows the list of nodes. Ends when this one was removed from the cluster.</summary>
    public Task FollowAsync(CancellationToken cancellationToken) => _follower.RunAsync(cancellationToken);

    /// <summary>Reads the users now.</summary>
    public Task LearnUsersAsync(CancellationToken cancellationToken) => _follower.LearnUsersAsync(cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Hosted.DisposeAsync().ConfigureAwait(false);
        _links?.Dispose();
        _certificateMetrics?.Dispose();
        if (_server is not null) await _server.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Whether all nodes are in this process. They need no list of nodes, and the membership table is not theirs.</summary>
    private bool IsEmbedded => _options.Host?.Description is not null;

    private async Task OpenOnceAsync(CancellationToken cancellationToken)
    {
        ClusterDescription description = Description = _options.Host?.Description is { } known ? known() : await FindClusterAsync(cancellationToken).ConfigureAwait(false);
        NodeServiceOptions service = new() { Node = Self.Name, DataDirectory = Self.Data };
        MemoryBudget budget = new(NodeServiceOptions.ProcessHeapBytes, HasApplication: _options.Host is null);
        if (IsEmbedded) budget = budget with { Nodes = _plan.Configuration.Nodes.Count, Copies = description.Nodes.Count };
        service = budget.Apply(service, _options.MemoryBudgetBytes ?? Self.MemoryBudgetBytes ?? _plan.Configuration.MemoryBudgetBytes);
        service = _options.ConfigureNode?.Invoke(service) ?? service;
        await Hosted.OpenAsync(service, description, Link, cancellationToken).ConfigureAwait(false);
        if (Service is not { } open) return;
        open.IsRemoved = node => Peers.Configuration.Removed.Contains(node);
        open.DescribeSecurity = () => (Peers.Certificates?.Expiry, _options.Host?.Users is { Secret: not null, HasUsers: false });
    }

    private async Task<ClusterDescription> FindClusterAsync(CancellationToken cancellationToken)
    {
        await Task.Run(() =>
        {
            _follower.Load();
            _founding.Load();
        }, cancellationToken).ConfigureAwait(false);
        if (_server is not null)
        {
            // The node's name may have another address on other machines than on this one. So listen on the silo's address, and on the one that this machine finds.
            IPAddress named = _plan.LooksUpOwnName ? await OwnAddress.LookUpAsync(Self, cancellationToken).ConfigureAwait(false) : Self.Address;
            await _server.StartAsync(Self, _options.Host?.ConfigureLogging, cancellationToken, named).ConfigureAwait(false);
        }

        return await _founding.FindAsync(cancellationToken).ConfigureAwait(false);
    }

    private IRaftTransport Link(IRaftTransport grains)
    {
        if (IsEmbedded) return grains;
        HttpRaftTransport others = new(Peers, KeyValue.GroupNames.Members, grains);
        // Links are not encrypted, so a cluster with certificates does not use them.
        return Peers.AllowsLinks ? _links = new LinkedTransport(Peers, others, IsUp) : others;
    }

    private bool IsUp(string node) => Hosted.Silos is { } silos && silos.TryFind(node, out _) && silos.TryFind(Self.Name, out _);
}
