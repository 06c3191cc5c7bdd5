using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Silo = Quorleans.Tests.Shared.Clusters.ApplicationSilos.Silo;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes that join by one address and the secret, and the ways into a second store.</summary>
[Slow]
public sealed class JoinTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // One test for all: each step needs the cluster of the one before.
    [Fact]
    public async Task FirstProcess_ThatLostItsFolder_ReturnsToItsCluster_OrStopsWithItsSecondStore()
    {
        await using ApplicationSilos silos = new();
        Silo first = await silos.BeginSecured("a", 0).StartedAsync();
        Silo computing = await silos
            .Begin("d", options => (options.Secret, options.Join, options.StoresData) = (silos.Secret, silos.First, false))
            .StartedAsync();
        await first.Clerk.PutAsync("k", "1", Stop);
        (Guid cluster, Guid disk) = (first.Node.Description!.ClusterId, first.Node.Service!.NodeId);
        Silo[] others = [silos.BeginSecured("b", 1, silos.First), silos.BeginSecured("c", 2, silos.First)];
        foreach (Silo other in others) Assert.Equal("1", await (await other.StartedAsync()).Clerk.GetStringAsync("k", Stop));
        Assert.Equal(["n2", "n3"], others.Select(static other => other.Node.Self!.Name).Order());
        Assert.Equal((1, 2), (silos.CountInLog("created a new store"), silos.CountInLog("joined the existing store")));
        await silos.HaveVotesAsync([first, .. others]);
        await WarnsOfASecondStoreAsync(silos, first, others[0]);
        await silos.HoldsAsync("a silo without a node learns of the new ones", () =>
            Task.FromResult(computing.Node.Peers.Configuration.Nodes.Count == 3));

        await first.StopAsync();
        Directory.Delete(silos.DataOf("a"), recursive: true);
        await computing.Clerk.AppendAsync("k", "2", Stop);
        await computing.StopAsync();
        first = await silos.Begin("a", options => (options.Secret, options.MayCreateStore) = (silos.Secret, false)).StartedAsync();
        Assert.Equal(1, silos.CountInLog("could create a second store"));
        Assert.Equal(("n1", cluster), (first.Node.Self!.Name, first.Node.Description!.ClusterId));
        Assert.NotEqual(disk, first.Node.Service!.NodeId);
        Assert.Equal("12", await first.Clerk.GetStringAsync("k", Stop));

        // The others cannot reach it on another port, as in a partition.
        await first.StopAsync();
        Directory.Delete(silos.DataOf("a"), recursive: true);
        Silo second = await silos.BeginSecured("a", 3).StartedAsync();
        Assert.NotEqual(cluster, second.Node.Description!.ClusterId);
        await second.StopAsync();
        Assert.Contains("Two stores cannot be merged", await silos.BeginSecured("a", 3, others[0].Node.Self!.PeerUri.Authority)
            .RefusedAsync(), StringComparison.Ordinal);
        second = silos.BeginSecured("a", 0);
        await silos.LogsAsync("has a second store");
        await second.EndsAsync();
        Assert.Contains("has a second store", await silos.BeginSecured("a", 0).RefusedAsync(), StringComparison.Ordinal);

        // The remedy works, also with settings that name the process itself.
        Directory.Delete(Path.Combine(silos.DataOf("a"), "n1"), recursive: true);
        first = await silos.BeginSecured("a", 0, silos.First).StartedAsync();
        Assert.Equal("12", await first.Clerk.GetStringAsync("k", Stop));
    }

    [Fact]
    public async Task ListedHosts_KeepTheFirstOnesData_AndCreateNoStore_WhenItReturnsFirstWithAnEmptyDisk()
    {
        await using ApplicationSilos silos = new();
        Silo alone = await silos.Begin("0").StartedAsync();
        await alone.Clerk.PutAsync("k", "1", Stop);
        await alone.StopAsync();
        Silo[] all = await Task.WhenAll(Enumerable.Range(0, 3).Select(host => Begin(host).StartedAsync()));
        await silos.HaveVotesAsync(all);
        await Task.WhenAll(all.Select(static silo => silo.StopAsync()));

        Directory.Delete(silos.DataOf("0"), recursive: true);
        Silo empty = Begin(0);
        await silos.LogsAsync("Node n1 has no store yet, at the step DecideStore: It waits for n2 at 127.0.0.1:");
        Assert.Contains("step DecideStore: It waits for n2 at", (await empty.CheckHealthAsync()).Description, StringComparison.Ordinal);
        await Task.WhenAll(empty.StartedAsync(), Begin(1).StartedAsync(), Begin(2).StartedAsync());
        Assert.Equal("1", await empty.Clerk.GetStringAsync("k", Stop));
        Assert.Equal((1, 0), (silos.CountInLog("created a new store"), silos.CountInLog("second store")));

        Silo Begin(int host) => silos.Begin(FormattableString.Invariant($"{host}"), options =>
        {
            (options.Secret, options.Node) = (silos.Secret, FormattableString.Invariant($"n{host + 1}"));
            for (int i = 0; i < 3; i++) options.Nodes.Add(FormattableString.Invariant($"127.0.0.1:{silos.Port + i}"));
        });
    }

    [Fact]
    public async Task Nodes_ThatAllMove_FindEachOtherByTheAddressesInJoin()
    {
        await using ApplicationSilos silos = new();
        string[] machines = ["a", "b", "c"];
        Silo[] all = await Task.WhenAll(
            machines.Select((machine, slot) => silos.BeginSecured(machine, slot, slot == 0 ? null : silos.First).StartedAsync()));
        await all[0].Clerk.PutAsync("k", "1", Stop);
        await silos.HaveVotesAsync(all);
        await Task.WhenAll(all.Select(static silo => silo.StopAsync()));

        int[] ports = [silos.Port + 1, silos.Port + 2, silos.Port + 3];
        string join = string.Join(',', ports.Select(static port => FormattableString.Invariant($"127.0.0.1:{port}")));
        all = await Task.WhenAll(machines.Zip(ports, (machine, port) =>
            silos.Begin(machine, options => (options.Secret, options.Join, options.Port) = (silos.Secret, join, port)).StartedAsync()));
        Assert.Equal("1", await all[2].Clerk.GetStringAsync("k", Stop));
    }

    [Fact]
    public async Task Process_WhoseSeedIsDown_WaitsAndCreatesNothing()
    {
        await using ApplicationSilos silos = new();
        Silo waiting = silos.BeginSecured("b", 1, silos.First);
        await silos.LogsAsync($"at the step ClaimIdentity: No node of its cluster admits it yet ({silos.First}");
        Assert.False(waiting.HasStarted);
        Assert.Empty(Directory.GetDirectories(silos.DataOf("b")));
    }

    [Fact]
    public async Task HostThatTheListLacks_RegistersItself_AndFindsItsNodeAgain()
    {
        await using ApplicationSilos silos = new();
        Silo first = await silos.Begin("a", options =>
        {
            options.Secret = silos.Secret;
            options.Nodes.Add(silos.First);
        }).StartedAsync();
        await first.Clerk.PutAsync("k", "1", Stop);
        Guid? disk = null;
        for (int start = 0; start < 2; start++)
        {
            Silo added = await silos.Begin("b", options =>
            {
                (options.Secret, options.Node, options.Address) = (silos.Secret, "shop-3", "localhost");
                options.Port += PortClaims.Step;
                options.Nodes.Add(silos.First);
            }).StartedAsync();
            Assert.Equal("1", await added.Clerk.GetStringAsync("k", Stop));
            Assert.Equal(disk ??= added.Node.Service!.NodeId, added.Node.Service!.NodeId);
            Assert.Equal($"localhost:{silos.Port + PortClaims.Step}", first.Node.Peers.TryFind("shop-3")!.PeerUri.Authority);
            await added.StopAsync();
        }

        HostApplicationBuilder builder = silos.CreateBuilder();
        builder.UseOrleansClient(client =>
            client.UseQuorleansClustering(options => (options.Join, options.Secret) = (silos.First, silos.Secret)));
        using IHost outside = builder.Build();
        await outside.StartAsync(Stop);
        Assert.Equal("1", await outside.Services.GetRequiredService<IClerk>().GetStringAsync("k", Stop));
        await outside.StopAsync(Stop);
    }

    private static async Task WarnsOfASecondStoreAsync(ApplicationSilos silos, Silo first, Silo other)
    {
        const string warning = "Node n1 could create a second store";
        await silos.LogsAsync(warning);
        await silos.HoldsAsync("the health check passes, and warns", async () =>
            await first.CheckHealthAsync() is { Status: HealthStatus.Healthy, Description: { } text }
            && text.Contains(warning, StringComparison.Ordinal));
        await silos.HoldsAsync("doctor names the setting", async () => (await ApplicationObserver.AssessAsync(other.Services)).Alarms
            .Where(static alarm => alarm.Kind == "second-store").ToArray() is [{ Text: var text }]
            && text.StartsWith(warning, StringComparison.Ordinal) && text.Contains("MayCreateStore to false", StringComparison.Ordinal));
    }
}
