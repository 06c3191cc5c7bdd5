using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Storage;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests;

/// <summary>A store at its memory budget, as applications see it.</summary>
[Slow]
public sealed class FullMemoryTests : IDisposable
{
    private const long Budget = 16 << 20;
    private readonly TestDirectory _directory = TestDirectory.OnDisk();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task FullStore_RefusesOnlyGrowth_AndCanBeEmptied_AlsoAfterARestartWithASmallerBudget()
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> large = new() { State = new Cart { Picture = new byte[3 << 20] } };
        await using (EmbeddedCluster cluster = await StartAsync(Budget + (4 << 20)))
        {
            IClerk clerk = Services(cluster).GetRequiredService<IClerk>();
            await Storage(cluster).WriteStateAsync(StorageCalls.Name, grain, large);
            await using (DistributedQueue queue = new(clerk, "jobs", TimeSpan.FromMinutes(10), TimeProvider.System))
                await queue.AddAsync("job"u8.ToArray());
            ClerkException refusal = await FillAsync(clerk);
            Assert.Equal((ClerkError.MemoryFull, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
            Assert.Contains("its memory budget of 20 MiB allows 15 MiB", refusal.Message, StringComparison.Ordinal);
            Assert.Contains(Measure("quorleans.memory.data"), static bytes => bytes is >= 15 << 20 and < 16 << 20);
        }

        await using (EmbeddedCluster cluster = await StartAsync(Budget))
        {
            IClerk clerk = Services(cluster).GetRequiredService<IClerk>();
            Assert.Equal(3 << 20, (await Storage(cluster).ReadAsync(grain)).State!.Picture!.Length);
            QuorleansStorageException failure =
                await Assert.ThrowsAsync<QuorleansStorageException>(() => Storage(cluster).WriteAsync(StorageCalls.NewGrain(), "ann"));
            Assert.Matches("Memory is full: node n1 holds .* The state was not written.$", failure.Message);
            Assert.Equal(ClerkError.MemoryFull, failure.Error);

            // These share a batch.
            Task[] growing = [clerk.PutAsync("new", "v"), clerk.AppendAsync("fill/0", "v")];
            await Task.WhenAll(clerk.PutAsync("fill/1", new string('y', 200_000)), clerk.DeleteAsync("fill/2"));
            foreach (Task write in growing)
                Assert.Equal(ClerkError.MemoryFull, (await Assert.ThrowsAsync<ClerkException>(() => write)).Error);
            Assert.True((await clerk.TransactAsync(Txn.Of(Do.Delete("fill/3"), Do.Delete("fill/4"), Do.Delete("fill/5")))).Succeeded);

            await using (DistributedQueue queue = new(clerk, "jobs", TimeSpan.FromMinutes(10), TimeProvider.System))
            {
                await using QueueItem? item = await queue.TryTakeAsync();
                Assert.NotNull(item);
            }

            await Storage(cluster).ClearStateAsync(StorageCalls.Name, grain, large);
            await clerk.PutAsync("new", "v");
        }
    }

    [Fact]
    public async Task MoveIntoAFullNode_Waits_AndEndsAfterDeletions()
    {
        await using EmbeddedCluster cluster = await StartAsync(Budget);
        IClerk clerk = Services(cluster).GetRequiredService<IClerk>();
        IShardController controller = Services(cluster).GetRequiredService<IShardController>();
        NodeMemory memory = Services(cluster).GetRequiredService<NodeService>().Raft!.Memory;
        await FillAsync(clerk);
        long refused = memory.Refused;

        await controller.JoinAsync([new JoiningGroup(2, ["n1"])]);
        await Eventually.Holds("a copy is refused", () => Task.FromResult(memory.Refused > refused));
        Assert.InRange(memory.DataBytes, memory.DataLimitBytes, memory.DataLimitBytes + 300_000);
        for (int i = 4; i < 200; i++) await clerk.DeleteAsync($"fill/{i}");
        await Eventually.Holds("the shards have moved", async () =>
            (await controller.GetMapAsync()).Shards.Count(static shard => shard.Owner == 2) == 32, Expected.NoResponse);
        for (int i = 0; i < 4; i++) Assert.Equal(200_000, (await clerk.GetAsync($"fill/{i}")).Value.Length);
        await Eventually.Holds("the source has dropped its copies", () => Task.FromResult(memory.DataBytes is > 800_000 and < 900_000));
    }

    [Fact]
    public async Task StoreWithFiles_RefusesOnlyKeysThatExpire_BecauseTheyStayInMemory()
    {
        await using EmbeddedCluster cluster = await StartAsync(Budget, ClusterFormats.Newest);
        IClerk clerk = Services(cluster).GetRequiredService<IClerk>();
        string padding = new('k', 4_000);
        ClerkException refusal = await Assert.ThrowsAsync<ClerkException>(async () =>
        {
            foreach (int[] keys in Enumerable.Range(0, 3_000).Chunk(20))
                await Task.WhenAll(keys.Select(i => clerk.PutAsync($"{i}{padding}", "v", TimeSpan.FromDays(1))));
        });
        Assert.Equal(ClerkError.MemoryFull, refusal.Error);

        for (int i = 0; i < 100; i++) await clerk.PutAsync($"fill/{i}", new string('x', 200_000));
        Assert.Equal(200_000, (await clerk.GetAsync("fill/0")).Value.Length);
        for (int i = 0; i < 100; i++) Assert.True(await clerk.DeleteAsync($"{i}{padding}"));
        await clerk.PutAsync("session", "v", TimeSpan.FromDays(1));
    }

    private static Task<ClerkException> FillAsync(IClerk clerk) => Assert.ThrowsAsync<ClerkException>(async () =>
    {
        for (int i = 0; i < 200; i++) await clerk.PutAsync($"fill/{i}", new string('x', 200_000));
    });

    private static IServiceProvider Services(EmbeddedCluster cluster) => cluster.GetServices("n1")!;

    private static IGrainStorage Storage(EmbeddedCluster cluster) => Services(cluster).Storage("states");

    private static List<long> Measure(string name)
    {
        List<long> values = [];
        using MeterListener listener = new()
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Name == name) self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => values.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    // Up to version 3 all data is in memory.
    private async Task<EmbeddedCluster> StartAsync(long budget, int version = 3)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = _directory.Path, Nodes = 1, SiloPort = 0, GatewayPort = 0, MemoryBudgetBytes = budget,
            ConfigureNode = node => node with { HighestVersion = version },
            ConfigureSilo = static (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk);
                silo.AddQuorleansGrainStorage("states");
            },
        });
        await cluster.StartAsync();
        IClerk clerk = Services(cluster).GetRequiredService<IClerk>();
        await Eventually.Holds("the store serves", async () => (await clerk.GetAsync("any")).Version == 0, Expected.NoResponse);
        Assert.Equal(budget, Services(cluster).GetRequiredService<NodeService>().Raft!.Memory.BudgetBytes);
        return cluster;
    }
}
