namespace Quorleans.Benchmarks.Scale;

/// <summary>Measures a row in several clusters. Each trial runs in all at once, so a change of the machine's speed hits all.</summary>
/// <param name="clusters">The clusters.</param>
/// <param name="row">The load.</param>
/// <param name="fewCallers">The callers in each process, if the row has few callers.</param>
internal sealed class ScaleRounds(IReadOnlyList<ScaleCluster> clusters, ScaleRow row, int fewCallers)
{
    private const int TrialsOfRound = 3;

    /// <returns>A point for each cluster.</returns>
    public async Task<ScalePoint[]> MeasureAsync(int rounds)
    {
        CapacitySearch[]? searches = row.IsClosedLoop ? null : await Task.WhenAll(clusters.Select(BeginSearchAsync));

        // The first round does not count. It compiles the code of an overload, and its steps are coarse.
        await RunRoundAsync(searches);
        List<double[]> rates = [];
        while (rates.Count < rounds) rates.Add(await RunRoundAsync(searches));
        return [.. clusters.Select((cluster, i) => new ScalePoint(cluster.Trial, row, [.. rates.Select(round => round[i])]))];
    }

    private async Task<CapacitySearch> BeginSearchAsync(ScaleCluster cluster) => new(await cluster.EstimateAsync(row));

    private async Task<double[]> RunRoundAsync(CapacitySearch[]? searches)
    {
        if (searches is null) return await Task.WhenAll(clusters.Select(RunClosedLoopAsync));

        foreach (CapacitySearch search in searches) search.BeginRound();
        for (int trials = 0; trials < TrialsOfRound || searches.Any(static search => search.Capacity is null); trials++)
            await Task.WhenAll(clusters.Zip(searches, TryAsync));
        return [.. searches.Select(static search => search.Capacity!.Value)];
    }

    private Task<double> RunClosedLoopAsync(ScaleCluster cluster) =>
        row.HasFewCallers ? cluster.RunCallersAsync(row, fewCallers) : cluster.DeliverEventsAsync(row);

    private async Task TryAsync(ScaleCluster cluster, CapacitySearch search) => search.Record(await cluster.KeepsUpAsync(row, search.Rate));
}
