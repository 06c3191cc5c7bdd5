using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>A real cluster whose data is several times larger than the memory budget of each node.</summary>
[Slow]
public sealed class ColdDataTests
{
    private const long NodeBudget = 6 << 20;
    private const int Keys = 6_000, ValueBytes = 4_000;
    private static readonly string[] Nodes = ["n1", "n2", "n3"];
    private readonly string?[] _values = new string?[Keys];

    [Fact]
    public async Task DataOfFourTimesTheBudget_IsWrittenReadMovedAndRecovered()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using RunningCluster running = await RunningCluster.StartAsync(static options => options with
        {
            MemoryBudgetBytes = 3 * NodeBudget,
            ConfigureNode = static node => node with { Handoff = node.Handoff with { ChunkPauseMs = 0, ChunkRestTimes = 0 } },
        });
        OrleansClerk clerk = await running.ConnectAsync();
        await WriteAsync(clerk, Enumerable.Range(0, Keys), 'a');

        // The node misses more than the others keep of their logs.
        await running.Cluster.StopNodeAsync("n3", abrupt: true, cancel);
        await WriteAsync(clerk, Enumerable.Range(0, Keys / 4).Select(static i => 4 * i), 'b');
        for (int i = 1; i < Keys; i += 200)
        {
            Assert.True(await clerk.DeleteAsync(Key(i), cancel));
            await clerk.AppendAsync(Key(i + 1), "+", cancel);
            await clerk.TransactAsync(Txn.Of(Do.Append(Key(i + 2), "t"), Do.Append(Key(i + 102), "t")), cancel);
            _values[i] = null;
            foreach ((int key, string suffix) in ((int, string)[])[(i + 1, "+"), (i + 2, "t"), (i + 102, "t")]) _values[key] += suffix;
        }

        await running.Cluster.StartNodeAsync("n3", cancel);
        await running.SettledAsync(3);
        IShardController controller = running.Controller(clerk);
        await controller.JoinAsync([new JoiningGroup(2, [.. Nodes])], cancel);
        await WriteAsync(clerk, Enumerable.Range(0, Keys / 20).Select(static i => (20 * i) + 5), 'c');
        await Eventually.Holds("the shards have moved", async () =>
            (await controller.GetMapAsync(cancel)).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target),
            Expected.NoResponse);
        await CheckAsync(running, clerk);
        string[] metrics = ["cache.size", "cache.hits", "cache.misses", "cache.cold_keys", "storage.reads", "storage.merges"];
        Assert.Empty(metrics.Select(static name => $"quorleans.{name}").Except(MetricsAboveZero()));

        foreach (string node in Nodes) await running.Cluster.StopNodeAsync(node, abrupt: true, cancel);
        await Task.WhenAll(Nodes.Select(node => running.Cluster.StartNodeAsync(node, cancel)));
        await CheckAsync(running, clerk);
    }

    private static HashSet<string> MetricsAboveZero()
    {
        HashSet<string> names = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.IsObservable && instrument.Name.StartsWith("quorleans.", StringComparison.Ordinal))
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) =>
        {
            if (value > 0) names.Add(instrument.Name);
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return names;
    }

    private static string Key(int i) => string.Create(CultureInfo.InvariantCulture, $"k/{i:0000}");

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private async Task WriteAsync(OrleansClerk clerk, IEnumerable<int> keys, char letter)
    {
        foreach (int[] together in keys.Chunk(50))
            await Task.WhenAll(together.Select(i => clerk.PutAsync(Key(i), _values[i] = Key(i) + Filler.Text(letter + i, ValueBytes))));
    }

    private async Task CheckAsync(RunningCluster running, OrleansClerk clerk)
    {
        foreach (int[] together in Enumerable.Range(0, Keys).Chunk(200))
            Assert.Equal(together.Select(i => _values[i]), await Task.WhenAll(together.Select(i => clerk.GetStringAsync(Key(i)))));
        string[] expected = [.. _values.OfType<string>()];
        Assert.Equal(expected, await clerk.ScanAllAsync(new ScanRequest()).Select(static item => Text(item.Value)).ToListAsync());
        await using (StoreCapture capture = await clerk.CaptureAsync())
        {
            List<ScanItem> back = await capture.ScanAsync(new CaptureScan { IsReverse = true }).ToListAsync();
            Assert.Equal(expected.AsEnumerable().Reverse(), back.Select(static item => Text(item.Value)));
        }

        List<string> watched = await clerk.WatchPrefix("k/00", WatchStart.State).TakeWhile(static next => next.Kind == WatchEventKind.State)
            .Select(static next => Text(next.Value)).ToListAsync();
        Assert.Equal(_values.Take(100).OfType<string>(), watched.Order(StringComparer.Ordinal));

        foreach (string node in Nodes)
        {
            NodeMemory memory = running.Cluster.GetServices(node)!.GetRequiredService<NodeService>().Raft!.Memory;
            await Eventually.Holds($"{node} is within its budget", () => Task.FromResult(memory.UsedBytes <= NodeBudget));
        }
    }
}
