using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Grains.Raft;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The receivers of beacons, and the stores that a beacon stops.</summary>
public sealed class BeaconTests : IAsyncDisposable
{
    private readonly ApplicationSilos _silos = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _silos.DisposeAsync();

    [Fact, Slow]
    public async Task FirstNode_AtAnotherAddress_GetsBeaconsByTheNameInJoin()
    {
        ConfiguredNode replacement = FirstNode(slot: 2);
        ApplicationSilos.Silo first = await _silos.BeginSecured("a", 0).StartedAsync();
        await _silos.BeginSecured("b", 1, FormattableString.Invariant($"{_silos.First},localhost:{replacement.Peer}")).StartedAsync();

        // The replacement knows no other node, and no node knows its address.
        using PeerClient peers = Alone(replacement);
        Bootstrapper bootstrap = new(peers, replacement, PeerDiscovery.Joining, TimeProvider.System);
        BeaconReceiver receiver = new(replacement, peers, bootstrap, NullLogger.Instance) { Stop = static _ => { } };
        await using PeerServer server = new(peers, new PeerService(peers, bootstrap) { Node = static () => null, Beacons = receiver });
        await server.StartAsync(replacement, logging: null, Stop);
        using CancellationTokenSource limit = new(Eventually.Timeout);
        Assert.Equal(first.Node.Description!.ClusterId, (await bootstrap.FindAsync(static _ => { }, limit.Token)).ClusterId);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void StoreOfOneNode_IsStoppedByAnotherCluster_UnlessItWasRecoveredFromThatCluster(bool isRecovered)
    {
        ConfiguredNode self = FirstNode(slot: 0);
        Directory.CreateDirectory(self.Data);
        using PeerClient peers = Alone(self);
        ClusterDescription other = NewCluster();
        Bootstrapper bootstrap = new(peers, self, PeerDiscovery.Alone, TimeProvider.System);

        // `recover` changes only the id in the description.
        bootstrap.Know(isRecovered ? other with { ClusterId = Guid.NewGuid(), Nodes = [.. other.Nodes] } : NewCluster());
        bool isStopped = false;
        BeaconReceiver receiver = new(self, peers, bootstrap, NullLogger.Instance) { Stop = _ => isStopped = true };
        NodeAddress from = new("n2", "127.0.0.1", 0, 0, 0, _silos.Port + PortClaims.Step);
        Beacon beacon = new("n1", from, other, new NodeAddresses([], [], [from]), HasMajority: true);
        Assert.True(receiver.Receive(beacon, new PeerSender(null, HasTls: true)).HasOtherStore);
        bool isRefused = Record.Exception(() => BeaconReceiver.RefuseSecondStore(self)) is ClusterException;
        Assert.Equal((!isRecovered, !isRecovered), (isStopped, isRefused));

        static ClusterDescription NewCluster() => new() { ClusterId = Guid.NewGuid(), Nodes = [new ClusterNode("n1", Guid.NewGuid())] };
    }

    private ConfiguredNode FirstNode(int slot) => new()
    {
        Name = "n1", Silo = 0, Gateway = 0, Http = 0, Peer = _silos.Port + (slot * PortClaims.Step), HasTls = true,
        Data = Path.Combine(_silos.DataOf("c"), "n1"),
    };

    private PeerClient Alone(ConfiguredNode node)
    {
        ClusterConfiguration cluster = new()
        {
            Cluster = _silos.ServiceId!, Nodes = [node], Members = [node.Name], Replicas = [node.Name], DataFolder = _silos.DataOf("c"),
            IsSilo = true,
        };
        return new PeerClient(cluster.WithSecret(ClusterSecret.Parse(_silos.Secret, "The secret"), TlsMode.Require), TimeProvider.System);
    }
}
