using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>The time for which a direct connection outlasts the silence of its peer.</summary>
public sealed class SilentPeerTests : IDisposable
{
    private const int HeaderBytes = 16;
    private readonly FakeTimeProvider _time = new();
    private readonly TcpListener _peer = new(IPAddress.Loopback, 0);

    public SilentPeerTests() => _peer.Start();

    public void Dispose() => _peer.Dispose();

    [Theory]
    [InlineData(0, 1000)]
    [InlineData(6000, 7000)]
    public async Task RaftsConnection_EndsAfterASecond_AndThePatience(int patienceMs, int longestSilenceMs)
    {
        Guid cluster = Guid.NewGuid();
        Task<OutgoingConnection?> connecting = NodeTransport.ConnectAsync(NewTarget(patienceMs), cluster, default);
        await using NetworkStream accepted = new(await _peer.AcceptSocketAsync(), ownsSocket: true);
        await accepted.WriteAsync(DirectProtocol.Introduce(cluster, "n1"));

        await AssertEndsAfterAsync((await connecting.WaitAsync(Eventually.Timeout))!, longestSilenceMs);
    }

    [Theory]
    [InlineData(0, 2000)]
    [InlineData(6000, 8000)]
    public async Task ClerksConnection_EndsAfterTwoSeconds_AndThePatience(int patienceMs, int longestSilenceMs)
    {
        Task<ClientConnection?> connecting = ClientConnection.ConnectAsync(NewTarget(patienceMs), "test", credentials: null, default);
        await using NetworkStream accepted = new(await _peer.AcceptSocketAsync(), ownsSocket: true);
        await EchoAsync(accepted, DirectProtocol.GreetingBytes);
        await EchoAsync(accepted, HeaderBytes + ClientCodec.Hello("test", "n1", null).Length);

        await AssertEndsAfterAsync((await connecting.WaitAsync(Eventually.Timeout))!, longestSilenceMs);
    }

    // Without the bound, a tenth of a core would extend the wait by 2,240 ms. No stall of this process can add to that.
    [Fact, Slow]
    public async Task NodeInASmallContainer_PassesItsExtension_ToItsClerksAndConnections()
    {
        using TestDirectory data = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = data.Path, SiloPort = 0, GatewayPort = 0,
            ConfigureNode = static node => node with { Congestion = (() => 0, _ => false, () => false, ReadCpuCores: () => 0.1) },
        });
        await cluster.StartAsync();
        IServiceProvider silo = cluster.GetServices("n1")!;
        PeerClient peers = silo.GetRequiredService<PeerClient>();
        TaskCompletionSource<DirectTarget> dialed = new();
        using ConnectionPool<OutgoingConnection> pool = new(peers, peers.Refusals, mostDoublings: 0, (target, _) =>
        {
            dialed.SetResult(target);
            return Task.FromResult<OutgoingConnection?>(null);
        });

        pool.Find("n2");

        Assert.Equal(2000, silo.GetRequiredService<IHomeNode>().ExtensionMs);
        Assert.Equal(TimeSpan.FromSeconds(6), (await dialed.Task.WaitAsync(Eventually.Timeout)).ReadPatience());
    }

    private static async Task EchoAsync(Stream stream, int count)
    {
        byte[] bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes);
        await stream.WriteAsync(bytes);
    }

    private DirectTarget NewTarget(int patienceMs) =>
        new("n1", new Uri($"http://{_peer.LocalEndpoint}")) { Time = _time, ReadPatience = () => TimeSpan.FromMilliseconds(patienceMs) };

    private async Task AssertEndsAfterAsync(OutgoingConnection connection, int longestSilenceMs)
    {
        Task<byte[]> first = connection.SendAsync([1]);
        _time.Advance(TimeSpan.FromMilliseconds(longestSilenceMs));
        Task<byte[]> second = connection.SendAsync([2]);
        Assert.True(connection.IsOpen);

        _time.Advance(TimeSpan.FromMilliseconds(1));
        Task<byte[]> third = connection.SendAsync([3]);

        Assert.False(connection.IsOpen);
        Assert.All(await Task.WhenAll(first, second, third), Assert.Empty);
    }
}
