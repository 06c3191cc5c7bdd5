using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using Quorleans.Tests.Shared;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Measures one running cluster.</summary>
/// <param name="carts">Its processes.</param>
/// <param name="callers">The callers in each process.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class ScaleCluster(CartProcesses carts, int callers, CancellationToken cancellationToken)
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(2), Timeout = TimeSpan.FromMinutes(10);

    private static readonly (string Name, string Metric)[] Counted =
    [
        ("Clerk calls", "quorleans.clerk.calls"), ("Raft messages", "quorleans.raft.messages"), ("syncs", "quorleans.wal.syncs"),
    ];

    // A thread that ends must not take its count out of the sum.
    private readonly Dictionary<string, double> _wakeUps = [];

    /// <summary>Waits until the autopilot has spread the data and the leaders.</summary>
    public async Task SettleAsync()
    {
        int calmLooks = 0;
        if (!await Poll.UntilAsync(IsAtRestAsync, Look, Timeout, cancellationToken))
            throw new InvalidOperationException("The autopilot has not come to rest.");

        async Task<bool> IsAtRestAsync()
        {
            JsonNode? plan = (await carts.GetAsync<JsonNode>(0, "quorleans/status.json", cancellationToken))["autopilot"];
            bool isCalm = plan?["planner"] is not null && plan["steps"] is JsonArray and [] && plan["waits"] is JsonArray and [];
            calmLooks = isCalm ? calmLooks + 1 : 0;
            return calmLooks == 3;
        }
    }

    /// <summary>Activates the grains of a row, and compiles its code.</summary>
    public async Task WarmAsync(ScaleRow row)
    {
        await RunAsync(new ScaleLoad(row.Subject, row.Work, Callers: 1));
        await RunAsync(new ScaleLoad(row.Subject, row.Work, callers));
    }

    /// <summary>Measures a row, and prints the costs of one operation.</summary>
    /// <returns>The median rate.</returns>
    public async Task<double> MeasureAsync(ScaleRow row, int rounds, TimeSpan time)
    {
        Dictionary<string, double> before = await CountAsync();
        List<Latencies> results = [];
        while (results.Count < rounds) results.Add(await RunAsync(new ScaleLoad(row.Subject, row.Work, callers, time)));
        Dictionary<string, double> after = await CountAsync();

        double[] rates = [.. results.Select(static round => round.Rate()).Order()];
        int operations = results.Sum(static round => round.Calls());
        IEnumerable<string> costs = after.Where(static sum => sum.Value > 0)
            .Select(sum => Mark.Text((sum.Value - before[sum.Key]) / operations, sum.Key));
        Turns.Say($"  {row.Name}: {rates[rounds / 2]:F0} a second ({rates[0]:F0} to {rates[^1]:F0}); for each {string.Join(", ", costs)}");
        return rates[rounds / 2];
    }

    private async Task<Latencies> RunAsync(ScaleLoad load)
    {
        bool hasEvents = load.Work == Work.WriteWithOutbox;
        long delivered = hasEvents ? await carts.DeliveredAsync(cancellationToken) : 0;
        long start = Stopwatch.GetTimestamp();
        Latencies calls = Latencies.Sum(await Task.WhenAll(carts.All.Select(i => carts.PostAsync(i, "scale", load, cancellationToken))));

        // Each look takes from the quota of the processes.
        if (hasEvents) await carts.AwaitEventsAsync(delivered, calls.Calls(), TimeSpan.FromMilliseconds(250), cancellationToken);
        return calls with { Seconds = Stopwatch.GetElapsedTime(start).TotalSeconds };
    }

    private async Task<Dictionary<string, double>> CountAsync()
    {
        Dictionary<string, long>[] processes =
            await Task.WhenAll(carts.All.Select(i => carts.GetAsync<Dictionary<string, long>>(i, "counts", cancellationToken)));
        Dictionary<string, double> sums =
            Counted.ToDictionary(static one => one.Name, one => processes.Sum(counts => (double)counts.GetValueOrDefault(one.Metric)));
        foreach ((string thread, double count) in Usage.WakeUps(carts.ProcessIds)) _wakeUps[thread] = count;
        sums["wake-ups"] = _wakeUps.Values.Sum();
        sums["µs of CPU time"] = 1e6 * Usage.CpuSeconds(carts.ProcessIds);
        return sums;
    }
}
