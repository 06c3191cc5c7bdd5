using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.HostingParts.Tests;

public sealed class SeedListTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly int _port = Ports.FindRun(2);

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task NodeThatKnowsOneAddress_GetsTheListFromThere_AndKeepsItForAStartWithoutTheSeed()
    {
        await using (Node first = await Node.StartAsync(Plan("n1")))
        {
            Assert.Equal(MembersStatus.Done, await first.Members.ExecuteAsync(new AddNode(new MemberNode("n2", "127.0.0.1", 1, 2, 3, _port + 1)), TestContext.Current.CancellationToken));
            first.Peers.Learn(await first.Members.ReadNodesAsync(TestContext.Current.CancellationToken));
            await using Node second = await Node.StartAsync(Plan("n2"));
            Assert.Equal(_port + 1, second.Local.Self!.Peer);
        }

        using PeerClient peers = Client(Plan("n2"));
        Assert.Equal("n2", await SeedList.FindNodeAsync(Plan("n2"), peers, Fail, TimeProvider.System, TestContext.Current.CancellationToken));
        Assert.Equal([_port, _port + 1], peers.Configuration.Nodes.Select(static node => node.Peer).Order());
        Assert.Equal(["n1"], peers.Configuration.Members);
    }

    [Fact]
    public async Task WhileNoSeedAnswers_TheMessageNamesItsAddress()
    {
        FakeTimeProvider time = new();
        using CancellationTokenSource stop = new();
        using PeerClient peers = Client(Plan("n2"));
        string said = "";
        Task<string?> finding = SeedList.FindNodeAsync(Plan("n2"), peers, message => said = message, time, stop.Token);
        await Eventually.Holds("the wait is explained", () =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return said.Length > 0;
        });
        Assert.Contains($"It asks 127.0.0.1:{_port} for the list of nodes", said, StringComparison.Ordinal);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => finding);
    }

    /// <summary>Other processes connect to the address of the host name, not to the address that Orleans chose for the silo.</summary>
    [Fact]
    public async Task NodeOnLocalhost_ListensOnTheLoopback()
    {
        SiloPlan plan = Plan("n1", "localhost", IPAddress.Parse("127.0.0.2"));
        await using Node node = await Node.StartAsync(plan);
        using PeerClient other = Client(plan);
        Assert.NotEmpty((await other.AskAtAsync(
            IPAddress.Loopback, node.Local.Self!, PeerProtocol.AddressesPath, Eventually.Timeout,
            TestContext.Current.CancellationToken)).Bytes);
    }

    private static void Fail(string reason) => Assert.Fail(reason);

    private static PeerClient Client(SiloPlan plan) => new(plan.Configuration, TimeProvider.System) { HasSeeds = plan.Node is null };

    private SiloPlan Plan(string node, string host = "127.0.0.1", IPAddress? silo = null)
    {
        QuorleansOptions options = new() { DataDirectory = _folder.Path, Node = node };
        options.Nodes.Add(FormattableString.Invariant($"{host}:{_port}"));
        EndpointOptions endpoints = new() { AdvertisedIPAddress = silo ?? IPAddress.Loopback };
        return ApplicationPlan.Make(options, new ClusterOptions { ServiceId = "shop" }, endpoints, environment: null);
    }

    /// <summary>A node at its real port, without a silo.</summary>
    private sealed record Node(PeerClient Peers, MembersClient Members, NodeHost Local) : IAsyncDisposable
    {
        public static async Task<Node> StartAsync(SiloPlan plan)
        {
            PeerClient peers = Client(plan);
            MembersClient members = new(peers, TimeProvider.System);
            Node node = new(peers, members, new NodeHost(plan, peers, members, NullLoggerFactory.Instance));
            await node.Local.PrepareToJoinAsync(TestContext.Current.CancellationToken);
            Assert.Contains(nameof(StartStep.AwaitMajority), node.Local.Progress.Describe(), StringComparison.Ordinal);
            return node;
        }

        public async ValueTask DisposeAsync()
        {
            await Local.DisposeAsync();
            Peers.Dispose();
        }
    }
}
