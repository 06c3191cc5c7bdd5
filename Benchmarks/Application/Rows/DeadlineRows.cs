using Quorleans.Tests.Shared;

namespace Quorleans.Benchmarks.Application;

/// <summary>The memory of many waiting events, and the lateness of others beside them.</summary>
internal sealed class DeadlineRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private const int OfAWrite = 100, Senders = 256, Callers = 16, MostSamples = 1000, SamplesPerSecond = 20;
    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Rest = TimeSpan.FromSeconds(5);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public async Task MeasureAsync()
    {
        await using Stage stage = new(setup, cancellationToken) { ContainerMebibytes = 512 };
        CartProcesses carts = (await stage.StartAsync(Store.Quorleans, ["--Streams=true"])).Carts;
        int events = setup.StoredGrains;

        // The first events fill the cache and the buffers of fixed size, such as that of recent changes.
        long[] before = await StoreAsync(carts, events / 2);
        long[] after = await StoreAsync(carts, events);
        double megabytes = after.Zip(before, static (late, early) => late - early).Max() / 1e6;
        turns.Figures.Add(Mark.AtMost($"memory of {events:N0} more waiting events, beyond the cache", megabytes, 10, "MB"));

        await SampleAsync(carts, "warm", SamplesPerSecond);
        List<double> lateness = await SampleAsync(carts, "sample", Math.Min(events / 10, MostSamples));
        turns.Figures.Add(Mark.Beside("lateness of a timed event, median", Mark.Text(Percentiles.Of(lateness, 50), "ms")));
        turns.Figures.Add(Mark.AtMost("lateness of a timed event, p99", Percentiles.Of(lateness, 99), 1000, "ms"));
    }

    // Returns the heap of each process afterwards.
    private async Task<long[]> StoreAsync(CartProcesses carts, int events)
    {
        Turns.Say($"Storing {events:N0} timed events.");
        ParallelOptions options = new() { MaxDegreeOfParallelism = Callers, CancellationToken = cancellationToken };
        await Parallel.ForAsync(
            0, events / OfAWrite, options, async (i, _) => await ScheduleAsync(carts, $"sender{i % Senders}", OfAWrite, Day, Day));
        await Task.Delay(Rest, cancellationToken);
        return await Task.WhenAll(carts.All.Select(i => Http.GetFromJsonAsync<long>(carts.Url(i, "uncounted-heap"), cancellationToken)));
    }

    // Each event has a stream of its own, as the timeouts of orders do.
    private async Task<List<double>> SampleAsync(CartProcesses carts, string name, int count)
    {
        TimeSpan spread = TimeSpan.FromSeconds((double)count / SamplesPerSecond);
        for (int i = 0; i < count; i++) await ScheduleAsync(carts, $"{name}{i}", 1, Rest, spread);
        List<double> lateness = [];
        if (await Poll.UntilAsync(HasAllAsync, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(3), cancellationToken)) return lateness;
        throw new InvalidOperationException($"Only {lateness.Count} of {count} timed events have arrived.");

        async Task<bool> HasAllAsync()
        {
            foreach (int i in carts.All)
                lateness.AddRange((await Http.GetFromJsonAsync<double[]>(carts.Url(i, "lateness"), cancellationToken))!);
            return lateness.Count >= count;
        }
    }

    private async Task ScheduleAsync(CartProcesses carts, string grain, int count, TimeSpan delay, TimeSpan spread)
    {
        Uri url = carts.Url(0, $"deadlines/{grain}?count={count}&delay={delay}&spread={spread}");
        using HttpResponseMessage response = await Http.PostAsync(url, content: null, cancellationToken);
        if (!response.IsSuccessStatusCode) throw new InvalidOperationException($"{url} has failed.\n{carts[0]}");
    }
}
