using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

public interface IFollowingGrain : IGrainWithIntegerKey
{
    /// <summary>Counts the call in the state.</summary>
    Task<(string Silo, int Writes)> Write();
}

public sealed class FollowingGrain(ILocalSiloDetails silo) : Grain<int>, IFollowingGrain
{
    public async Task<(string Silo, int Writes)> Write()
    {
        State++;
        await WriteStateAsync();
        return (silo.Name, State);
    }
}

/// <summary><c>UseQuorleansPlacement</c>.</summary>
public sealed class DataPlacementTests
{
    private static readonly SiloAddress[] Silos = [.. Enumerable.Range(1, 4).Select(static i => SiloAddress.New(IPAddress.Loopback, i, 1))];
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void SingleLeader_AttractsNoGrain() =>
        Assert.Null(GrainHomes.Unknown.With([Silos[0], Silos[0]], Second).HomeOf(new ShardId(0), uint.MaxValue, Silos));

    [Fact]
    public void SilosThatLeadNothing_GetTheirShare()
    {
        GrainHomes homes = GrainHomes.Unknown.With(Silos[..2], Second);
        SiloAddress?[] chosen = [.. Enumerable.Range(0, 256).Select(i => homes.HomeOf(new ShardId(i % 2), (uint)i << 24, Silos))];
        Assert.All(Silos, silo => Assert.Equal(64, chosen.Count(one => silo.Equals(one))));
    }

    [Fact]
    public void Failover_BeginsTheWaitAgain_ButAnElectionAloneDoesNot()
    {
        GrainHomes homes = GrainHomes.Unknown.With(Silos[..2], Second).With([null, Silos[1]], 2 * Second);
        Assert.Equal(Second, homes.SteadySince(new ShardId(0)));
        Assert.Equal(3 * Second, homes.With([Silos[2], Silos[1]], 3 * Second).SteadySince(new ShardId(0)));
    }

    [Fact, Slow]
    public async Task ActiveGrains_FollowTheirShards_AndLoseNoWrite()
    {
        await using RunningCluster running = new(static options => options with
        {
            Autopilot = new AutopilotOptions { Enabled = false, TimeUntilDead = TimeSpan.FromSeconds(10) },
            ConfigureSilo = static (_, silo) =>
            {
                LongTimeouts.ForSilo(silo);
                silo.AddQuorleansGrainStorageAsDefault().UseQuorleansPlacement().Services.AddQuorleansClerk(LongTimeouts.ForClerk);
            },
        });
        await running.Cluster.StartAsync();
        IGrainFactory factory = running.Services.GetRequiredService<IGrainFactory>();
        IFollowingGrain[] grains = [.. Enumerable.Range(0, 30).Select(key => factory.GetGrain<IFollowingGrain>(key))];
        int writes = 0;
        await WriteAsync();

        IShardController controller = running.Services.GetRequiredService<IShardController>();
        await running.Cluster.LeadAsync("n1");
        await controller.JoinAsync([new JoiningGroup(2, ["n2"]), new JoiningGroup(3, ["n3"])]);
        ShardLeaders leaders = running.Services.GetRequiredService<ShardLeaders>();
        ShardMap map = await controller.GetMapAsync();
        string[] homes = [.. grains.Select(grain => $"n{map.Shards[leaders.ShardOf(grain.GetGrainId()).Value].Target}")];
        Assert.True(await Poll.UntilAsync(async () => (await WriteAsync()).SequenceEqual(homes), Second, Eventually.Timeout));

        async Task<string[]> WriteAsync()
        {
            writes++;
            (string Silo, int Writes)[] results = await Task.WhenAll(grains.Select(static grain => grain.Write()));
            Assert.All(results, result => Assert.Equal(writes, result.Writes));
            return [.. results.Select(static result => result.Silo)];
        }
    }
}
