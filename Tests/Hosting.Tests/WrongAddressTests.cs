using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Addresses that lead to another node, to none, or to a port that is taken.</summary>
[Slow]
public sealed class WrongAddressTests
{
    [Fact]
    public async Task ConnectionToAnotherNode_IsDropped_SoThatTheNameIsLookedUpAgain()
    {
        await using ApplicationSilos silos = new(2);
        await silos.StartAllAsync(static _ => { });
        // This port stands for a DNS name: the first connection reaches n1, and later ones n2.
        using TcpListener name = new(IPAddress.Loopback, 0);
        name.Start();
        _ = Task.Run(async () =>
        {
            for (int silo = 0; ; silo = 1) _ = RelayAsync(await name.AcceptTcpClientAsync(), silos.PortsOf(silo)[2]);
        });
        ClusterConfiguration cluster = silos.ServicesOf(0).GetRequiredService<PeerClient>().Configuration;
        ConfiguredNode second = cluster.Find("n2") with { Peer = ((IPEndPoint)name.LocalEndpoint).Port };
        using PeerClient peers = new(cluster, TimeProvider.System);

        await Eventually.Holds("n2 answers", async () => await Record.ExceptionAsync(
            () => peers.SendAsync(second, HttpMethod.Get, PeerProtocol.NodesPath, null, Eventually.Timeout, default)) is null);
    }

    [Fact]
    public void NodeWithAName_IsTriedAtItsSilosAddress_UntilThatFails()
    {
        IPAddress? silo = IPAddress.Loopback;
        PeerPlaces places = new() { FindSilo = _ => silo };
        ConfiguredNode node = new() { Name = "n1", Host = "shop-0.test", Silo = 0, Gateway = 0, Http = 0, Peer = 1, Data = "" };
        Assert.Equal("shop-0.test", places.Find(node).Host);

        places.Avoid(node, places.Find(node));
        Assert.Equal("127.0.0.1", places.Find(node).Host);
        silo = null;
        Assert.Equal("127.0.0.1", places.Find(node).Host);

        for (int failure = 0; failure < 2; failure++)
        {
            places.Avoid(node, places.Find(node));
            Assert.Equal("shop-0.test", places.Find(node).Host);
        }
    }

    [Fact]
    public async Task Client_ThatFailsAtANodesName_ConnectsDirectlyAtItsSilosAddress()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(options => options.Nodes[0] = FormattableString.Invariant($"localhost:{silos.PortsOf(0)[2]}"));
        ClerkConnectionOptions options = new() { ClusterId = ClusterOptions.DefaultClusterId };
        options.Gateways.Add(FormattableString.Invariant($"127.0.0.1:{silos.PortsOf(0)[1]}"));
        options.Clerk.OperationTimeout = Eventually.Timeout;
        await using ClerkConnection remote = new(options, TimeProvider.System, null);
        await remote.Clerk.PutAsync("a", "1");
        await Eventually.Holds("the node is known", () => remote.Directory.FindPeerPort("n1") is not null);

        remote.Directory.ReportUnreachable("n1", new UriBuilder(Uri.UriSchemeHttp, "localhost", silos.PortsOf(0)[2]).Uri);

        Assert.Equal("127.0.0.1", remote.Directory.FindPeerPort("n1")!.Host);
    }

    [Theory]
    [InlineData("urls")]
    [InlineData("Kestrel:Endpoints:Web:Url")]
    [InlineData(null)]
    public async Task SecondProcess_WhoseWebPortIsTaken_AddsNoNode(string? setting)
    {
        await using ApplicationSilos silos = new();
        ApplicationSilos.Silo first = await silos.Begin("a").StartedAsync();
        using TcpListener web = new(IPAddress.Loopback, 0);
        web.Start();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Configuration["Orleans:ServiceId"] = silos.ServiceId;
        if (setting is null) builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(web.LocalEndpoint));
        else builder.Configuration[setting] = $"http://{web.LocalEndpoint}";
        int port = Ports.FindRun(2);
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1)
            .UseQuorleans(options => (options.DataDirectory, options.Port) = (silos.DataOf("a"), silos.Port)));
        await using WebApplication second = builder.Build();

        Assert.Equal(ClusterError.PortInUse, (await Assert.ThrowsAsync<ClusterException>(() => second.StartAsync())).Error);

        Assert.Single(first.Node.Peers.Configuration.Nodes);
        Assert.Single(Directory.GetDirectories(silos.DataOf("a")));
    }

    private static async Task RelayAsync(TcpClient accepted, int port)
    {
        using TcpClient client = accepted, node = new();
        await node.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(client.GetStream().CopyToAsync(node.GetStream()), node.GetStream().CopyToAsync(client.GetStream()));
    }
}
