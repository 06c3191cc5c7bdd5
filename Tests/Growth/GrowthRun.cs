using System.Collections.Concurrent;
using System.Diagnostics;
using Quorleans.Tests.Shared;

namespace Quorleans.Growth;

/// <summary>Stores the orders in five phases, each beside one fault, and then looks for all of them.</summary>
internal sealed class GrowthRun(ShopCluster cluster, int orders, int keptMebibytes)
{
    private const int BatchSize = 500;
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public async Task RunAsync()
    {
        Fault[] faults =
        [
            new("the leader moved to n2", () => cluster.MoveLeaderAsync("n2")),
            new("n2 was killed", () => cluster.RestartAsync("n2", losesDisk: false)),
            new("the leader moved to n1", () => cluster.MoveLeaderAsync("n1")),
            new("the disk of n3 was replaced", () => cluster.RestartAsync("n3", losesDisk: true)),
            new("the leader moved to n3", () => cluster.MoveLeaderAsync("n3")),
        ];
        await cluster.StartAsync();
        int stored = 0;
        for (int phase = 1; phase <= faults.Length; phase++)
        {
            int end = (int)((long)orders * phase / faults.Length);
            await StoreAsync(stored, end, faults[phase - 1]);
            stored = end;
        }

        await CheckAsync();
    }

    private async Task StoreAsync(int first, int end, Fault fault)
    {
        int middle = first + ((end - first) / 2);
        TaskCompletionSource halfway = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task writes = ForBatchesAsync(first, end, async (node, batch) =>
        {
            if (batch.End > middle) halfway.TrySetResult();
            await cluster.RequestAsync(node, $"/keep/{(long)keptMebibytes * batch.End / orders}");
            await cluster.RequestAsync(node, $"/place/{batch}");
        });
        await WatchAsync(Task.WhenAny(halfway.Task, writes));
        await fault.InjectAsync();
        await WatchAsync(writes);
        Say($"{end} orders; {fault.Name}; at most {cluster.PeakResidentBytes() >> 20} MiB resident, with mapped files");
    }

    private async Task CheckAsync()
    {
        await RequireNoneAsync("/lost-orders", orders);
        await RequireNoneAsync($"/wrong-customers/{orders}", Math.Min(orders, Order.Customers));
        Say("all orders are stored and indexed");

        // This request fails until the events have arrived.
        await WatchAsync(ForBatchesAsync(0, orders, (node, batch) => cluster.RequestAsync(node, $"/delivered/{batch}")));
        await WatchAsync(cluster.VerifyAsync("shards", "--verify"));
        await WatchAsync(cluster.VerifyAsync("archive", "verify"));
        Say("all events have arrived, the replicas are equal, and the archive restores");
    }

    private Task RequireNoneAsync(string path, int end) => WatchAsync(ForBatchesAsync(0, end, async (node, batch) =>
    {
        string numbers = await cluster.RequestAsync(node, $"{path}/{batch}");
        if (numbers != "[]") throw new InvalidOperationException($"{path} at {node}: {numbers}");
    }));

    /// <summary>Awaits some work, but fails as soon as a process lacks memory.</summary>
    private async Task WatchAsync(Task work)
    {
        await Poll.UntilAsync(HasEndedAsync, TimeSpan.FromMilliseconds(200), TimeSpan.MaxValue);
        await work;

        Task<bool> HasEndedAsync()
        {
            cluster.RequireEnoughMemory();
            return Task.FromResult(work.IsCompleted);
        }
    }

    // While a process is down, the others take its further batches.
    private Task ForBatchesAsync(int first, int end, Func<string, Batch, Task> work)
    {
        ConcurrentQueue<Batch> batches = [];
        for (int next = first; next < end; next += BatchSize) batches.Enqueue(new Batch(next, Math.Min(next + BatchSize, end)));
        return Task.WhenAll(cluster.Nodes.Select(async node =>
        {
            while (batches.TryDequeue(out Batch batch)) await work(node, batch);
        }));
    }

    private void Say(string text) => Console.WriteLine($"{_clock.Elapsed.TotalSeconds,6:F0} s  {text}");

    private sealed record Fault(string Name, Func<Task> InjectAsync);

    private readonly record struct Batch(int First, int End)
    {
        public override string ToString() => $"{First}/{End}";
    }
}
