using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Peers;
using static System.FormattableString;
using static Quorleans.Benchmarks.Application.ApplicationCommand;

namespace Quorleans.Benchmarks.Overload;

/// <summary><c>overload http</c>: a web application gets up to five times its capacity from users who do not wait.</summary>
internal sealed class HttpCommand : Command
{
    // The first point shows whether a new cluster refuses anything below its capacity.
    private static readonly double[] Multiples = [0.7, 0.5, 1, 2, 5];

    private readonly Option<int> _quota = Number("--quota", "The percent of a core for each process.", 25, 5);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds of a peak, and the longest wait for the recovery.", 40, 4);
    private readonly Option<int> _rounds = Number("--rounds", "How often each store's curve is measured, with new processes.", 1, 1);
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Draws the curve into this SVG file.", HelpName = "FILE" };
    private readonly Option<FileInfo> _program = NewProgramOption();
    private readonly Option<bool> _alone = new("--without-redis") { Description = "Measure only Quorleans." };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    public HttpCommand()
        : base("http", "Offer a web application 0.5 to 5 times its capacity in an open loop, beside Redis: about 10 minutes "
            + "for each round. It needs root on Linux.")
    {
        foreach (Option option in (Option[])[_quota, _seconds, _rounds, _chart, _program, _alone, _folder]) Add(option);
        SetAction(parsed => DataFolder.MeasureInAsync(parsed.GetValue(_folder), (folder, stop) => RunAsync(parsed, folder, stop)));
    }

    private static IEnumerable<Mark> Judge(LoadRounds point, int seconds)
    {
        string what = Invariant($"{point.Store}, {point.Times} × {point.Capacity:F0} a second");
        string successes = Invariant($"{what}: successes ({point.Rounds[0].Share:F2} to {point.Rounds[^1].Share:F2})");
        Mark[] ofPeak =
        [
            Mark.AtLeast(successes, point.Median.Share, 0.8, "×"),
            point.WorstP99Seconds is { } p99
                ? Mark.AtMost($"{what}: p99", p99, 2, "s")
                : new($"{what}: p99", "no success", "≤ 2 s", false),
        ];
        bool isOurs = point.Store == Store.Quorleans, isPeak = point.Median.IsPeak;
        foreach (Mark mark in ofPeak) yield return isOurs && isPeak ? mark : Mark.Beside(mark.What, mark.Measured);
        if (isOurs && !point.Agree) yield return new Mark(successes, "unusable", "rounds within a quarter", Met: false);
        int refused = point.Rounds.Sum(static round => round.Refused);
        if (isOurs && point.Times < 1) yield return new($"{what}: refusals", $"{refused}", "0", refused == 0);
        if (!isPeak) yield break;

        string recovery = point.WorstRecoverySeconds is { } after ? $"{after} s" : $"over {seconds} s";
        yield return isOurs
            ? new($"{what}: recovery", recovery, "≤ 10 s", point.WorstRecoverySeconds <= 10)
            : Mark.Beside($"{what}: recovery", recovery);
    }

    private async Task<int> RunAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        (int quota, int seconds) = (parsed.GetValue(_quota), parsed.GetValue(_seconds));
        Report.Begin($"each process has {quota} % of one and the heap of {LoadCurve.ContainerMebibytes} MiB, and the users have the rest");
        Setup setup = new(folder, cancellationToken)
        {
            Groups = [], Stores = [], ColdGrains = 0, RuntimeSettings = RuntimeSettings.All,
            IsReadyToRun = true, Program = parsed.GetValue(_program)?.FullName,
        };
        List<string> stores = [Store.Quorleans];
        if (Stage.Missing(Store.Redis, redis: null) is { } missing) Turns.Say(missing);
        else if (!parsed.GetValue(_alone)) stores.Add(Store.Redis);

        List<LoadPoint> measured = [];
        for (int round = 0; round < parsed.GetValue(_rounds); round++)
        {
            foreach (string store in stores)
            {
                LoadCurve curve = new(setup, store, quota, seconds, cancellationToken);
                measured.AddRange(await curve.MeasureAsync(Multiples));
            }
        }

        List<LoadRounds> points = LoadRounds.Of(measured);
        if (parsed.GetValue(_chart) is { } chart)
            await File.WriteAllTextAsync(chart.FullName, LoadChart.Draw(points) + "\n", cancellationToken);
        return Report.End([.. points.SelectMany(point => Judge(point, seconds))]);
    }
}
