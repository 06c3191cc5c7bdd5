using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Sharding;

/// <summary>Captures of a store whose groups are written to.</summary>
[Slow]
public sealed class CaptureTests
{
    private const int Writers = 16, Captures = 20, Accounts = 12;

    /// <summary>Each writer counts up in one key and then in another one, in a shard of another group. At every moment the first count is the second or one more. Others move money
    /// between accounts in both groups, whose sum never changes.</summary>
    [Fact]
    public async Task Captures_ShowOneMoment_OverAllGroups()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync();
        IShardController controller = running.Controller(clerk);
        await controller.JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])], cancel);
        using CancellationTokenSource stop = new();
        await clerk.TransactAsync(Txn.Of([.. Enumerable.Range(0, Accounts).Select(static account => Do.Put($"account{account}", "100"))]), cancel);
        Task[] writers = [.. Enumerable.Range(0, Writers).Select(writer => CountAsync(clerk, writer, stop.Token)), .. Enumerable.Range(0, Writers / 4).Select(writer => PayAsync(clerk, new Random(writer), stop.Token))];

        // The first captures happen while shards move. On a busy machine the writers need more captures to become a load.
        long highest = 0;
        for (int i = 0; i < Captures || (highest <= 10 && i < 20 * Captures); i++)
        {
            await using StoreCapture capture = await StoreCapture.OpenAsync(
                running.Grains(clerk), controller, gateways: null, Eventually.Timeout, cancellationToken: cancel);
            Assert.Equal(Enumerable.Range(0, 64), capture.Shards.Select(static shard => shard.Shard));
            Dictionary<string, long> counts = new(StringComparer.Ordinal);
            foreach (ShardReport shard in capture.Shards)
                await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in capture.ReadAsync(shard.Shard, cancel))
                    counts[Encoding.UTF8.GetString(key.Span)] = long.Parse(Encoding.UTF8.GetString(value.Span), CultureInfo.InvariantCulture);
            Assert.Equal(100 * Accounts, Enumerable.Range(0, Accounts).Sum(account => counts[$"account{account}"]));
            for (int writer = 0; writer < Writers; writer++)
            {
                (long first, long second) = (counts.GetValueOrDefault($"first{writer}"), counts.GetValueOrDefault($"second{writer}"));
                Assert.True(first == second || first == second + 1, $"Writer {writer} was captured at {first} and {second}.");
                highest = Math.Max(highest, first);
            }
        }

        await stop.CancelAsync();
        await Task.WhenAll(writers);
        Assert.True(highest > 10, $"A count of {highest} is no load.");
    }

    [Fact]
    public async Task Reads_Fail_WhenTheNodeWasRestartedAndHasTakenAnotherCapture()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using RunningCluster running = await RunningCluster.StartAsync(static options => options with { Nodes = 1 });
        OrleansClerk reader = await running.ConnectAsync();
        await reader.TransactAsync(Txn.Of(Do.Put("ann", "100"), Do.Put("bob", "100")), cancel);
        await using StoreCapture old = await reader.CaptureAsync(cancel);
        Assert.True((await old.GetAsync("ann"u8.ToArray(), cancel)).Found);

        await running.Cluster.RestartAsync(cancel);
        await running.LeaderAsync();
        OrleansClerk other = await running.ConnectAsync();
        await other.TransactAsync(Txn.Of(Do.Increment("ann", -50), Do.Increment("bob", 50)), cancel);
        await using StoreCapture newer = await other.CaptureAsync(cancel);
        Assert.Equal("50", await reader.GetStringAsync("ann", cancel));

        // A backup reads whole shards, and the other commands read ranges.
        Func<Task>[] reads = [() => old.GetAsync("bob"u8.ToArray(), cancel), () => old.ReadAsync(0, cancel).CountAsync(cancel).AsTask()];
        foreach (Func<Task> read in reads)
        {
            await Eventually.Holds("the node answers that the capture is gone", async () =>
                (await Assert.ThrowsAsync<InvalidOperationException>(read)).Message.Contains("was restarted", StringComparison.Ordinal));
        }

        await old.DisposeAsync();
        Assert.Equal("150"u8.ToArray(), (await newer.GetAsync("bob"u8.ToArray(), cancel)).Value.ToArray());
    }

    [Fact]
    public async Task CapturedValues_HaveTheVersionsThatTheirWritesReturned()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using RunningCluster running = await RunningCluster.StartAsync(static options => options with { Nodes = 1 });
        OrleansClerk clerk = await running.ConnectAsync();
        (string low, string high) = (TagOf(1), TagOf(60));
        ConcurrentDictionary<string, long> written = [];
        using CancellationTokenSource stop = new();
        Task[] writers = [.. Enumerable.Range(0, 9).Select(async writer =>
        {
            for (int count = 0; count == 0 || !stop.IsCancellationRequested; count++)
            {
                (string key, string value) = ($"{low}{writer}", $"{writer}-{count}");
                written[value] = writer % 3 == 0
                    ? await clerk.PutAsync(key, value, cancel)
                    : (await clerk.TransactAsync(Txn.Of(Do.Put(key, value), Do.Put($"{high}{writer}", value)), cancel)).Steps[0].Version;
            }
        })];
        List<ScanItem> seen = [];
        for (int i = 0; i < 3 * Captures || seen.Count == 0; i++)
        {
            await using StoreCapture capture = await clerk.CaptureAsync(cancel);
            seen.AddRange(await capture.ScanAsync(new CaptureScan { Prefix = Encoding.UTF8.GetBytes(low) }, cancel).ToListAsync(cancel));
        }

        await stop.CancelAsync();
        await Task.WhenAll(writers);
        Assert.DoesNotContain(seen, item => written[Encoding.UTF8.GetString(item.Value.Span)] is > 0 and var told && told != item.Version);
    }

    private static string TagOf(int shard) => Enumerable.Range(0, 100_000).Select(static i => $"{{t{i}}}")
        .First(tag => ShardFunction.Default.Of(Encoding.UTF8.GetBytes(tag)).Value == shard);

    private static async Task PayAsync(OrleansClerk clerk, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            int from = random.Next(Accounts), to = (from + random.Next(1, Accounts)) % Accounts;
            await clerk.TransactAsync(async txn =>
            {
                txn.Put($"account{from}", await txn.GetNumberAsync($"account{from}") - 1);
                txn.Put($"account{to}", await txn.GetNumberAsync($"account{to}") + 1);
            }, CancellationToken.None);
        }
    }

    private static async Task CountAsync(OrleansClerk clerk, int writer, CancellationToken stop)
    {
        for (long count = 1; !stop.IsCancellationRequested; count++)
        {
            string text = count.ToString(CultureInfo.InvariantCulture);
            await clerk.PutAsync($"first{writer}", text, CancellationToken.None);
            await clerk.PutAsync($"second{writer}", text, CancellationToken.None);
        }
    }
}
