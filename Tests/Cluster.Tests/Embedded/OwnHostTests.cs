using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>Programs that host a node without <c>UseQuorleans</c>.</summary>
[Slow]
public sealed class OwnHostTests
{
    [Fact]
    public async Task SiloWithTheNodeOfItsCaller_ServesIt()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using TemporaryDirectory folder = new();
        using PortClaims claims = new();
        int[] ports = LoopbackPorts.ClaimFree(claims, 2);
        NodeOptions options = new() { Name = "n1", DataDirectory = Path.Combine(folder.Path, "n1"), SiloPort = ports[0], GatewayPort = ports[1] };
        ClusterDescription cluster = ClusterFile.Create(folder.Path, [options]);
        await using NodeService node = await NodeService.OpenAsync(new NodeServiceOptions { Node = "n1", DataDirectory = options.DataDirectory }, cluster, new NoTransport(), NullLogger.Instance);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "own" });
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        builder.UseOrleans(silo =>
        {
            silo.AddQuorleans(options);
            silo.Services.AddSingleton(node).AddSingleton<IMembershipTable>(new ProcessMembershipTable());
        });
        using IHost host = builder.Build();
        await host.StartAsync(cancel);
        await RequireStoreAsync(host.Services, cancel);
        await host.StopAsync(cancel);
    }

    [Fact]
    public async Task NodeProcess_ConfiguresItsSilo_AndServes()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using TemporaryDirectory folder = new();
        using PortClaims claims = new();
        int[] ports = LoopbackPorts.ClaimFree(claims, 4);
        ClusterConfiguration cluster = new()
        {
            Cluster = "own", Members = ["n1"], Replicas = ["n1"], Nodes = [new ConfiguredNode { Name = "n1", Silo = ports[0], Gateway = ports[1], Http = ports[2], Peer = ports[3], Data = folder.Path }],
        };
        await using NodeProcess node = new(new NodeProcessOptions { Configuration = cluster, Node = "n1", ConfigureSilo = static silo => silo.Services.AddSingleton("theirs") });
        await node.StartAsync(cancel);
        Assert.Equal("theirs", node.Services.GetRequiredService<string>());
        await RequireStoreAsync(node.Services, cancel);
        await node.StopAsync(cancel);
        Assert.Equal(NodeState.Stopped, (await node.Ended).State);
    }

    private static async Task RequireStoreAsync(IServiceProvider silo, CancellationToken cancel)
    {
        IClerk clerk = silo.GetRequiredService<IClerk>();
        await clerk.PutAsync("a", "1", cancel);
        Assert.Equal("1", await clerk.GetStringAsync("a", cancel));
    }

    private sealed class NoTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => throw new IOException("alone");

        public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => throw new IOException("alone");
    }
}
