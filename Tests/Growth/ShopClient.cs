using System.Collections.Concurrent;
using System.Diagnostics;
using Quorleans.Tests.Shared;

namespace Quorleans.Growth;

/// <summary>Sends batches of orders to all running processes, and checks the result.</summary>
internal sealed class ShopClient(ShopCluster cluster)
{
    private const int BatchSize = 500;
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public async Task CheckAsync(int orders)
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
    public async Task WatchAsync(Task work)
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
    public Task ForBatchesAsync(int first, int end, Func<string, Batch, Task> work)
    {
        ConcurrentQueue<Batch> batches = [];
        for (int next = first; next < end; next += BatchSize) batches.Enqueue(new Batch(next, Math.Min(next + BatchSize, end)));
        return Task.WhenAll(cluster.Nodes.Select(async node =>
        {
            while (batches.TryDequeue(out Batch batch)) await work(node, batch);
        }));
    }

    public void Say(string text) => Console.WriteLine($"{_clock.Elapsed.TotalSeconds,6:F0} s  {text}");

    public readonly record struct Batch(int First, int End)
    {
        public override string ToString() => $"{First}/{End}";
    }
}
