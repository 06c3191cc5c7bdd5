using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using Quorleans.Tests.Shared;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Measures one running cluster.</summary>
/// <param name="trial">Its storage and its rows.</param>
/// <param name="carts">Its processes.</param>
/// <param name="time">The time for which each rate is offered.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class ScaleCluster(ScaleTrial trial, CartProcesses carts, TimeSpan time, CancellationToken cancellationToken)
{
    private const int FirstCallers = 32, EventCallers = 128, GrainCallers = ScaleLoad.Keys, KeyCallers = 1024;
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(2), Timeout = TimeSpan.FromMinutes(10);

    // A cluster has up to one group for each node. This many puts take each group through about three checkpoints.
    private const int FillingPutsForEachNode = 300_000;

    // The warm-up offers this multiple of the capacity.
    private const double Overload = 1.5;

    // A load with events lasts until the last one has arrived, and that wait must be a small part of it.
    private const int TimesForEvents = 3;

    // Each look takes from the quota of the processes.
    private static readonly TimeSpan LookForEvents = TimeSpan.FromMilliseconds(400);

    private static readonly (string Name, string Metric)[] Counted =
    [
        ("Clerk calls", "quorleans.clerk.calls"), ("Raft messages", "quorleans.raft.messages"), ("syncs", "quorleans.wal.syncs"),
    ];

    /// <summary>The costs of one operation, in the last closed loop, or in the last open loop that the cluster kept up with.</summary>
    public string Costs { get; private set; } = "";

    public ScaleTrial Trial => trial;

    public IReadOnlyList<int> ProcessIds => carts.ProcessIds;

    private bool IsControl => trial.Store == Store.Redis;

    /// <summary>Waits until the autopilot has spread the data and the leaders.</summary>
    public async Task SettleAsync()
    {
        int calmLooks = 0;
        if (!IsControl && !await Poll.UntilAsync(IsAtRestAsync, Look, Timeout, cancellationToken))
            throw new InvalidOperationException("The autopilot has not come to rest.");

        async Task<bool> IsAtRestAsync()
        {
            JsonNode? plan = (await ReadStatusAsync())["autopilot"];
            bool isCalm = plan?["planner"] is not null && plan["steps"] is JsonArray and [] && plan["waits"] is JsonArray and [];
            calmLooks = isCalm ? calmLooks + 1 : 0;
            return calmLooks == 3;
        }
    }

    /// <summary>Compiles most code of the rows, with one caller in the whole cluster.</summary>
    /// <remarks>
    /// Many callers would make all processes compile at once, and all threads of a pool would wait for the same methods. A silo would then
    /// hang for over a second, and its groups would elect other leaders.
    /// </remarks>
    public async Task RehearseAsync()
    {
        IEnumerable<ScaleLoad> loads = trial.Rows.Select(static row => new ScaleLoad(row.Subject, row.Work));
        if (!IsControl) loads = loads.Prepend(new ScaleLoad(Subject.Keys, Work.Write));
        foreach (ScaleLoad load in loads.Distinct())
        {
            foreach (int process in carts.All) await RunAsync(load with { Callers = 1, IsRehearsal = true }, [process]);
        }
    }

    /// <summary>Fills the logs, activates all grains of the rows, and overloads the cluster once.</summary>
    public async Task WarmAsync()
    {
        if (!IsControl) await FillLogsAsync();
        foreach (ScaleRow row in trial.Rows.DistinctBy(static row => row.Subject))
            await RunAsync(new ScaleLoad(row.Subject, Work.Write) { Callers = FirstCallers, IsFirst = true });
        foreach (ScaleRow row in trial.Rows) await RunAsync(new ScaleLoad(row.Subject, row.Work) { Callers = GrainCallers });

        // An overload runs further code, such as that of timeouts, and lets the heaps grow. That must not slow the first row.
        ScaleRow? open = Array.Find(trial.Rows, static row => !row.IsClosedLoop);
        if (open is not null) await MeasureP99Async(open, Overload * await EstimateAsync(open));
    }

    /// <summary>The sum of all groups' terms. Each election adds one.</summary>
    public async Task<long> CountTermsAsync() => IsControl ? 0
        : (await ReadStatusAsync())["groups"]!.AsArray().Sum(static group => (long)group!["term"]!);

    /// <summary>The events that the nodes have recorded since their start.</summary>
    public async Task<ScaleEvent[]> ReadEventsAsync()
    {
        EventList list = await carts.GetAsync<EventList>(0, "quorleans/events.json?limit=0&wait=10", cancellationToken);
        foreach (string node in list.Missing) Turns.Say($"  {trial.Name}: {node} has not answered, so its events are missing.");
        return list.Events;
    }

    /// <summary>The percent of a core that a process uses without any load.</summary>
    public async Task<double> MeasureIdlingAsync()
    {
        double before = Usage.CpuSeconds(carts.ProcessIds);
        await Task.Delay(time, cancellationToken);
        return 100 * (Usage.CpuSeconds(carts.ProcessIds) - before) / time.TotalSeconds / trial.Nodes;
    }

    /// <summary>The rate of a short closed loop, which is near the capacity.</summary>
    public async Task<double> EstimateAsync(ScaleRow row)
    {
        int callers = row.Subject == Subject.Keys ? KeyCallers : GrainCallers;
        return (await RunAsync(new ScaleLoad(row.Subject, row.Work, time / 2) { Callers = callers })).Rate;
    }

    /// <summary>The rate of a closed loop with so many callers in each process.</summary>
    public async Task<double> RunCallersAsync(ScaleRow row, int callers) =>
        (await RunAsync(new ScaleLoad(row.Subject, row.Work, 2 * time) { Callers = callers })).Rate;

    /// <summary>The rate of a closed loop with many callers, until the last of its events has arrived.</summary>
    public async Task<double> DeliverEventsAsync(ScaleRow row) =>
        (await RunAsync(new ScaleLoad(row.Subject, row.Work, TimesForEvents * time) { Callers = EventCallers })).Rate;

    /// <summary>Offers the cluster a rate, and returns the p99 in milliseconds.</summary>
    public async Task<double> MeasureP99Async(ScaleRow row, double rate) =>
        (await RunAsync(new ScaleLoad(row.Subject, row.Work, time) { PerSecond = rate / trial.Nodes })).P99Ms;

    /// <summary>A new node allocates the files of its log, and has made no checkpoint yet. Puts get it past that fastest.</summary>
    private async Task FillLogsAsync()
    {
        ScaleLoad puts = new(Subject.Keys, Work.Write, time) { Callers = KeyCallers };
        double missing = FillingPutsForEachNode * trial.Nodes;
        while (missing > 0)
        {
            double rate = (await RunAsync(puts)).Rate;
            if (rate == 0) throw new InvalidOperationException($"{trial.Name}: no put succeeds.");
            missing -= rate * time.TotalSeconds;
        }
    }

    private Task<(double Rate, double P99Ms)> RunAsync(ScaleLoad load) => RunAsync(load, carts.All);

    private async Task<(double Rate, double P99Ms)> RunAsync(ScaleLoad load, IEnumerable<int> processes)
    {
        bool hasEvents = load.Work == Work.WriteWithOutbox;
        long delivered = hasEvents ? await carts.DeliveredAsync(cancellationToken) : 0;
        Dictionary<string, double> before = await CountAsync();
        long start = Stopwatch.GetTimestamp();
        Latencies calls = Latencies.Sum(await Task.WhenAll(processes.Select(i => carts.PostAsync(i, "scale", load, cancellationToken))));
        int successes = calls.Calls() - calls.Histogram[^1];
        if (hasEvents) await carts.AwaitEventsAsync(delivered, successes, LookForEvents, cancellationToken);
        double rate = successes / Stopwatch.GetElapsedTime(start).TotalSeconds;

        double p99Ms = calls.P99Milliseconds();
        if (load.PerSecond > 0 && p99Ms >= CapacitySearch.LongestCallMs) return (rate, p99Ms);
        Costs = string.Join(", ", (await CountAsync()).Where(static sum => sum.Value > 0)
            .Select(sum => FormattableString.Invariant($"{(sum.Value - before[sum.Key]) / successes:0.###} {sum.Key}")));
        if (hasEvents) Costs += await DescribeDeliveriesAsync();
        return (rate, p99Ms);
    }

    private async Task<string> DescribeDeliveriesAsync()
    {
        Latencies deliveries = Latencies.Sum(await GetFromAllAsync<Latencies>("deliveries"));
        return FormattableString.Invariant($"; the p99 of the deliveries is {deliveries.P99Milliseconds() / 1000:F1} s");
    }

    private async Task<Dictionary<string, double>> CountAsync()
    {
        Dictionary<string, long>[] processes = await GetFromAllAsync<Dictionary<string, long>>("counts");
        Dictionary<string, double> sums =
            Counted.ToDictionary(static one => one.Name, one => processes.Sum(counts => (double)counts.GetValueOrDefault(one.Metric)));
        sums["ms of CPU time"] = 1000 * Usage.CpuSeconds(carts.ProcessIds);
        return sums;
    }

    private Task<JsonNode> ReadStatusAsync() => carts.GetAsync<JsonNode>(0, "quorleans/status.json", cancellationToken);

    private Task<T[]> GetFromAllAsync<T>(string path) => Task.WhenAll(carts.All.Select(i => carts.GetAsync<T>(i, path, cancellationToken)));

    private sealed record EventList(ScaleEvent[] Events, string[] Missing);
}
