using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Peers;

namespace Quorleans.Benchmarks.Archiving;

/// <summary><c>archive</c>: the cost and the delay of the archive beside Litestream, and the time of a restore.</summary>
internal sealed class ArchiveCommand : Command
{
    private const string Load = "load", Restore = "restore", Shares = "shares", Failures = "failures";
    private readonly Option<int> _rounds = ApplicationCommand.Number("--rounds", "Rounds of 10 s with and without the archive.", 5, 1);
    private readonly Option<int> _warmUp = ApplicationCommand.Number("--warm-up", "Seconds of load before the figures.", 60, 10);
    private readonly Option<int> _gigabytes = ApplicationCommand.Number("--gigabytes", "The size of the restored store.", 10, 1);
    private readonly Option<int> _hours = ApplicationCommand.Number("--hours", "The hours of changes after its base.", 24, 1);
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();
    private readonly Option<string?> _only = new Option<string?>("--only") { Description = "Only this part." }
        .AcceptOnlyFromAmong(Load, Restore, Shares, Failures);

    private readonly Option<FileInfo> _program = ApplicationCommand.NewProgramOption();

    public ArchiveCommand()
        : base("archive", "Measure an application with an archive beside Litestream, and restores: about 30 minutes. "
            + "Status 1 when a mark is missed.")
    {
        foreach (Option option in (Option[])[_rounds, _warmUp, _gigabytes, _hours, _only, _program, _folder]) Add(option);
        SetAction(parsed => DataFolder.MeasureInAsync(parsed.GetValue(_folder), (folder, stop) => RunAsync(parsed, folder, stop)));
    }

    private async Task<int> RunAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        Report.Begin("the application, its callers and the archive's folder share them");
        List<Mark> marks = [];
        if (parsed.GetValue(_only) is null or Load)
        {
            string program = parsed.GetValue(_program)?.FullName
                ?? await PackagedCarts.MakeAsync(
                    folder.CreateSubdirectory("build").FullName, null, readyToRun: true, cancellationToken);
            LoadPart part = new(program, folder, TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), parsed.GetValue(_rounds));
            marks.AddRange(await part.MeasureAsync(cancellationToken));
        }

        int hours = parsed.GetValue(_hours);
        if (parsed.GetValue(_only) is null or Restore)
            marks.AddRange(await RestorePart.MeasureAsync(folder.FullName, parsed.GetValue(_gigabytes), hours, cancellationToken));
        if (parsed.GetValue(_only) is Shares)
            marks.AddRange(await RestorePart.MeasureSharesAsync(folder.FullName, parsed.GetValue(_gigabytes), hours, cancellationToken));
        if (parsed.GetValue(_only) is null or Failures)
            marks.AddRange(await RestorePart.MeasureFailuresAsync(folder.FullName, hours, cancellationToken));
        return Report.End(marks);
    }
}
