using System.Net;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Scale;

namespace Quorleans.Benchmarks.Overload;

/// <summary>Offers one store's application multiples of its capacity.</summary>
/// <param name="setup">The program and the folder.</param>
/// <param name="store">The storage.</param>
/// <param name="quotaPercent">The share of a core for each process, also for Redis' server.</param>
/// <param name="seconds">The length of a peak, and the longest wait for the recovery. Lower loads take half as long.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class LoadCurve(Setup setup, string store, int quotaPercent, int seconds, CancellationToken cancellationToken)
{
    public const int ContainerMebibytes = 512;
    private const int Callers = 600, NormalSeconds = 3;
    private const double NormalLoad = 0.5;

    // A new node compiles much code about half a minute after its start, and again for its first checkpoint.
    // Within the quota, that would hold up the requests for seconds.
    private const int WarmUpSeconds = 45;

    // Without recompilation, the capacity stays the same during a run.
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["DOTNET_TieredCompilation"] = "0", ["DOTNET_gcServer"] = "0", ["DOTNET_PROCESSOR_COUNT"] = "1",
    };

    private double _capacity;

    public async Task<List<LoadPoint>> MeasureAsync(IEnumerable<double> multiples)
    {
        List<LoadPoint> points = [];
        Queue<double> open = new(multiples);
        while (open.Count > 0)
        {
            using CpuQuota quota = new(processes: 4);
            await using Stage stage = new(setup, cancellationToken) { Variables = Variables, ContainerMebibytes = ContainerMebibytes };
            Deployment running = await stage.StartAsync(store, [CartProcesses.Http2]);
            using OpenLoop load = new([.. running.Carts.All.Select(process => running.Carts.Url(process, "orders"))]);
            await load.SaturateAsync(Callers / 10, WarmUpSeconds, cancellationToken);
            quota.Limit(running.ProcessIds, quotaPercent);
            if (_capacity == 0) await FindCapacityAsync(load);

            // An application that has not recovered would spoil the next point, so that gets new processes.
            do points.Add(await MeasureAsync(load, open.Dequeue()));
            while (open.Count > 0 && points[^1] is not { IsPeak: true, RecoverySeconds: null });
        }

        return points;
    }

    private async Task FindCapacityAsync(OpenLoop load)
    {
        double from = load.Now + 2, counted = 0.6 * seconds;
        await load.SaturateAsync(Callers, 2 + counted, cancellationToken);
        _capacity = load.Outcomes.Count(one => one.Succeeded && one.Ended >= from && one.Ended < from + counted) / counted;
        if (_capacity < 10) throw new InvalidOperationException($"With {store}, only {_capacity:F0} requests a second succeed.");
        Turns.Say($"{store}: the capacity is {_capacity:F0} requests a second");
    }

    private async Task<LoadPoint> MeasureAsync(OpenLoop load, double times)
    {
        double began = load.Now;
        await load.OfferAsync(times * _capacity, times > 1 ? seconds : seconds / 2.0, cancellationToken);
        double ended = load.Now;
        Outcome[] outcomes = [.. load.Outcomes.Where(one => one.Ended >= began && one.Ended < ended)];
        double[] latencies = [.. outcomes.Where(static one => one.Succeeded).Select(static one => one.Seconds).Order()];
        LoadPoint point = new(
            store, _capacity, times, latencies.Length / (ended - began), latencies is [] ? null : latencies[latencies.Length * 99 / 100],
            outcomes.Count(static one => one.Status == HttpStatusCode.ServiceUnavailable));
        if (point.IsPeak) point = point with { RecoverySeconds = await AwaitRecoveryAsync(load) };
        Turns.Say($"{store}, {times} times: {point.Successes:F0} successes a second, p99 {point.P99Seconds:F2} s, {point.Refused} refused");
        return point;
    }

    /// <summary>Service is normal from the first of three seconds in which 95 % of the new requests succeed within a second.</summary>
    private async Task<int?> AwaitRecoveryAsync(OpenLoop load)
    {
        double began = load.Now, rate = NormalLoad * _capacity;
        using CancellationTokenSource recovered = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task offering = load.OfferAsync(rate, seconds + NormalSeconds + 1, recovered.Token);
        try
        {
            for (int first = 0; first <= seconds; first++)
            {
                double untilKnown = began + first + NormalSeconds + 1 - load.Now;
                await Task.Delay(TimeSpan.FromSeconds(Math.Max(0, untilKnown)), cancellationToken);
                if (Enumerable.Range(first, NormalSeconds).All(IsNormal)) return first;
            }

            return null;
        }
        finally
        {
            await recovered.CancelAsync();
            await offering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        bool IsNormal(int second) =>
            load.Outcomes.Count(one => one is { Succeeded: true, Seconds: <= 1 } && Math.Floor(one.Due - began) == second) >= 0.95 * rate;
    }
}
