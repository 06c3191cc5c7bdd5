using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers;

namespace Quorleans.Testing.Tests;

/// <summary>Failures together with the store's other features.</summary>
[Slow]
public sealed class FeatureTests
{
    [Fact]
    public async Task Outbox_DeliversCommittedEventsOnce_AcrossFailedWritesAndCrashes()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(3, static silo => silo.AddQuorleansStreams("shop"));
        TestStore store = cluster.GetStore();
        IOrder order = cluster.Client.GetGrain<IOrder>(42);
        ITill till = cluster.Client.GetGrain<ITill>("north");
        store.FailNextWrite(order, WriteFailure.BeforeCommit);
        store.FailNextWrite(order, WriteFailure.AfterCommit);
        WriteFault inbox = store.FailNextWrite(till, WriteFailure.AfterCommit);
        await Assert.ThrowsAsync<QuorleansStorageException>(() => order.Pay("north", 1));
        await Assert.ThrowsAsync<QuorleansStorageException>(() => order.Pay("north", 10));
        await store.WaitForAsync(() => Task.FromResult(inbox.HasOccurred));

        await store.CrashAsync(await store.GetLeaderAsync(order));
        await order.Pay("north", 100);
        await store.RestartAllAsync();
        await store.WaitForAsync(async () => await till.Total() >= 100);
        Assert.Equal(110, await till.Total());
    }

    [Fact]
    public async Task LargeState_WithAnUnknownOutcome_SurvivesTheRestartOfASingleSilo()
    {
        // The crash must also end the silo's task tracker, whose folder the new silo takes over.
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(
            1, static silo => silo.Configure<QuorleansOptions>(static options => options.MapReduce = new()));
        TestStore store = cluster.GetStore();
        IAccount account = cluster.Client.GetGrain<IAccount>("ann");
        WriteFault fault = store.FailNextWrite(account, WriteFailure.AfterCommit);
        await account.PayCarefully(new string('x', 3 << 20), 10);
        Assert.True(fault.HasOccurred);
        await store.RestartAsync(cluster.Silos[0]);
        Assert.Equal(10, await account.ReadStored());
    }

    [Fact]
    public async Task Leader_FollowsAMovedShard()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(2);
        TestStore store = cluster.GetStore();
        IShardController controller = cluster.Silos[0].ServiceProvider.GetRequiredService<IShardController>();
        await store.WaitForAsync(async () => (await controller.GetMapAsync()).Nodes.Length == 2);
        await controller.JoinAsync([new JoiningGroup(2, ["n2"])]);
        await store.WaitUntilHealthyAsync();

        ShardMap map = await controller.GetMapAsync();
        HashSet<int> owners = [];
        foreach (string key in Enumerable.Range(0, 20).Select(static number => $"key-{number}"))
        {
            int owner = map.Shards[ShardFunction.Default.Of(System.Text.Encoding.UTF8.GetBytes(key)).Value].Owner;
            owners.Add(owner);
            Assert.Same(cluster.Silos[owner - 1], await store.GetLeaderAsync(key));
        }

        Assert.Equal(2, owners.Count);
    }

    [Fact]
    public async Task Isolation_CoversDirectConnectionsWithTls_AndLeases()
    {
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        InProcessTestClusterBuilder builder = new(3) { Options = { ConfigureFileLogging = false, InitializeClientOnDeploy = false } };
        builder.ConfigureSilo((_, silo) => silo.UseQuorleans(options =>
        {
            options.Secret = secret;
            options.RaftTransport = RaftTransport.Direct;
            options.LeaseReads = true;
        }));
        await using InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();
        TestStore store = cluster.GetStore();
        Assert.Throws<InvalidOperationException>(() => store.Clerk);
        SiloHandle leader = await store.GetLeaderAsync("k");
        await leader.Clerk().PutAsync("k", "old");

        store.Isolate(leader);
        await (await store.GetLeaderAsync("k")).Clerk().PutAsync("k", "new");
        Task<string?> read = leader.Clerk().GetStringAsync("k");
        store.Heal();
        Assert.Equal("new", await read);

        await cluster.InitializeClientAsync().WaitAsync(store.Timeout);
        Assert.Equal("new", await store.Clerk.GetStringAsync("k"));
    }

    [Fact]
    public async Task Restart_WithoutAMajority_TimesOut_AndCanBeRepeated()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(3);
        TestStore store = cluster.GetStore();
        SiloHandle[] silos = [.. cluster.Silos];
        await store.Clerk.PutAsync("k", "a");
        await store.CrashAllAsync();

        TimeSpan usual = store.Timeout;
        store.Timeout = TimeSpan.FromSeconds(1);
        TimeoutException timeout = await Assert.ThrowsAsync<TimeoutException>(() => store.RestartAsync(silos[1]));
        Assert.Contains("n1 (silo 0): crashed", timeout.Message, StringComparison.Ordinal);

        store.Timeout = usual;
        await Task.WhenAll(store.RestartAsync(silos[1]), store.RestartAsync(silos[2]));
        Assert.Equal("a", await store.Clerk.GetStringAsync("k"));
    }
}
