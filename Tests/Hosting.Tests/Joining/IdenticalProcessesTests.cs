using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;
using Silo = Quorleans.Tests.Shared.Clusters.ApplicationSilos.Silo;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes with the same settings on one machine.</summary>
[Slow]
public sealed class IdenticalProcessesTests
{
    // Other tests use Orleans' default ports at 127.0.0.1.
    private static readonly IPAddress Aside = IPAddress.Parse("127.0.0.69");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Processes_ThatStartTogether_ShareOneStore_AndFindTheirFoldersAgain()
    {
        await using ApplicationSilos silos = new();
        Silo[] all = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => silos.Begin("a").StartedAsync()));
        Assert.Equal(["n1", "n2", "n3"], all.Select(static silo => silo.Node.Self!.Name).Order());
        Assert.All(all, static silo => Assert.Equal(IPAddress.Loopback, silo.Node.Self!.Address));
        foreach (Silo silo in all) await silo.Clerk.AppendAsync("k", "x", Stop);
        await silos.HaveVotesAsync(all);
        (string, Guid)[] disks = DisksOf(all);
        await Task.WhenAll(all.Select(static silo => silo.StopAsync()));

        Silo alone = silos.Begin("a");
        await silos.LogsAsync("has the folders of 3 nodes, but no process runs n2, n3");
        Assert.False(alone.HasStarted);
        all = await Task.WhenAll(alone.StartedAsync(), silos.Begin("a").StartedAsync(), silos.Begin("a").StartedAsync());
        Assert.Equal(disks, DisksOf(all));

        // No node is at an address that the membership table has.
        await Task.WhenAll(all.Select(static silo => silo.StopAsync()));
        all = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => silos.Begin("a", MovePorts).StartedAsync()));
        Assert.Equal(disks, DisksOf(all));
        alone = all.Single(static silo => silo.Node.Self!.Name == "n1");

        // The folders beside the lost one show that a store exists.
        await alone.StopAsync();
        Directory.Delete(Path.Combine(silos.DataOf("a"), "n1"), recursive: true);
        alone = await silos.Begin("a", MovePorts).StartedAsync();
        Assert.Equal("n1", alone.Node.Self!.Name);
        Assert.Equal("xxx", await alone.Clerk.GetStringAsync("k", Stop));
        Assert.Equal(0, silos.CountInLog("second store"));

        static void MovePorts(QuorleansOptions options) => options.Port++;

        static (string, Guid)[] DisksOf(Silo[] all) =>
            [.. all.Select(static silo => (silo.Node.Self!.Name, silo.Node.Service!.NodeId)).Order()];
    }

    [Fact]
    public async Task Process_ThatOverlappedItsPredecessor_Ends_AndTakesItsFolderAtTheNextStart()
    {
        await using ApplicationSilos silos = new();
        Silo old = await silos.Begin("a").StartedAsync();
        await old.Clerk.PutAsync("k", "1", Stop);
        Silo next = await silos.Begin("a").StartedAsync();
        await old.StopAsync();
        await next.EndsAsync();
        Assert.Equal(1, silos.CountInLog("Start this process again; it then takes that folder"));
        next = await silos.Begin("a").StartedAsync();
        Assert.Equal(("n1", "1"), (next.Node.Self!.Name, await next.Clerk.GetStringAsync("k", Stop)));
    }

    [Fact]
    public async Task FolderOfANode_IsRefusedAsDataDirectory_UnlessItAlreadyHasAStoreInside()
    {
        await using ApplicationSilos silos = new();
        await (await silos.Begin("a").StartedAsync()).StopAsync();
        string node = Path.Combine(silos.DataOf("a"), "n1"), remedy = $"Name its parent, '{silos.DataOf("a")}'";
        Action<QuorleansOptions>[] modes =
        [
            static _ => { }, options => options.Nodes.Add(silos.First),
            options => (options.Secret, options.Join) = (silos.Secret, silos.First),
        ];
        foreach (Action<QuorleansOptions> mode in modes)
            Assert.Contains(remedy, await silos.Begin(node, mode).RefusedAsync(), StringComparison.Ordinal);
        ClusterException embedded = Assert.Throws<ClusterException>(() => new EmbeddedCluster(new() { DataDirectory = node }));
        Assert.Contains(remedy, embedded.Message, StringComparison.Ordinal);

        await (await silos.Begin("b").StartedAsync()).StopAsync();
        Directory.Move(Path.Combine(silos.DataOf("b"), "n1"), Path.Combine(node, "n1"));
        await silos.Begin(node).StartedAsync();
        Assert.Equal(1, silos.CountInLog("opened the existing store"));
    }

    [Fact]
    public async Task FolderAboveAStore_IsRefusedAsDataDirectory_UntilItHasAFolderForTheNode()
    {
        await using ApplicationSilos silos = new();
        string disk = silos.DataOf("disk"), store = Path.Combine(disk, "quorleans"), remedy = $"Name '{store}'";
        await (await silos.Begin(store).StartedAsync()).StopAsync();
        Action<QuorleansOptions>[] modes =
        [
            static _ => { }, options => options.Nodes.Add(silos.First),
            options => (options.Secret, options.Join) = (silos.Secret, silos.First),
        ];
        foreach (Action<QuorleansOptions> mode in modes)
            Assert.Contains(remedy, await silos.Begin(disk, mode).RefusedAsync(), StringComparison.Ordinal);
        ClusterException embedded = Assert.Throws<ClusterException>(() => new EmbeddedCluster(new() { DataDirectory = disk }));
        Assert.Contains(remedy, embedded.Message, StringComparison.Ordinal);

        Directory.CreateDirectory(Path.Combine(disk, "n1"));
        await silos.Begin(disk).StartedAsync();
    }

    [Fact]
    public async Task Process_ThatMayNotCreateAStore_IsRefusedWithAnEmptyFolder_AndOpensAnExistingStore()
    {
        await using ApplicationSilos silos = new();
        Assert.Contains("MayCreateStore is false", await silos.Begin("a", Forbid).RefusedAsync(), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(silos.DataOf("a")));
        await (await silos.Begin("a").StartedAsync()).StopAsync();
        await silos.Begin("a", Forbid).StartedAsync();

        static void Forbid(QuorleansOptions options) => options.MayCreateStore = false;
    }

    [Fact]
    public async Task OrleansDefaultPorts_StayWithOneProcess_AndTheOthersGetFreeOnes()
    {
        await using ApplicationSilos silos = new();
        IHost[] hosts = [.. Enumerable.Range(0, 3).Select(_ =>
        {
            HostApplicationBuilder builder = silos.CreateBuilder();
            builder.UseOrleans(static silo =>
                silo.UseQuorleans().Configure<EndpointOptions>(static options => options.AdvertisedIPAddress = Aside));
            return builder.Build();
        })];
        try
        {
            EndpointOptions[] all = await Task.WhenAll(
                hosts.Select(static host => Task.Run(() => host.Services.GetRequiredService<IOptions<EndpointOptions>>().Value, Stop)));
            Assert.Equal(6, all.SelectMany(static ports => (int[])[ports.SiloPort, ports.GatewayPort]).Distinct().Count());
            Assert.Single(all, static ports => ports is { SiloPort: 11111, GatewayPort: 30000 });
        }
        finally
        {
            foreach (IHost host in hosts) host.Dispose();
        }
    }

    [Theory]
    [InlineData(null, 11211, 30010)]
    [InlineData(30000, 11111, 30010)]
    [InlineData(11111, 11211, 30000)]
    public async Task SecondApplication_LeavesOnlyTheTakenPorts_AndNamesItsGateway(int? listening, int siloPort, int gatewayPort)
    {
        await using ApplicationSilos silos = new();
        using PortClaims claims = new();
        using TcpListener other = new(Aside, listening ?? 0);
        if (listening is null) Assert.True(claims.TryClaim(Aside, 11111) && claims.TryClaim(Aside, 30000));
        else other.Start();
        HostApplicationBuilder builder = silos.CreateBuilder();
        builder.UseOrleans(silo => silo.UseQuorleans(options => options.Port = silos.Port)
            .Configure<EndpointOptions>(static options => options.AdvertisedIPAddress = Aside));
        using IHost host = builder.Build();
        await host.StartAsync(Stop);
        EndpointOptions ports = host.Services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        await host.StopAsync(Stop);
        Assert.Equal((siloPort, gatewayPort), (ports.SiloPort, ports.GatewayPort));
        Assert.Equal(1, silos.CountInLog($"--gateway {Aside}:{gatewayPort}"));
    }

    [Fact]
    public async Task DefaultPorts_StayInTheOptions_WhileTheSiloListensOnThem()
    {
        await using ApplicationSilos silos = new();
        HostApplicationBuilder builder = silos.CreateBuilder();
        builder.UseOrleans(silo => silo.UseQuorleans(options => options.Port = silos.Port)
            .Configure<EndpointOptions>(static options => options.AdvertisedIPAddress = Aside));
        using IHost host = builder.Build();
        await host.StartAsync(Stop);
        EndpointOptions ports = host.Services.GetRequiredService<IOptionsFactory<EndpointOptions>>().Create(Options.DefaultName);
        await host.StopAsync(Stop);
        Assert.Equal((11111, 30000), (ports.SiloPort, ports.GatewayPort));
    }

    [Fact]
    public async Task Process_GoesOnInAMovedFolder_AndEndsWhenItIsDeleted()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells where an open file is.");
        await using ApplicationSilos silos = new();
        Silo silo = await silos.Begin("a").StartedAsync();
        Directory.Move(silos.DataOf("a"), silos.DataOf("bin"));
        await silos.LogsAsync("Move the folder back");
        await silo.Clerk.AppendAsync("k", "x", Stop);
        Assert.Equal("x", await silo.Clerk.GetStringAsync("k", Stop));
        Assert.Equal(0, silos.CountInLog("was deleted"));
        Directory.Delete(silos.DataOf("bin"), recursive: true);
        await silo.EndsAsync();
        Assert.Equal(1, silos.CountInLog("was deleted"));
    }

    [Fact]
    public async Task OrleansTestClusters_WorkWithTheirDefaults_AndKeepTheirDataApart()
    {
        await using InProcessTestCluster one = Build(new InProcessTestClusterBuilder()), other = Build(new InProcessTestClusterBuilder(1));
        await Task.WhenAll(one.DeployAsync(), other.DeployAsync());
        Assert.Equal(2, one.Silos.Count);
        foreach (InProcessSiloHandle silo in one.Silos) await ClerkOf(silo).AppendAsync("k", "x", Stop);
        Assert.Equal("xx", await ClerkOf(one.Silos[0]).GetStringAsync("k", Stop));
        Assert.Null(await ClerkOf(other.Silos[0]).GetStringAsync("k", Stop));
        await one.RestartSiloAsync(one.Silos.Single(static silo => silo.ServiceProvider.GetRequiredService<NodeHost>().Self!.Name == "n1"));
        foreach (InProcessSiloHandle silo in one.Silos) Assert.Equal("xx", await ClerkOf(silo).GetStringAsync("k", Stop));

        static IClerk ClerkOf(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<IClerk>();

        static InProcessTestCluster Build(InProcessTestClusterBuilder builder)
        {
            builder.Options.ConfigureFileLogging = false;
            return builder.ConfigureSilo(static (_, silo) =>
                silo.UseQuorleans().Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout)).Build();
        }
    }

    [Fact]
    public async Task ProcessThatRanAlone_IsRefusedUnderAnotherName()
    {
        await using ApplicationSilos silos = new();
        await (await silos.Begin("a").StartedAsync()).StopAsync();
        string refusal = await silos.Begin("a", static options => options.Node = "kv").RefusedAsync();
        Assert.Contains("start the process as node 'n1' again", refusal, StringComparison.Ordinal);
    }
}
