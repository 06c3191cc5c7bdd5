using Quorleans.Benchmarks.Application;

namespace Quorleans.Benchmarks.Scale;

/// <summary>A cluster to start, and the rows to measure in it.</summary>
internal sealed record ScaleTrial(string Store, int Nodes, ScaleRow[] Rows)
{
    public const string Baseline = "baseline";

    public string Name => $"{Store}, {Nodes} nodes{(Rows[0].IsTemplate ? ", template" : "")}";
}

/// <summary>Starts and measures clusters. Small ones run together, so that the machine is about equally busy for all sizes.</summary>
/// <param name="setup">The programs and the folder.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class ScaleStages(Setup setup, CancellationToken cancellationToken)
{
    // Many processes that start on few cores would evict each other by the template's fast failure detection.
    // Load shedding would refuse the excess that shows the capacity.
    private static readonly string[] Features =
        ["--Scale=true", "--FailureDetection=false", "--LoadShedding=false", "--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:30"];

    // Recompilation would take the small quota for hours. A real process has left that behind.
    // In a container with that quota, .NET would count one processor.
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["DOTNET_TieredCompilation"] = "0", ["DOTNET_gcServer"] = "0", ["DOTNET_GCgen0size"] = "1000000", ["DOTNET_PROCESSOR_COUNT"] = "1",
    };

    /// <summary>The percent of a core for each process.</summary>
    public required int Quota { get; init; }

    public required int Callers { get; init; }

    public required int Rounds { get; init; }

    public required TimeSpan Time { get; init; }

    /// <summary>The program of <see cref="ScaleTrial.Baseline"/>.</summary>
    public string? Baseline { get; init; }

    public List<ScalePoint> Points { get; } = [];

    /// <summary>The figures of whole clusters.</summary>
    public List<Mark> Marks { get; } = [];

    /// <summary>Measures trials in their order, as many at a time as the machine has room for.</summary>
    public async Task MeasureAsync(ScaleTrial[] trials, int mostProcesses)
    {
        for (int first = 0, end; first < trials.Length; first = end)
        {
            for (end = first + 1; end < trials.Length && Fit(trials[first..(end + 1)]);) end++;
            await MeasureTogetherAsync(trials[first..end]);
        }

        // Redis' server takes CPU time outside of the quotas.
        bool Fit(ScaleTrial[] together) => together.Sum(static trial => trial.Nodes) <= mostProcesses
            && together.DistinctBy(static trial => trial.Store == Store.Redis).Count() == 1;
    }

    private async Task MeasureTogetherAsync(ScaleTrial[] trials)
    {
        Turns.Say(string.Join("; ", trials.Select(static trial => trial.Name)));
        using CpuQuota quota = new(trials.Sum(static trial => trial.Nodes));
        await using Stage owner = new(setup, cancellationToken);
        List<ScaleCluster> clusters = [];
        foreach (ScaleTrial trial in trials) clusters.Add(await StartAsync(trial, owner));
        await Task.WhenAll(clusters.Select(static cluster => cluster.SettleAsync()));
        await Task.WhenAll(clusters.Select(static cluster => cluster.WarmAsync()));
        quota.Limit(clusters.SelectMany(static cluster => cluster.ProcessIds), Quota);
        foreach ((ScalePoint[] points, Mark[] marks) in await Task.WhenAll(clusters.Select(MeasureAsync)))
        {
            Points.AddRange(points);
            Marks.AddRange(marks);
        }
    }

    private async Task<ScaleCluster> StartAsync(ScaleTrial trial, Stage owner)
    {
        Stage stage = owner.Keep(new Stage(setup, cancellationToken) { Processes = trial.Nodes, Variables = Variables });
        bool isTemplate = trial.Rows[0].IsTemplate;
        string[] features = [.. Features, $"--BesideData={isTemplate}", $"--Streams={isTemplate}"];
        Deployment running = await stage.StartAsync(trial.Store, features, trial.Store == ScaleTrial.Baseline ? Baseline : null);
        return new ScaleCluster(trial, running.Carts, Time, cancellationToken);
    }

    private async Task<(ScalePoint[] Points, Mark[] Marks)> MeasureAsync(ScaleCluster cluster)
    {
        ScaleTrial trial = cluster.Trial;
        long termsBefore = await cluster.CountTermsAsync();
        double idlePercent = await cluster.MeasureIdlingAsync();
        List<ScalePoint> points = [];
        foreach (ScaleRow row in trial.Rows) points.Add(await cluster.MeasureAsync(row, Rounds, Callers));
        long elections = await cluster.CountTermsAsync() - termsBefore;
        Turns.Say($"  {trial.Name}: {elections} elections");

        Mark idling = Mark.Beside($"{trial.Name}: the share of the quota that idling takes", Mark.Text(100 * idlePercent / Quota, "%"));
        Mark calm = new($"{trial.Name}: elections", $"{elections}", "0", elections == 0);
        return ([.. points], trial.Store switch
        {
            Store.Redis => [idling],
            ScaleTrial.Baseline => [idling, Mark.Beside(calm.What, calm.Measured)],
            _ => [idling, calm],
        });
    }
}
