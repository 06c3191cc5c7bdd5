using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

public interface INearGrain : IGrainWithGuidKey
{
    /// <summary>Writes the state, and returns the name of the grain's silo.</summary>
    Task<string> Write();
}

[StateLeaderPlacement]
public sealed class NearGrain([PersistentState("writes")] IPersistentState<int> writes, ILocalSiloDetails silo) : Grain, INearGrain
{
    public async Task<string> Write()
    {
        writes.State++;
        await writes.WriteStateAsync();
        return silo.Name;
    }
}

[Slow]
public sealed class StateLeaderPlacementTests : IDisposable
{
    private readonly TestDirectory _directory = TestDirectory.OnDisk();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task NewGrains_FollowTheLeader_OrElseTheDefaultPlacement_AndActiveOnesStay()
    {
        await using EmbeddedCluster cluster = await StartAsync(new AutopilotOptions(), withoutClass: "n3", hasDefaults: true);
        await cluster.LeadAsync("n2");
        await NewGrainsGoToAsync(cluster, "n2");
        RequestContext.Set(
            IPlacementDirector.PlacementHintKey, cluster.GetServices("n1")!.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        INearGrain active = NewGrain(cluster);
        Assert.Equal("n1", await active.Write());
        RequestContext.Clear();

        // The default placement prefers the caller's silo.
        await cluster.LeadAsync("n3");
        await NewGrainsGoToAsync(cluster, "n1");
        await cluster.LeadAsync("n2");
        await NewGrainsGoToAsync(cluster, "n2");
        Assert.Equal("n1", await active.Write());
    }

    [Fact]
    public async Task ThreeNodes_GetAGroupEach_AndEachGrainIsBesideItsOwnState()
    {
        await using EmbeddedCluster cluster = await StartAsync(new() { Enabled = true, TimeUntilDead = TimeSpan.FromSeconds(10) });
        IServiceProvider first = cluster.GetServices("n1")!;
        StateKeys keys = new(first.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, "");
        await Eventually.Holds("grains are on all three silos, each on its leader", async () =>
        {
            ShardMap map = await first.GetRequiredService<IShardController>().GetMapAsync();
            Dictionary<int, string?> leaders = [];
            foreach (int gid in map.Shards.Select(static shard => shard.Owner).Distinct().Where(static gid => gid > 0))
                leaders[gid] = await cluster.FindLeaderAsync(GroupNames.Of(gid));
            if (leaders.Values.OfType<string>().Distinct().Count() < 3) return false;
            INearGrain[] grains = [.. Enumerable.Range(0, 40).Select(_ => NewGrain(cluster))];
            string[] silos = await Task.WhenAll(grains.Select(static grain => grain.Write()));
            ShardFunction shards = first.GetRequiredService<IClerk>().Shards;
            return silos.Distinct().Count() == 3 && grains.Zip(silos).All(pair =>
                pair.Second == leaders[map.Shards[shards.Of(keys.Of(pair.First.GetGrainId(), "writes").Record).Value].Owner]);
        }, Expected.NoResponse);
    }

    private static INearGrain NewGrain(EmbeddedCluster cluster) =>
        cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>().GetGrain<INearGrain>(Guid.NewGuid());

    private static Task<TimeSpan> NewGrainsGoToAsync(EmbeddedCluster cluster, string node) => Eventually.Holds(
        $"new grains go to {node}",
        async () => (await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => NewGrain(cluster).Write()))).All(silo => silo == node));

    private async Task<EmbeddedCluster> StartAsync(AutopilotOptions autopilot, string? withoutClass = null, bool hasDefaults = false)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = _directory.Path, Nodes = 3, SiloPort = 0, GatewayPort = 0, Autopilot = autopilot,
            ConfigureSilo = (node, silo) =>
            {
                if (!hasDefaults) LongTimeouts.ForSilo(silo);
                silo.AddQuorleansGrainStorageAsDefault();
                silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk).AddSingleton<PlacementStrategy, PreferLocalPlacement>();
                if (node == withoutClass) silo.Services.PostConfigure<GrainTypeOptions>(types => types.Classes.Remove(typeof(NearGrain)));
            },
        });
        await cluster.StartAsync();
        return cluster;
    }
}
