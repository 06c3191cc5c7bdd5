using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.HostingParts.Tests.World;

/// <summary>A node without a silo: all that the membership table needs of it, on its real disk and at its real peer port.</summary>
internal sealed class TableNode : IAsyncDisposable
{
    private readonly PeerClient _peers;
    private readonly PeerServer _server;
    private readonly Bootstrapper _bootstrap;
    private readonly ConfiguredNode _self;
    private readonly CancellationTokenSource _stopping = new();
    private readonly NodeTransport _transport;
    private NodeService? _service;

    private TableNode(ClusterConfiguration configuration, string node, NodesAnswer known, TimeProvider time)
    {
        _self = configuration.Find(node);
        _peers = new PeerClient(configuration with { IsSilo = true, RaftTransport = RaftTransport.Direct }, TimeProvider.System);
        _peers.Learn(known);
        _bootstrap = new Bootstrapper(_peers, _self, PeerDiscovery.Listed, TimeProvider.System);
        Users = configuration.HasUsers ? new Authenticator(TimeProvider.System) : null;
        _server = new PeerServer(_peers, new PeerService(_peers, _bootstrap) { Node = () => _service, Users = Users }) { Time = time };
        _transport = new NodeTransport(_peers);
        _transport.ConnectGrains(new NoTransport(), static _ => true);
    }

    public string Name => _self.Name;

    public PeerClient Peers => _peers;

    public Authenticator? Users { get; }

    public NodeService Service => _service ?? throw new InvalidOperationException($"{Name} is not open.");

    /// <summary>Ends when the node has found or made its cluster, and runs its replicas.</summary>
    public Task Opened { get; private set; } = Task.CompletedTask;

    /// <summary>The condition for which it waits.</summary>
    public string? Waiting => _bootstrap.Waiting;

    public static async Task<TableNode> StartAsync(
        ClusterConfiguration configuration, string node, NodesAnswer known, TimeProvider? handshakeClock = null)
    {
        TableNode started = new(configuration, node, known, handshakeClock ?? TimeProvider.System);
        started._bootstrap.Load();
        await started._server.StartAsync(started._self, logging: null, CancellationToken.None);
        started.Opened = Task.Run(started.OpenAsync);
        return started;
    }

    /// <summary>Its report to others about the cluster's creation.</summary>
    public BootstrapReport Report() => _bootstrap.Report();

    /// <summary>The status of this node's replica of the group.</summary>
    public Task<ReplicaState?> StateAsync() => StateAsync(GroupNames.Members);

    /// <summary>The status of this node's replica of a group.</summary>
    public async Task<ReplicaState?> StateAsync(string group) => Service.Raft is { } raft ? await raft.GetStateAsync(group) : null;

    /// <summary>As kill -9 would: nothing is handed over or flushed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Opened.ContinueWith(static _ => { }, TaskScheduler.Default);
        _service?.Kill();
        await _server.DisposeAsync();
        if (_service is not null) await _service.DisposeAsync();
        _transport.Dispose();
        _peers.Dispose();
        _stopping.Dispose();
    }

    private async Task OpenAsync()
    {
        ClusterDescription description = await _bootstrap.FindAsync(static _ => { }, _stopping.Token);
        // A new log fills its segments with zeros, and the table needs little space.
        NodeServiceOptions options = new() { Node = Name, DataDirectory = _self.Data, LogSegmentBytes = 2 << 20 };
        _service = await NodeService.OpenAsync(options, description, _transport, NullLogger.Instance);
        _server.Raft = _service.Raft;
    }

    // The other groups need silos, which are not part of these tests.
    private sealed class NoTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => Task.FromException<byte[]>(new WebException("no silos here"));

        public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => Task.FromException<byte[][]>(new WebException("no silos here"));
    }
}
