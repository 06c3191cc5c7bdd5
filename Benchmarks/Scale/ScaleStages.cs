using Quorleans.Benchmarks.Application;

namespace Quorleans.Benchmarks.Scale;

/// <summary>A cluster to start, and the rows to measure in it.</summary>
internal sealed record ScaleTrial(string Store, int Nodes, ScaleRow[] Rows)
{
    public const string Baseline = "baseline";

    public string Name => $"{Store}, {Nodes} nodes{(Rows[0].IsTemplate ? ", template" : "")}";
}

/// <summary>Starts and measures clusters. The machine's speed drifts, so only clusters that run together are compared.</summary>
/// <param name="setup">The programs and the folder.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class ScaleStages(Setup setup, CancellationToken cancellationToken)
{
    // Many processes that start on few cores would evict each other by the template's fast failure detection.
    // Load shedding would refuse the excess that shows the capacity.
    private static readonly string[] Features =
        ["--Scale=true", "--FailureDetection=false", "--LoadShedding=false", "--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:30"];

    // A container has its limit before any load. These processes get theirs later, and a node looks for it once a second.
    private static readonly TimeSpan TimeToNoticeQuota = TimeSpan.FromSeconds(3);

    // Recompilation would take the small quota for hours, so each method is optimized when it first runs.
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

    public List<ScaleGain> Gains { get; } = [];

    /// <summary>The figures of whole clusters.</summary>
    public List<Mark> Marks { get; } = [];

    /// <summary>Measures clusters with the same rows at the same time.</summary>
    /// <param name="trials">The first one has the smallest size, and is compared with each of the others.</param>
    public async Task MeasureAsync(ScaleTrial[] trials)
    {
        Turns.Say(string.Join("; ", trials.Select(static trial => trial.Name)));
        using CpuQuota quota = new(trials.Sum(static trial => trial.Nodes));
        await using Stage owner = new(setup, cancellationToken);
        List<ScaleCluster> clusters = [];

        // A start takes all cores, so the clusters start one after another. The first trial, which is small, starts last.
        foreach (ScaleTrial trial in Enumerable.Reverse(trials)) clusters.Insert(0, await StartAsync(trial, owner));
        DateTimeOffset settled = DateTimeOffset.UtcNow;
        long[] termsBefore = await Task.WhenAll(clusters.Select(static cluster => cluster.CountTermsAsync()));
        foreach (ScaleCluster cluster in clusters) await cluster.RehearseAsync();

        // Without quotas, saturated processes would stop each other for half a second, and no node could tell that from a frozen leader.
        quota.Limit(clusters.SelectMany(static cluster => cluster.ProcessIds), Quota);
        await Task.Delay(TimeToNoticeQuota, cancellationToken);
        DateTimeOffset limited = DateTimeOffset.UtcNow;
        await Task.WhenAll(clusters.Select(static cluster => cluster.WarmAsync()));
        DateTimeOffset warm = DateTimeOffset.UtcNow;
        long[] termsWhenWarm = await Task.WhenAll(clusters.Select(static cluster => cluster.CountTermsAsync()));
        double[] idlePercents = await Task.WhenAll(clusters.Select(static cluster => cluster.MeasureIdlingAsync()));
        foreach (ScaleRow row in trials[0].Rows) await MeasureRowAsync(clusters, row);
        for (int i = 0; i < clusters.Count; i++)
        {
            long elections = await clusters[i].CountTermsAsync() - termsBefore[i];
            AddMarks(trials[i], idlePercents[i], elections, warmUpElections: termsWhenWarm[i] - termsBefore[i]);
            if (trials[i].Store != Store.Redis) await PrintLeadersAsync(clusters[i], settled, limited, warm);
        }
    }

    /// <summary>Prints the cause of each new term. A start has many planned ones, so only its failovers are printed.</summary>
    private static async Task PrintLeadersAsync(ScaleCluster cluster, DateTimeOffset settled, DateTimeOffset limited, DateTimeOffset warm)
    {
        foreach (ScaleEvent change in await cluster.ReadEventsAsync())
        {
            bool isAtStart = change.Time < settled;
            bool isPrinted = isAtStart ? change.IsFailover : change.ConcernsLeaders;
            if (!isPrinted) continue;

            string warmUpPhase = change.Time < limited ? "in the warm-up, with one caller" : "in the warm-up, under load";
            string laterPhase = change.Time < warm ? warmUpPhase : "during the rows";
            Turns.Say($"  {cluster.Trial.Name}, {(isAtStart ? "at the start" : laterPhase)}: {change.Text}");
        }
    }

    private async Task<ScaleCluster> StartAsync(ScaleTrial trial, Stage owner)
    {
        Stage stage = owner.Keep(new Stage(setup, cancellationToken) { Processes = trial.Nodes, Variables = Variables });
        bool isTemplate = trial.Rows[0].IsTemplate;
        string[] features = [.. Features, $"--BesideData={isTemplate}", $"--Streams={isTemplate}"];
        Deployment running = await stage.StartAsync(trial.Store, features, trial.Store == ScaleTrial.Baseline ? Baseline : null);
        ScaleCluster cluster = new(trial, running.Carts, Time, cancellationToken);
        await cluster.SettleAsync();
        return cluster;
    }

    private async Task MeasureRowAsync(List<ScaleCluster> clusters, ScaleRow row)
    {
        ScalePoint[] points = await new ScaleRounds(clusters, row, Callers).MeasureAsync(Rounds);
        foreach ((ScaleCluster cluster, ScalePoint point) in clusters.Zip(points))
            Turns.Say($"  {cluster.Trial.Name}: {row.Name}: {point.Range}; for each {cluster.Costs}");
        foreach (ScalePoint point in points[1..])
            Gains.Add(point.Trial.Store == ScaleTrial.Baseline ? new ScaleGain(points[0], point) : new ScaleGain(point, points[0]));
    }

    private void AddMarks(ScaleTrial trial, double idlePercent, long elections, long warmUpElections)
    {
        Marks.Add(Mark.Beside($"{trial.Name}: the share of the quota that idling takes", Mark.Text(100 * idlePercent / Quota, "%")));
        if (trial.Store == Store.Redis) return;

        Turns.Say($"  {trial.Name}: {elections} elections, of which {warmUpElections} in the warm-up");
        Mark calm = new($"{trial.Name}: elections", $"{elections}", "0", elections == 0);
        Marks.Add(trial.Store == ScaleTrial.Baseline ? Mark.Beside(calm.What, calm.Measured) : calm);
    }
}
