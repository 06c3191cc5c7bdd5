using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Quorleans.Clerk;
using Quorleans.HostingParts.Tests.World;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>The connections between peer ports that carry Raft's messages.</summary>
public sealed class NodeTransportTests
{
    private static readonly GroupId Group = new("g1", 1);
    private static readonly Member N1 = new(new MemberId(1), "n1", Guid.NewGuid());

    // These nodes have no silos, and HTTP/2 carries only members. So only direct connections can have done it.
    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AllGroupsElectLeaders_OverDirectConnections(bool hasTls)
    {
        await using TableCluster cluster = await TableCluster.StartAsync(hasTls: hasTls);
        await AllFollowLeadersAsync(cluster);
    }

    // A link to the node at a peer's former address would stay open, and the peer would never hear of its leader.
    [Fact, Slow]
    public async Task AllGroupsElectLeaders_AfterNodesHaveTakenOverEachOthersAddresses()
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        await cluster.KillAsync("n1", "n2", "n3");
        cluster.Rotate();
        await cluster.StartAsync("n1", "n2", "n3");
        await AllFollowLeadersAsync(cluster);
    }

    [Fact]
    public async Task APeer_IsFoundByItsName()
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        Uri place = new UriBuilder(Uri.UriSchemeHttp, "localhost", cluster.Configuration.Find("n1").Peer).Uri;
        Guid id = cluster["n1"].Report().ClusterId!.Value;
        Assert.True((await ConnectAsync(place, id, "n1"))!.IsOpen);
        foreach ((Guid otherId, string otherName) in ((Guid, string)[])[(id, "n2"), (id, "n"), (id, "n10"), (Guid.NewGuid(), "n1")])
            Assert.True((await Assert.ThrowsAsync<DirectConnectionException>(() => ConnectAsync(place, otherId, otherName))).IsOtherNode);
    }

    // An exception that leaves the thread of the link ends a node's process.
    [Theory, Slow]
    [InlineData(false, 600, 12)]
    [InlineData(true, 60, 2000)]
    public async Task AnAttemptToConnect_CanBeCancelledAtAnyMoment(bool hasTls, int attempts, int spins)
    {
        await using TableCluster cluster = await TableCluster.StartAsync(hasTls: hasTls);
        DirectTarget target = new("n1", cluster.Configuration.Find("n1").PeerUri, cluster["n2"].Peers.Certificates);
        Guid id = cluster["n1"].Report().ClusterId!.Value;
        (int connected, int escaped) = (0, 0);
        void Count(object sender, UnhandledExceptionEventArgs e) => Interlocked.Increment(ref escaped);
        AppDomain.CurrentDomain.UnhandledException += Count;
        for (int i = 0; i < attempts; i++)
        {
            using CancellationTokenSource stop = new();
            Task<OutgoingConnection?> attempt = NodeTransport.ConnectAsync(target, id, stop.Token);
            Thread.SpinWait(i * spins);
            await stop.CancelAsync();
            try
            {
                (await attempt)?.Close();
                connected++;
            }
            catch (OperationCanceledException)
            {
                // The cancellation was in time.
            }
        }

        AppDomain.CurrentDomain.UnhandledException -= Count;
        Assert.Equal(0, escaped);
        Assert.InRange(connected, 0, attempts - 1);
    }

    [Fact]
    public async Task AServerThatHasNotStarted_CanBeDisposed()
    {
        using PeerClient peers = new(ClusterOf(1), TimeProvider.System);
        PeerListener listener = new(new DirectServer("n1", peers, null!), new PendingHandshakes(peers.Refusals, TimeProvider.System));
        await listener.DisposeAsync();
        Assert.Null(await listener.AcceptAsync());
    }

    [Fact]
    public async Task MessagesUseTheOtherTransport_WhileAPeerSpeaksOnlyHttp()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0, static listen => listen.Protocols = HttpProtocols.Http2));
        await using WebApplication earlier = builder.Build();
        await earlier.StartAsync();
        using PeerClient peers = new(ClusterOf(new Uri(earlier.Urls.Single()).Port), TimeProvider.System) { ClusterId = Guid.NewGuid() };
        Assert.Null(await ConnectAsync(peers.Configuration.Nodes[0].PeerUri, Guid.NewGuid(), "n1"));
        OtherTransport others = new();
        using NodeTransport transport = Open(peers, others);
        for (byte i = 0; i < 10; i++) Assert.Equal([i], await SendAsync(transport, i));
        Assert.Equal(10, others.Frames.Count);
    }

    [Fact]
    public async Task MessagesUseTheOtherTransport_WhileAPeerIsDown()
    {
        using TcpListener free = new(IPAddress.Loopback, 0);
        free.Start();
        int port = ((IPEndPoint)free.LocalEndpoint).Port;
        free.Stop();
        using PeerClient peers = new(ClusterOf(port), TimeProvider.System) { ClusterId = Guid.NewGuid() };
        using NodeTransport transport = Open(peers, new OtherTransport());
        Assert.Equal([1], await SendAsync(transport, 1));
        Assert.Equal([2], await SendAsync(transport, 2));
    }

    // A leader whose silo is not up could not be reached by clients.
    [Theory, Slow]
    [InlineData(RaftTransport.Direct, false)]
    [InlineData(RaftTransport.GrainCalls, true)]
    public async Task OnlyMembersUsesDirectConnections_ByDefault_AndWhileASiloIsNotUp(RaftTransport option, bool areSilosUp)
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        OtherTransport others = new();
        PeerClient peers = cluster.Peers(cluster.Configuration with { RaftTransport = option });
        peers.ClusterId = cluster["n1"].Report().ClusterId;
        using NodeTransport transport = Open(peers, others, areSilosUp);
        GroupId members = new(GroupNames.Members, 1);
        // The node refuses the frame: over HTTP/2 with an error, and on a direct connection with an empty response.
        Task<byte[]> SendToMembersAsync() => transport.SendAsync(members, N1, MessageKind.AppendEntries, [1]);
        await Assert.ThrowsAsync<PeerException>(SendToMembersAsync);
        await Eventually.Holds("members has a direct connection", async () => await SendToMembersAsync() is [], Expected.Of<PeerException>);
        Assert.Empty(others.Frames);
        Assert.Equal((false, true), (transport.CanBatch(members), transport.CanBatch(Group)));
        Assert.Equal([2], await SendAsync(transport, 2));
        Assert.Equal([[1], [2]], await transport.SendBatchAsync("n1", [new GroupFrame(new GroupId(GroupNames.Members, 1), [1]), new GroupFrame(Group, [2])]));
    }

    [Fact]
    public async Task RequestsEnd_WhenThePeerEndsTheConnection()
    {
        using TcpListener peer = new(IPAddress.Loopback, 0);
        peer.Start();
        Guid cluster = Guid.NewGuid();
        Task<OutgoingConnection?> connecting =
            ConnectAsync(ClusterOf(((IPEndPoint)peer.LocalEndpoint).Port).Nodes[0].PeerUri, cluster, "n1");
        using (Socket accepted = await peer.AcceptSocketAsync())
        {
            accepted.Send(DirectProtocol.Introduce(cluster, "n1"));
            OutgoingConnection link = (await connecting.WaitAsync(Eventually.Timeout))!;
            Task<byte[]> single = link.SendAsync([1, 2, 3]);
            Task<byte[][]> several = link.SendBatchAsync([[1], [2]]);
            Assert.False(single.IsCompleted || several.IsCompleted);
            accepted.Close();
            Assert.Empty(await single.WaitAsync(Eventually.Timeout));
            Assert.All(await several.WaitAsync(Eventually.Timeout), static answer => Assert.Empty(answer));
            Assert.False(link.IsOpen);
            Assert.Empty(await link.SendAsync([1]));
        }
    }

    private static async Task AllFollowLeadersAsync(TableCluster cluster)
    {
        foreach (string group in (string[])[GroupNames.Members, GroupNames.Controller, "g1"])
            await Eventually.Holds($"{group} has a leader that all follow", async () => await LeaderOf(cluster["n1"], group) is { } leader
                && await LeaderOf(cluster["n2"], group) == leader && await LeaderOf(cluster["n3"], group) == leader);
    }

    private static Task<OutgoingConnection?> ConnectAsync(Uri place, Guid cluster, string node) =>
        NodeTransport.ConnectAsync(new(node, place), cluster, default).WaitAsync(Eventually.Timeout);

    private static NodeTransport Open(PeerClient peers, IRaftTransport grains, bool areSilosUp = true)
    {
        NodeTransport transport = new(peers);
        transport.ConnectGrains(grains, _ => areSilosUp);
        return transport;
    }

    private static async Task<string?> LeaderOf(TableNode node, string group) => (await node.StateAsync(group))?.Leader;

    private static Task<byte[]> SendAsync(NodeTransport transport, byte content) =>
        transport.SendAsync(Group, N1, MessageKind.AppendEntries, [content]).WaitAsync(Eventually.Timeout);

    private static ClusterConfiguration ClusterOf(int port) => new()
    {
        Cluster = "test", Nodes = [new ConfiguredNode { Name = "n1", Silo = 1, Gateway = 2, Http = 3, Peer = port, Data = "none" }], Members = ["n1"], Replicas = ["n1"],
        RaftTransport = RaftTransport.Direct,
    };

    private sealed class OtherTransport : IRaftTransport
    {
        public ConcurrentQueue<byte[]> Frames { get; } = new();

        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame)
        {
            Frames.Enqueue(frame);
            return Task.FromResult(frame);
        }

        public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => Task.FromResult(Array.ConvertAll(frames, static frame => frame.Bytes));
    }
}
