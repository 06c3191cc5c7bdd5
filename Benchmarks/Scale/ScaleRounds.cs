namespace Quorleans.Benchmarks.Scale;

/// <summary>Measures a row in several clusters. Each trial runs in all at once, so a change of the machine's speed hits all.</summary>
/// <param name="clusters">The clusters.</param>
/// <param name="row">The load.</param>
/// <param name="fewCallers">The callers in each process, if the row has few callers.</param>
internal sealed class ScaleRounds(IReadOnlyList<ScaleCluster> clusters, ScaleRow row, int fewCallers)
{
    private const int LeastUncountedTrials = 3, TrialsOfRound = 5;

    /// <returns>A point for each cluster.</returns>
    public async Task<ScalePoint[]> MeasureAsync(int rounds)
    {
        Func<Task<double[]>> runRound = row.IsClosedLoop ? await PrepareClosedLoopsAsync() : await PrepareSearchesAsync();
        List<double[]> rates = [];
        while (rates.Count < rounds) rates.Add(await runRound());
        return [.. clusters.Select((cluster, i) => new ScalePoint(cluster.Trial, row, [.. rates.Select(round => round[i])]))];
    }

    /// <summary>Runs a round that does not count, because it compiles code.</summary>
    private async Task<Func<Task<double[]>>> PrepareClosedLoopsAsync()
    {
        await RunClosedLoopsAsync();
        return RunClosedLoopsAsync;
    }

    /// <summary>Runs trials that do not count, because they compile the code of an overload, and are still far from the capacity.</summary>
    private async Task<Func<Task<double[]>>> PrepareSearchesAsync()
    {
        CapacitySearch[] searches = await Task.WhenAll(clusters.Select(BeginSearchAsync));
        for (int trials = 0; trials < LeastUncountedTrials || !searches.All(static search => search.HasArrived); trials++)
            await RunTrialAsync(searches);
        return () => RunTrialsAsync(searches);
    }

    private async Task<CapacitySearch> BeginSearchAsync(ScaleCluster cluster) => new(await cluster.EstimateAsync(row));

    private async Task<double[]> RunTrialsAsync(CapacitySearch[] searches)
    {
        List<double[]> estimates = [];
        while (estimates.Count < TrialsOfRound) estimates.Add(await RunTrialAsync(searches));
        return [.. clusters.Select((_, i) => estimates.Average(trial => trial[i]))];
    }

    private Task<double[]> RunTrialAsync(CapacitySearch[] searches) => Task.WhenAll(clusters.Zip(searches, TryAsync));

    private async Task<double> TryAsync(ScaleCluster cluster, CapacitySearch search)
    {
        search.Record(await cluster.MeasureP99Async(row, search.Rate));
        return search.Estimate;
    }

    private Task<double[]> RunClosedLoopsAsync() => Task.WhenAll(
        clusters.Select(cluster => row.HasFewCallers ? cluster.RunCallersAsync(row, fewCallers) : cluster.DeliverEventsAsync(row)));
}
