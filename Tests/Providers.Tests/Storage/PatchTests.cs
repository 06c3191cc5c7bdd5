using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Writes of large states send their differences.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class PatchTests(OneNode node)
{
    private const int PartBytes = 8_000;
    private static readonly GrainIndex<Order, string> ByCode = new("code", "cart", "order", order => [order.Code]) { IsUnique = true };
    private readonly StateKey _key = new StateKeys("service", "").Of(StorageCalls.NewGrain(), "patched");
    private readonly LossyClerk _clerk = new(node.Clerk);
    private readonly FakeTimeProvider _time = new();
    private StateETag _etag;

    public static TheoryData<int> Sizes => [5_000, 3 * PartBytes];

    [Theory]
    [InlineData(300)]
    [InlineData(20_000)]
    public async Task Provider_SendsLittle_ForEachEditOfAList_AlsoAfterARead(int count)
    {
        using TestDirectory directory = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = await StartAsync(directory, ClusterFormats.Newest);
        IGrainStorage storage = cluster.GetServices("n1")!.Storage("states"), other = cluster.GetServices("n1")!.Storage("other");
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Order> state = new(new Order { Lines = [.. Enumerable.Range(0, count).Select(static _ => new Line())] });
        await other.WriteStateAsync("order", grain, state);
        await storage.ReadStateAsync("order", grain, state);
        List<Line> lines = state.State!.Lines;
        Action[] edits = [() => lines[count / 2].Quantity++, () => lines.Add(new()), () => lines.RemoveAt(0), () => lines.Insert(3, new())];
        foreach (Action edit in edits)
        {
            long before = await LogBytesAsync(cluster);
            edit();
            await storage.WriteStateAsync("order", grain, state);
            Assert.InRange(await LogBytesAsync(cluster) - before, 1, count < 1000 ? 600 : 5000);
            GrainState<Order> read = new();
            await other.ReadStateAsync("order", grain, read);
            Assert.Equal(lines, read.State!.Lines);
        }
    }

    [Fact]
    public async Task Write_AfterARefusedUniqueValue_IsStillSmall()
    {
        using TestDirectory directory = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = await StartAsync(directory, ClusterFormats.Newest, ByCode);
        IServiceProvider silo = cluster.GetServices("n1")!;
        IGrainStorage storage = silo.Storage("states");
        await silo.GetRequiredKeyedService<GrainStates>("states").WaitForIndexAsync(ByCode).WaitAsync(Eventually.Timeout);
        await storage.WriteStateAsync("order", StorageCalls.NewGrain(), new GrainState<Order>(new() { Code = "taken" }));
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Order> state = new(new() { Code = "first", Lines = [.. Enumerable.Range(0, 300).Select(static _ => new Line())] });
        await storage.WriteStateAsync("order", grain, state);
        state.State!.Code = "taken";
        await Assert.ThrowsAsync<UniqueIndexException>(() => storage.WriteStateAsync("order", grain, state));

        long before = await LogBytesAsync(cluster);
        state.State.Code = "free";
        await storage.WriteStateAsync("order", grain, state);
        Assert.InRange(await LogBytesAsync(cluster) - before, 1, 5000);
    }

    [Fact]
    public async Task Cluster_OfAnEarlierVersion_GetsWholeStates_AndIsAskedAgainLater()
    {
        using TestDirectory directory = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = await StartAsync(directory, 6);
        LossyClerk old = new(cluster.GetServices("n1")!.GetRequiredService<IClerk>().ForSystemKeys());
        StateStore store = CreateStore(old);
        for (int i = 0; i < 5; i++) await WriteAsync(store, Content(5_000, i));
        Assert.Equal(1, old.Patches);
        _time.Advance(TimeSpan.FromMinutes(1));
        for (int i = 5; i < 10; i++) await WriteAsync(store, Content(5_000, i));
        Assert.Equal(2, old.Patches);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public async Task Write_WithABaseThatDiffersFromTheStore_SendsTheWholeState(int bytes)
    {
        StateStore store = CreateStore(_clerk);
        await WriteAsync(store, Content(bytes, 1));
        StateBase known = store.Patches!.Take(_key, _etag.Version)!;
        byte[] wrong = known.Bytes.ToArray(), next = Content(bytes, 2);
        (wrong[^100], next[^100]) = ((byte)~wrong[^100], (byte)~next[^100]);
        store.Patches.Keep(_key, known with { Bytes = wrong });
        await WriteAsync(store, next);
        Assert.NotEqual(0, _clerk.Patches);
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public async Task Write_WhoseRequestOrAnswerIsLost_TakesEffect_AndAStaleOneConflicts(int bytes)
    {
        StateStore store = CreateStore(_clerk), rival = CreateStore(node.Clerk);
        foreach (Loss loss in (Loss[])[Loss.Request, Loss.Answer])
        {
            await WriteAsync(store, Content(bytes, 1));
            _clerk.Lose([.. Enumerable.Repeat(Loss.None, bytes > PartBytes ? 4 : 0), loss]);
            await WriteAsync(store, Content(bytes, 2));
        }

        string? stale = _etag.Text;
        await rival.ReadAsync(_key, default);
        await WriteAsync(store, Content(bytes, 3));
        await Assert.ThrowsAsync<InconsistentStateException>(() => rival.WriteAsync(_key, new(), stale, Content(bytes, 4), default));
        Assert.Equal(Content(bytes, 3), (await rival.ReadAsync(_key, default)).Content!.Value.ToArray());
    }

    [Fact]
    public async Task State_ThatGrowsAndShrinksAtRandom_IsReadAsWritten_AndLeavesNoParts()
    {
        StateStore store = CreateStore(_clerk);
        (Random random, byte[] content) = (new(1), Content(7_000, 0));
        for (int i = 0; i < 100; i++)
        {
            int at = random.Next(content.Length), count = random.Next(random.Next(2) == 0 ? 30 : 9_000);
            content = random.Next(2) == 0 && content.Length < 40_000
                ? [.. content[..at], .. Content(count + 1, i).Reverse(), .. content[at..]]
                : [.. content[..(at + 1)], .. content[Math.Min(content.Length, at + 1 + (count / 2))..]];
            await WriteAsync(store, content);
        }

        Assert.InRange(_clerk.Patches, 50, 600);
        await store.DeleteAsync(_key, this, _etag.Text, default);
        Assert.Empty((await node.Clerk.ScanAsync(new ScanRequest { Prefix = _key.Record })).Items);
    }

    [Fact]
    public async Task State_ThatChangedCompletelyForLong_IsPatchedAgain()
    {
        StateStore store = CreateStore(_clerk);
        for (int i = 0; i < 20; i++) await WriteAsync(store, System.Security.Cryptography.RandomNumberGenerator.GetBytes(5_000));
        Assert.Equal(0, _clerk.Patches);
        for (int i = 0; i < 20; i++) await WriteAsync(store, Content(5_000, i));
        Assert.InRange(_clerk.Patches, 4, 19);
    }

    [Fact]
    public void Bases_StayWithinTheirSize_AndTheOldestGoFirst()
    {
        StateBases bases = new(100_000);
        StateKey[] keys = [.. Enumerable.Range(0, 50).Select(static i => new StateKey([(byte)i], null))];
        foreach (StateKey key in keys) bases.Put(1, key, new StateBase(1, default, null), 10_000);
        bases.Put(1, keys[0], new StateBase(1, default, null), 60_000);
        Assert.InRange(bases.Bytes, 90_000, 100_000);
        Assert.Equal(keys[^9..], keys.Where(key => bases.Find(1, key) is not null));
        Assert.Null(bases.Find(2, keys[^1]));
    }

    private static byte[] Content(int bytes, int change)
    {
        byte[] content = new byte[bytes];
        new Random(bytes).NextBytes(content);
        content[bytes / 2] = (byte)change;
        return content;
    }

    private static async Task<long> LogBytesAsync(EmbeddedCluster cluster) => (await cluster.GetReplicasAsync("g1")).Single().LogBytes;

    private static async Task<EmbeddedCluster> StartAsync(TestDirectory directory, int version, GrainIndex? index = null)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = directory.Path, Nodes = 1, SiloPort = 0, GatewayPort = 0,
            ConfigureNode = node => node with { HighestVersion = version },
            ConfigureSilo = (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk);
                silo.AddQuorleansGrainStorage("states").AddQuorleansGrainStorage("other");
                if (index is not null) silo.AddQuorleansIndex(index, "states");
            },
        });
        await cluster.StartAsync();
        IClerk clerk = cluster.GetServices("n1")!.GetRequiredService<IClerk>();
        await Eventually.Holds("the store serves", async () => (await clerk.GetAsync("any")).Version == 0, Expected.NoResponse);
        return cluster;
    }

    private StateStore CreateStore(IClerk clerk) =>
        new(clerk, new KeyValueLimits { MaxValueBytes = PartBytes }, 1 << 20) { Patches = new(clerk, new(1 << 20), _time) };

    private async Task WriteAsync(StateStore store, byte[] content)
    {
        _etag = await store.WriteAsync(_key, this, _etag.Text, content, default);
        Assert.Equal(content, (await store.ReadAsync(_key, default)).Content!.Value.ToArray());
    }

    public sealed class Order
    {
        public string? Code { get; set; }

        public List<Line> Lines { get; set; } = [];
    }

    public sealed record Line
    {
        public Guid Product { get; set; } = Guid.NewGuid();

        public int Quantity { get; set; }
    }
}
