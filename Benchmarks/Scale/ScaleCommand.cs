using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers;
using static Quorleans.Benchmarks.Application.ApplicationCommand;

namespace Quorleans.Benchmarks.Scale;

/// <summary><c>scale</c>: the throughput of clusters of several sizes, in which each process has the same share of a core.</summary>
internal sealed class ScaleCommand : Command
{
    private const string Baseline = "baseline";

    // A dozen processes that start on few cores would evict each other by the template's fast failure detection.
    private static readonly string[] Features =
        ["--Scale=true", "--FailureDetection=false", "--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:30"];

    // Recompilation would take the small quota for hours. A real process has left that behind.
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["DOTNET_TieredCompilation"] = "0", ["DOTNET_gcServer"] = "0", ["DOTNET_GCgen0size"] = "1000000",
    };

    private readonly Option<int> _quota = Number("--quota", "The percent of a core for each process.", 14, 5);
    private readonly Option<int> _callers = Number("--callers", "The callers in each process.", 32, 1);
    private readonly Option<int> _rounds = Number("--rounds", "The rounds of each row.", 3, 1);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds of one round.", 4, 1);
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Draws the curve into this SVG file.", HelpName = "FILE" };
    private readonly Option<FileInfo> _program = NewProgramOption();
    private readonly Option<FileInfo> _baseline = ExistingFile("--baseline", "An earlier build of it. Gains are then against that.");
    private readonly Option<bool> _alone = new("--without-redis") { Description = "Measure only Quorleans." };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    private readonly Option<int[]> _nodes = new("--nodes")
    {
        Description = "The sizes, from 3 to 64.", DefaultValueFactory = static _ => [3, 6, 12], AllowMultipleArgumentsPerToken = true,
    };

    public ScaleCommand()
        : base("scale", "Measure 3, 6 and 12 nodes with equal quotas, beside Redis: about 20 minutes. It needs root on Linux.")
    {
        foreach (Option option in (Option[])[_nodes, _quota, _callers, _rounds, _seconds, _chart, _program, _baseline, _alone, _folder])
            Add(option);
        SetAction(parsed => DataFolder.MeasureInAsync(parsed.GetValue(_folder), (folder, stop) => RunAsync(parsed, folder, stop)));
    }

    private static IEnumerable<Mark> Compare(List<ScalePoint> points)
    {
        foreach (ScalePoint point in points.OrderBy(static one => one.Store == Store.Redis).ThenBy(static one => one.Row.Name))
        {
            bool isOurs = point.Store != Store.Redis;
            ScalePoint first = points.First(one => one.Row == point.Row && (one.Store != Store.Redis) == isOurs);
            string what = $"{point.Store}: {point.Row.Name}, {point.Nodes} nodes, {point.Rate:F0} a second";
            yield return isOurs && first.Nodes == 3 && point.Row.TargetAt(point.Nodes) is { } target
                ? Mark.Against(what, point.Rate, first.Rate, target)
                : Mark.Beside(what, Mark.Text(point.Rate / first.Rate, "×"));
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        Report.Begin($"each process has {parsed.GetValue(_quota)} % of one, and Redis' server no limit");
        List<ScalePoint> points = [];
        Setup setup = new(folder, cancellationToken)
        {
            Groups = [], Stores = [], ColdGrains = 0, RuntimeSettings = RuntimeSettings.All,
            IsReadyToRun = true, Program = parsed.GetValue(_program)?.FullName,
        };
        foreach (Trial trial in Choose(parsed).SelectMany(static one => TrialsOf(one.Store, one.Nodes)))
            points.AddRange(await MeasureAsync(parsed, setup, trial, cancellationToken));
        if (parsed.GetValue(_chart) is { } chart)
            await File.WriteAllTextAsync(chart.FullName, ScaleChart.Draw(points) + "\n", cancellationToken);
        return Report.End([.. Compare(points)]);
    }

    private IEnumerable<(string Store, int Nodes)> Choose(ParseResult parsed)
    {
        int[] sizes = [.. parsed.GetValue(_nodes)!.Order()];
        if (sizes[0] < 3 || sizes[^1] > 64) throw new InvalidOperationException("--nodes must be from 3 to 64.");
        if (sizes[^1] * parsed.GetValue(_quota) > 100 * Environment.ProcessorCount)
            throw new InvalidOperationException($"The quotas of {sizes[^1]} processes exceed this machine. Lower --quota.");

        if (parsed.GetValue(_baseline) is not null) yield return (Baseline, sizes[0]);
        foreach (int nodes in sizes) yield return (Store.Quorleans, nodes);
        if (parsed.GetValue(_alone)) yield break;
        if (Stage.Missing(Store.Redis, redis: null) is { } missing) Turns.Say(missing);
        else foreach (int nodes in sizes) yield return (Store.Redis, nodes);
    }

    // The template's placement changes which nodes lead, so its rows need a cluster of their own.
    private static IEnumerable<Trial> TrialsOf(string store, int nodes) => ScaleRow.All
        .Where(row => store != Store.Redis || row.Subject == Subject.RandomCarts)
        .GroupBy(row => nodes > 3 && row.Subject == Subject.DefaultCarts, (_, rows) => new Trial(store, nodes, [.. rows]));

    private async Task<List<ScalePoint>> MeasureAsync(ParseResult parsed, Setup setup, Trial trial, CancellationToken cancellationToken)
    {
        (string store, int nodes, ScaleRow[] rows) = trial;
        Turns.Say($"{store}, {nodes} nodes");
        using CpuQuota quota = new(nodes);
        await using Stage stage = new(setup, cancellationToken) { Processes = nodes, Variables = Variables };
        string? program = store == Baseline ? parsed.GetValue(_baseline)!.FullName : null;
        bool isTemplate = rows[^1].Subject == Subject.DefaultCarts;
        Deployment running = await stage.StartAsync(store, [.. Features, $"--BesideData={isTemplate}", $"--Streams={isTemplate}"], program);
        ScaleCluster cluster = new(running.Carts, parsed.GetValue(_callers), cancellationToken);
        if (store != Store.Redis) await cluster.SettleAsync();

        TimeSpan time = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
        List<ScalePoint> points = [];
        foreach (ScaleRow row in rows)
        {
            await cluster.WarmAsync(row);
            quota.Limit(running.Carts.ProcessIds, parsed.GetValue(_quota));
            points.Add(new ScalePoint(store, row, nodes, await cluster.MeasureAsync(row, parsed.GetValue(_rounds), time)));
            quota.Limit(running.Carts.ProcessIds, 100 * Environment.ProcessorCount);
        }

        return points;
    }

    private sealed record Trial(string Store, int Nodes, ScaleRow[] Rows);
}
