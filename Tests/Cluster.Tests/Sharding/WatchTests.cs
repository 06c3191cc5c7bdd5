using System.Diagnostics;
using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Sharding;

/// <summary>Watches of a running cluster.</summary>
[Slow]
public sealed class WatchTests(ITestOutputHelper output)
{
    private const int Writers = 6;

    [Fact]
    public async Task Watch_ShowsEachWriteOnce_WhileLeadersStopAndShardsMove()
    {
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync();
        IShardController controller = running.Controller(clerk);
        await using Watcher whole = new(clerk, pieces: false), pieces = new(clerk, pieces: true);
        await Eventually.Holds("both watch", () => whole.IsReady && pieces.IsReady);
        await State_HasTransactionsWhoseDecisionWasAnsweredAsync(clerk);
        using CancellationTokenSource stop = new();
        Task<int>[] writers = [.. Enumerable.Range(0, Writers).Select(writer => WriteAsync(clerk, writer, stop.Token))];

        await controller.JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])]);
        await MovedAsync(controller);
        for (int i = 0; i < 2; i++)
        {
            string leader = await running.LeaderAsync();
            await running.Cluster.StopNodeAsync(leader, abrupt: true);
            int before = whole.Count;
            TimeSpan gap = await Eventually.Holds("changes come again", () => whole.Count > before + 20);
            output.WriteLine($"{leader} stopped: 20 more changes after {gap.TotalMilliseconds:F0} ms");
            await running.Cluster.StartNodeAsync(leader);
            await running.SettledSoonAsync(leader);
        }

        await controller.LeaveAsync([2]);
        await MovedAsync(controller);
        await stop.CancelAsync();
        for (int writer = 0; writer < Writers; writer++)
        {
            int written = await writers[writer];
            string key = Key(writer);
            foreach (Watcher watcher in (Watcher[])[whole, pieces])
            {
                await Eventually.Holds($"all {written} writes of {key} came", () => watcher.Of(key).Count >= written);
                Assert.Equal(Enumerable.Range(0, written), watcher.Of(key));
            }
        }

        output.WriteLine($"{whole.Count} changes, each once and in order; the second watch was continued {pieces.Pieces} times");
        Assert.True(pieces.Pieces > 3);
    }

    [Fact]
    public async Task TenThousandWatches_GetTheirChanges()
    {
        const int Count = 10_000;
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync();
        using CancellationTokenSource stop = new();
        int ready = 0, seen = 0;
        long start = Stopwatch.GetTimestamp();
        Task[] watches = [.. Enumerable.Range(0, Count).Select(i => Task.Run(async () =>
        {
            try
            {
                await foreach (WatchEvent next in clerk.WatchKey($"k{i}").WithCancellation(stop.Token))
                {
                    if (next.Kind == WatchEventKind.Ready) Interlocked.Increment(ref ready);
                    else Interlocked.Increment(ref seen);
                }
            }
            catch (OperationCanceledException)
            {
                // The end of the test.
            }
        }))];
        await Eventually.Holds("all watch", () => Volatile.Read(ref ready) == Count);
        output.WriteLine($"{Count} watches were ready after {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms");

        start = Stopwatch.GetTimestamp();
        for (int i = 0; i < 100; i++) await clerk.PutAsync($"k{i * 97}", "v");
        TimeSpan last = await Eventually.Holds("the changes came", () => Volatile.Read(ref seen) == 100);
        output.WriteLine($"100 writes took {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms, and the last change came {last.TotalMilliseconds:F0} ms later");
        await stop.CancelAsync();
        await Task.WhenAll(watches);
        Assert.Equal(100, seen);
    }

    // Two shards, of which one executes the transaction after its caller was answered.
    private static async Task State_HasTransactionsWhoseDecisionWasAnsweredAsync(OrleansClerk clerk)
    {
        for (int i = 0; i < 40; i++)
        {
            string value = i.ToString(CultureInfo.InvariantCulture);
            await clerk.TransactAsync(Txn.Of(Do.Put("pair/a", value), Do.Put("pair/b", value)).WithoutVersions());
            foreach (string key in (string[])["pair/a", "pair/b"])
            {
                await foreach (WatchEvent first in clerk.WatchKey(key, WatchStart.State))
                {
                    Assert.Equal((WatchEventKind.State, value), (first.Kind, Encoding.UTF8.GetString(first.Value.Span)));
                    break;
                }
            }
        }
    }

    private static string Key(int writer) => string.Create(CultureInfo.InvariantCulture, $"w/{writer}");

    private static async Task<int> WriteAsync(OrleansClerk clerk, int writer, CancellationToken stop)
    {
        for (int i = 0; ; i++)
        {
            if (stop.IsCancellationRequested) return i;
            await clerk.PutAsync(Key(writer), i.ToString(CultureInfo.InvariantCulture), CancellationToken.None);
        }
    }

    private static Task<TimeSpan> MovedAsync(IShardController controller) => Eventually.Holds(
        "all shards are where they shall be", async () =>
            (await controller.GetMapAsync()).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target),
        Expected.NoResponse);

    /// <summary>Keeps the values of each key in the order in which they came.</summary>
    private sealed class Watcher : IAsyncDisposable
    {
        private readonly Dictionary<string, List<int>> _values = [];
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _running;

        public Watcher(OrleansClerk clerk, bool pieces) => _running = Task.Run(() => RunAsync(clerk, pieces));

        public bool IsReady { get; private set; }

        public int Count { get; private set; }

        public int Pieces { get; private set; }

        public List<int> Of(string key)
        {
            lock (_values) return _values.TryGetValue(key, out List<int>? values) ? [.. values] : [];
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _running;
            _stop.Dispose();
        }

        private async Task RunAsync(OrleansClerk clerk, bool pieces)
        {
            WatchRequest request = new() { Prefix = "w/"u8.ToArray() };
            try
            {
                while (true)
                {
                    IWatch watch = clerk.Watch(request);
                    int left = pieces ? 100 : int.MaxValue;
                    await foreach (WatchEvent next in watch.WithCancellation(_stop.Token))
                    {
                        if (next.Kind == WatchEventKind.Ready) IsReady = true;
                        else Add(next);
                        if (--left == 0) break;
                    }

                    request = request with { Continuation = watch.Continuation };
                    Pieces++;
                }
            }
            catch (OperationCanceledException)
            {
                // The end of the test.
            }
        }

        private void Add(in WatchEvent change)
        {
            Assert.Equal(WatchEventKind.Put, change.Kind);
            lock (_values)
            {
                string key = Encoding.UTF8.GetString(change.Key.Span);
                if (!_values.TryGetValue(key, out List<int>? values)) _values.Add(key, values = []);
                values.Add(int.Parse(Encoding.UTF8.GetString(change.Value.Span), CultureInfo.InvariantCulture));
                Count++;
            }
        }
    }
}
