using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers;
using static Quorleans.Benchmarks.Application.ApplicationCommand;

namespace Quorleans.Benchmarks.Scale;

/// <summary><c>scale</c>: the capacity of clusters of several sizes, in which each process has the same share of a core.</summary>
internal sealed class ScaleCommand : Command
{
    private readonly Option<int> _quota = Number("--quota", "The percent of a core for each process.", 14, 5);
    private readonly Option<int> _callers = Number("--callers", "The callers in each process, in the rows with few callers.", 32, 1);
    private readonly Option<int> _rounds = Number("--rounds", "The rounds of each row.", 3, 1);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds for which each rate is offered.", 4, 1);
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Draws the curve into this SVG file.", HelpName = "FILE" };
    private readonly Option<FileInfo> _program = NewProgramOption();
    private readonly Option<FileInfo> _baseline = ExistingFile("--baseline", "An earlier build of it, to compare the smallest size with.");
    private readonly Option<bool> _alone = new("--without-redis") { Description = "Measure only Quorleans." };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    private readonly Option<int[]> _nodes = new("--nodes")
    {
        Description = "The sizes, from 3 to 64.", DefaultValueFactory = static _ => [3, 6, 9], AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<string[]> _rows = new("--rows")
    {
        Description = "Measure only the rows whose titles contain one of these texts.", AllowMultipleArgumentsPerToken = true,
    };

    public ScaleCommand()
        : base("scale", "Measure 3, 6 and 9 nodes with equal quotas, beside Redis: about an hour. It needs root on Linux.")
    {
        Option[] options = [_nodes, _rows, _quota, _callers, _rounds, _seconds, _chart, _program, _baseline, _alone, _folder];
        foreach (Option option in options) Add(option);
        SetAction(parsed => DataFolder.MeasureInAsync(parsed.GetValue(_folder), (folder, stop) => RunAsync(parsed, folder, stop)));
    }

    private async Task<int> RunAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        int quota = parsed.GetValue(_quota);
        Report.Begin($"each process has {quota} % of one, and Redis' server no limit");

        // The processes run without tiered compilation, so .NET would never replace precompiled code, which is about half as fast.
        Setup setup = new(folder, cancellationToken)
        {
            Groups = [], Stores = [], ColdGrains = 0, RuntimeSettings = RuntimeSettings.All,
            IsReadyToRun = false, Program = parsed.GetValue(_program)?.FullName,
        };
        ScaleStages stages = new(setup, cancellationToken)
        {
            Quota = quota, Callers = parsed.GetValue(_callers), Rounds = parsed.GetValue(_rounds),
            Time = TimeSpan.FromSeconds(parsed.GetValue(_seconds)), Baseline = parsed.GetValue(_baseline)?.FullName,
        };
        ScaleTrial[][] plan = [.. ChooseStages(parsed)];
        int mostProcesses = plan.Max(static trials => trials.Sum(static trial => trial.Nodes));
        if (mostProcesses * quota > 100 * Environment.ProcessorCount)
            throw new InvalidOperationException($"The quotas of {mostProcesses} processes exceed this machine. Lower --quota.");
        foreach (ScaleTrial[] trials in plan) await stages.MeasureAsync(trials);
        if (parsed.GetValue(_chart) is { } chart)
            await File.WriteAllTextAsync(chart.FullName, ScaleChart.Draw(stages.Gains) + "\n", cancellationToken);
        return Report.End([.. ScaleMarks.Of(stages.Gains), .. stages.Marks]);
    }

    /// <summary>The clusters that run together: each larger size beside a cluster of the smallest one.</summary>
    private IEnumerable<ScaleTrial[]> ChooseStages(ParseResult parsed)
    {
        int[] sizes = [.. parsed.GetValue(_nodes)!.Distinct().OrderDescending()];
        if (sizes[^1] < 3 || sizes[0] > 64) throw new InvalidOperationException("--nodes must be from 3 to 64.");
        string[] titles = parsed.GetValue(_rows) is [_, ..] wanted ? wanted : [""];
        ScaleRow[] rows = Array.FindAll(ScaleRow.All, row => titles.Any(row.Name.Contains));
        if (rows is []) throw new InvalidOperationException($"The rows are: {string.Join("; ", ScaleRow.All.Select(row => row.Name))}.");

        // The template's placement changes which nodes lead, so its rows need a cluster of their own.
        ScaleRow[][] kinds = [.. rows.GroupBy(static row => row.IsTemplate, static (_, kind) => kind.ToArray())];
        foreach (ScaleRow[] kind in kinds)
        {
            List<ScaleTrial[]> pairs = PairSizes(Store.Quorleans, kind);
            if (parsed.GetValue(_baseline) is not null) pairs[^1] = [.. pairs[^1], new ScaleTrial(ScaleTrial.Baseline, sizes[^1], kind)];
            foreach (ScaleTrial[] pair in pairs) yield return pair;
        }

        ScaleRow[] controls = Array.FindAll(rows, static row => row.Subject == Subject.RandomCarts);
        if (parsed.GetValue(_alone) || controls is []) yield break;
        if (Stage.Missing(Store.Redis, redis: null) is { } missing) Turns.Say(missing);
        else foreach (ScaleTrial[] pair in PairSizes(Store.Redis, controls)) yield return pair;

        List<ScaleTrial[]> PairSizes(string store, ScaleRow[] measured)
        {
            ScaleTrial smallest = new(store, sizes[^1], measured);
            if (sizes.Length == 1) return [[smallest]];
            return [.. sizes[..^1].Select(nodes => (ScaleTrial[])[smallest, smallest with { Nodes = nodes }])];
        }
    }
}
