using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Providers.Storage;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Heap;

/// <summary>A real cluster beside an application whose size the test sets.</summary>
public sealed class TightHeapTests
{
    // The least for the store is a tenth of this heap, which three nodes share.
    private const long HeapBytes = 120 << 20;
    private const long LeastNodeBytes = 4 << 20;
    private const int Keys = 600;
    private const int ValueBytes = 10_000;

    [Fact, Slow]
    public async Task Store_YieldsToItsApplication_KeepsServing_AndGrowsBack()
    {
        FakeHeap heap = new(HeapBytes);
        FakeTimeProvider time = new();
        HeapGovernor governor = new(heap, time);
        await using RunningCluster running = await RunningCluster.StartAsync(options => options with
        {
            ConfigureNode = node => node with { Heap = governor, AllowanceChanged = null },
        });
        NodeService[] nodes = [NodeOf(running, "n1"), NodeOf(running, "n2"), NodeOf(running, "n3")];
        heap.StoreBytes = () => nodes.Sum(UsedBytes);
        OrleansClerk clerk = await running.ConnectAsync();
        await WriteAsync(clerk, first: 0);
        await Eventually.Holds("caches and logs have the values", () => nodes.All(static node => UsedBytes(node) > 2 * LeastNodeBytes));

        heap.ApplicationBytes = 90 << 20;
        await Eventually.Holds("the idle nodes have shrunk", () => nodes.All(HasShrunk));
        ClusterAlarm? alarm = MemoryAlarm.Of(await nodes[0].DescribeNodeAsync());
        Assert.Equal("memory-tight", alarm?.Kind);
        Assert.Contains("MiB of a heap of 120 MiB", alarm?.Text, StringComparison.Ordinal);

        await WriteAsync(clerk, first: Keys);
        foreach (int[] keys in Enumerable.Range(0, 2 * Keys).Chunk(20))
            Assert.Equal(keys.Select(Value), await Task.WhenAll(keys.Select(key => clerk.GetStringAsync($"k{key}"))));
        await running.SettledAsync(3);
        await Eventually.Holds("the nodes stay small", () => nodes.All(HasShrunk));

        await running.Cluster.StopNodeAsync("n3", abrupt: true, TestContext.Current.CancellationToken);
        await Eventually.Holds("two nodes share the memory", () => governor.Allowance.Bytes == 3 * LeastNodeBytes / 2);
        heap.ApplicationBytes = 0;
        time.Advance(TimeSpan.FromMinutes(1));
        await Eventually.Holds("the cache has all values again", () => nodes[0].Raft!.Memory.CacheBytes > 2 * Keys * ValueBytes);
        Assert.Null(MemoryAlarm.Of(await nodes[0].DescribeNodeAsync()));
    }

    [Fact]
    public void BasesOfPatches_ShrinkOnlyDuringAShortage()
    {
        StateBases bases = new(100_000);
        for (byte key = 0; key < 20; key++) bases.Put(1, new StateKey([key], null), new StateBase(1, default, null), 10_000);
        bases.FitInto(new HeapAllowance(200_000, Shortage: null));
        Assert.InRange(bases.Bytes, 90_000, 100_000);
        bases.FitInto(new HeapAllowance(200_000, new HeapShortage(HeapBytes, HeapBytes)));
        Assert.InRange(bases.Bytes, 15_000, 25_000);
        bases.FitInto(HeapAllowance.Unlimited);
        Assert.Equal(50_000, bases.MostBaseBytes);
    }

    private static NodeService NodeOf(RunningCluster running, string node) =>
        running.Cluster.GetServices(node)!.GetRequiredService<NodeService>();

    private static long UsedBytes(NodeService node) => node.Raft!.Memory.UsedBytes - node.Raft.Memory.DataBytes;

    private static bool HasShrunk(NodeService node) => UsedBytes(node) <= LeastNodeBytes && node.Watches.WindowBytes <= LeastNodeBytes / 4;

    private static string Value(int key) => Filler.Text(key, ValueBytes);

    private static async Task WriteAsync(OrleansClerk clerk, int first)
    {
        foreach (int[] keys in Enumerable.Range(first, Keys).Chunk(20))
            await Task.WhenAll(keys.Select(key => clerk.PutAsync($"k{key}", Value(key))));
    }
}
