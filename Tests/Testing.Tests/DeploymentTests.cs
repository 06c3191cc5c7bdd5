using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Testing.Tests;

/// <summary>The nodes and votes of silos that Orleans' own methods start and stop.</summary>
[Slow]
public sealed class DeploymentTests
{
    /// <summary>Further rounds show how long the failover test takes in a warm process.</summary>
    public static TheoryData<int> Rounds =>
        new(Enumerable.Range(1, int.TryParse(Environment.GetEnvironmentVariable("QUORLEANS_FAILOVER_ROUNDS"), out int count) ? count : 1));

    [Theory]
    [MemberData(nameof(Rounds))]
    public async Task ThreeSilos_SurviveTheirLeader_RightAfterDeployAsync(int round)
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(3);
        TestStore store = cluster.GetStore();
        await store.AssertVotersAsync("n1, n2, n3");
        Assert.Equal(["n1", "n2", "n3"], cluster.Silos.Select(static silo => silo.Options().Node));
        IAccount account = cluster.Client.GetGrain<IAccount>($"account-{round}");
        await account.Add(1);
        await store.CrashAsync(await store.GetLeaderAsync(account));
        Assert.Equal(2, await account.Add(1));
    }

    [Fact]
    public async Task SiloThatIsAddedAfterAKill_TakesOverTheNode()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(4);
        await cluster.GetStore().AssertVotersAsync("n1, n2, n3");
        await cluster.KillSiloAsync(cluster.Silos[0]);
        await cluster.Silos[2].Clerk().PutAsync("k", "a");
        SiloHandle added = await cluster.StartAdditionalSiloAsync();
        Assert.Equal("n1", added.Options().Node);
        Assert.Equal("a", await added.Clerk().GetStringAsync("k"));
    }

    [Fact]
    public async Task Primary_WorksWithoutItsSecondaries_AndTheyVoteAgainWhenTheyReturn()
    {
        await using TestCluster cluster = await Clusters.DeployClassicAsync(3);
        TestStore store = cluster.GetStore();
        await store.AssertVotersAsync("n1, n2, n3");
        await cluster.StopSecondarySilosAsync();
        await cluster.Primary!.Clerk().PutAsync("k", "a");

        await cluster.StartAdditionalSilosAsync(2);
        await store.AssertVotersAsync("n1, n2, n3");
        await cluster.KillSiloAsync(cluster.Primary!);
        Assert.Equal("a", await cluster.Silos[0].Clerk().GetStringAsync("k"));
    }

    [Fact]
    public async Task AddedSilos_ThatHaveGotVotes_LeaveAWorkingStore()
    {
        // The shortest TimeUntilDead lets the autopilot promote learners after two seconds.
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(
            1, static silo => silo.Configure<QuorleansOptions>(static store => store.Autopilot.TimeUntilDead = TimeSpan.FromSeconds(10)));
        TestStore store = cluster.GetStore();
        List<InProcessSiloHandle> added = await cluster.StartSilosAsync(2);
        await store.WaitForAsync(async () => (await store.DescribeAsync()).Contains("g1: voters n1, n2, n3", StringComparison.Ordinal));

        await Task.WhenAll(added.Select(silo => cluster.StopSiloAsync(silo)));
        await store.AssertVotersAsync("n1");
        await cluster.Silos[0].Clerk().PutAsync("k", "a");
    }

    [Fact]
    public async Task TwoSilos_SurviveAStopOfTheFirst_AndAKillOfTheSecond()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(2);
        InProcessSiloHandle second = cluster.Silos[1];
        await cluster.StopSiloAsync(cluster.Silos[0]);
        await second.Clerk().PutAsync("k", "a");

        SiloHandle first = await cluster.StartAdditionalSiloAsync();
        await cluster.KillSiloAsync(second);
        Assert.Equal("a", await first.Clerk().GetStringAsync("k"));
    }

    [Fact]
    public async Task WithoutTheAutopilot_TheFirstSiloSurvivesKillsOfBothOthers()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(
            3, static silo => silo.Configure<QuorleansOptions>(static store => store.Autopilot.Enabled = false));
        foreach (InProcessSiloHandle silo in cluster.Silos.Skip(1)) await cluster.KillSiloAsync(silo);
        await cluster.Silos[0].Clerk().PutAsync("k", "a");
    }

    [Fact]
    public async Task NextCluster_InTheSameFolder_HasWhatTheLastSiloSaved()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-");
        string key;
        await using (InProcessTestCluster first = await Clusters.DeployAsync(3, UseFolder))
        {
            IAccount account = await first.Client.NewAccountOnAsync(first.Silos[2]);
            await account.AddWhenDeactivated(7);
            key = account.GetPrimaryKeyString();
        }

        await using (InProcessTestCluster next = await Clusters.DeployAsync(1, UseFolder))
            Assert.Equal(7, await next.Client.GetGrain<IAccount>(key).ReadStored());
        folder.Delete(recursive: true);

        void UseFolder(ISiloBuilder silo) => silo.Services
            .Configure<QuorleansOptions>(store => store.DataDirectory = folder.FullName)
            .PostConfigure<ClusterOptions>(ids => ids.ServiceId = folder.Name);
    }

    [Fact]
    public async Task ClusterWithoutAStore_IsToldWhatItLacks()
    {
        InProcessTestClusterBuilder builder = new(1) { Options = { ConfigureFileLogging = false } };
        await using InProcessTestCluster cluster = builder.Build();
        Assert.Contains("DeployAsync", Assert.Throws<InvalidOperationException>(cluster.GetStore).Message, StringComparison.Ordinal);
        await cluster.DeployAsync();
        Assert.Contains("UseQuorleans", Assert.Throws<InvalidOperationException>(cluster.GetStore).Message, StringComparison.Ordinal);
    }
}
