using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;
using Silo = Quorleans.Hosting.Tests.JoiningSilos.Silo;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes that join by one address and the secret, and the ways into a second store.</summary>
public sealed class JoinTests
{
    private const int Attempts = 5;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // One test for all: each step needs the cluster of the one before.
    [Fact]
    public async Task FirstProcess_ThatLostItsFolder_ReturnsToItsCluster_OrStopsWithItsSecondStore()
    {
        await using JoiningSilos silos = new();
        Silo first = await silos.BeginSecured("a", 0).StartedAsync();
        Silo computing = await silos
            .Begin("d", options => (options.Secret, options.Join, options.StoresData) = (silos.Secret, silos.First, false))
            .StartedAsync();
        await first.Clerk.PutAsync("k", "1", Stop);
        (Guid cluster, Guid disk) = (first.Node.Description!.ClusterId, first.Node.Service!.NodeId);
        Silo[] others = [silos.BeginSecured("b", 1, silos.First), silos.BeginSecured("c", 2, silos.First)];
        foreach (Silo other in others) Assert.Equal("1", await (await other.StartedAsync()).Clerk.GetStringAsync("k", Stop));
        Assert.Equal(["n2", "n3"], others.Select(static other => other.Node.Self!.Name).Order());
        await AddReplicasAsync(first);
        await silos.HoldsAsync("a silo without a node learns of the new ones", () =>
            Task.FromResult(computing.Node.Peers.Configuration.Nodes.Count == 3));

        await first.StopAsync();
        Directory.Delete(silos.DataOf("a"), recursive: true);
        await computing.Clerk.AppendAsync("k", "2", Stop);
        await computing.StopAsync();
        first = await ReturnFirstAsync(silos, cluster);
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
        IHostApplicationLifetime lifetime = second.Services.GetRequiredService<IHostApplicationLifetime>();
        await silos.HoldsAsync("it ends", () => Task.FromResult(lifetime.ApplicationStopping.IsCancellationRequested));
        Environment.ExitCode = 0;
        await silos.HoldsAsync("its folder is marked", () =>
            Task.FromResult(File.Exists(Path.Combine(silos.DataOf("a"), "n1", ".second-store"))));
        await second.StopAsync();
        Assert.Contains("has a second store", await silos.BeginSecured("a", 0).RefusedAsync(), StringComparison.Ordinal);

        // The remedy works, also with settings that name the process itself.
        Directory.Delete(Path.Combine(silos.DataOf("a"), "n1"), recursive: true);
        first = await silos.BeginSecured("a", 0, silos.First).StartedAsync();
        Assert.Equal("12", await first.Clerk.GetStringAsync("k", Stop));
    }

    [Fact]
    public async Task Process_WhoseSeedIsDown_WaitsAndCreatesNothing()
    {
        await using JoiningSilos silos = new();
        Silo waiting = silos.BeginSecured("b", 1, silos.First);
        await silos.LogsAsync($"No node of its cluster admits it yet ({silos.First}");
        Assert.False(waiting.HasStarted);
        Assert.Empty(Directory.GetDirectories(silos.DataOf("b")));
    }

    [Fact]
    public async Task HostThatTheListLacks_RegistersItself_AndFindsItsNodeAgain()
    {
        await using JoiningSilos silos = new();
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

    /// <summary>Gives n2 and n3 a replica of every group.</summary>
    internal static async Task AddReplicasAsync(Silo silo)
    {
        GroupAdministrator groups = new(silo.Services.GetRequiredService<IGrainFactory>(), ["n1", "n2", "n3"]);
        foreach (string group in (string[])[GroupNames.Controller, "g1", GroupNames.Members])
        {
            foreach (string node in (string[])["n2", "n3"])
            {
                // The command gives up on a node that is silent for five seconds, and a repetition continues it.
                await Eventually.Holds($"{node} has a vote in {group}", async () =>
                {
                    await groups.AddReplicaAsync(group, node, new MembershipOptions { Force = true }, Stop);
                    return true;
                });
            }
        }
    }

    // The process listens for five seconds. On a stalled machine no greeting arrives in that time, and it creates a second store.
    private static async Task<Silo> ReturnFirstAsync(JoiningSilos silos, Guid cluster)
    {
        string folder = Path.Combine(silos.DataOf("a"), "n1");
        for (int attempt = 1; ; attempt++)
        {
            Silo silo = silos.BeginSecured("a", 0);
            await silos.HoldsAsync("it finds or creates a store", () => Task.FromResult(silo.HasStarted || ClusterFile.Exists(folder)));
            if (attempt == Attempts || ClusterFile.Read(folder) is not { } found || found.ClusterId == cluster)
                return await silo.StartedAsync();
            await silo.StopAsync();
            Environment.ExitCode = 0;
            Directory.Delete(silos.DataOf("a"), recursive: true);
        }
    }
}
