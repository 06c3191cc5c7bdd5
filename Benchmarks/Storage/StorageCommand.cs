using System.CommandLine;
using Quorleans.Benchmarks.Handoff;
using Quorleans.Benchmarks.Peers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;
using static Quorleans.Benchmarks.Storage.SizeOptions;

namespace Quorleans.Benchmarks.Storage;

/// <summary><c>storage</c>: the storage engine beside the in-memory store and beside PostgreSQL.</summary>
internal sealed class StorageCommand : Command
{
    private static readonly (string Name, Func<StoragePlan, CancellationToken, Task<IReadOnlyList<Mark>>> MeasureAsync)[] Parts =
    [
        ("restart", RestartPart.MeasureAsync), ("fits", RatesPart.MeasureFittingAsync), ("cold", RatesPart.MeasureColdAsync),
        ("memory", KeyMemoryPart.MeasureAsync), ("postgres", PostgresPart.MeasureAsync), ("queue", QueuePart.MeasureAsync),
        ("json-disk", JsonDiskPart.MeasureAsync), ("json-puts", RatesPart.MeasureJsonAsync), ("move", MeasureMoveAsync),
        ("recovery", RecoveryPart.MeasureAsync),
    ];

    private readonly Option<double> _gigabytes = Gigabytes();
    private readonly Option<int> _heap = Heap();
    private readonly Option<int> _budget = Number("--budget", "MiB", 64, 16, 4096, "The memory budget of a node with cold data.");
    private readonly Option<double> _times = Number("--times", "N", 10.0, 0.1, 1000, "The cold data, as a multiple of that budget.");
    private readonly Option<int> _rounds = Number("--rounds", "N", 5, 1, 1000, "How often each rate and restart is measured.");
    private readonly Option<double> _seconds = Number("--seconds", "S", 3.0, 0.1, 600, "How long a rate is measured in a round.");
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    private readonly Option<string[]> _only = new("--only") { Description = "Only these parts.", AllowMultipleArgumentsPerToken = true };

    private readonly Option<FileInfo> _silo = new("--silo")
    {
        Description = "A published silo. Without it, the silo is published first if there is a --baseline.", HelpName = "FILE",
    };

    private readonly Option<DirectoryInfo> _baseline = new("--baseline")
    {
        Description = "A folder with silo/ of commit c20f92d4, as Tests/Upgrade builds it [default: this program at cluster version 3].",
        HelpName = "DIR",
    };

    public StorageCommand()
        : base("storage", "Measure data larger than memory beside the in-memory store and PostgreSQL. Status 1 when a mark is missed.")
    {
        _only.AcceptOnlyFromAmong([.. Parts.Select(static part => part.Name)]);
        _silo.AcceptExistingOnly();
        _baseline.Validators.Add(static result =>
        {
            if (SiloIn(result.GetValueOrDefault<DirectoryInfo>()) is { } silo && !File.Exists(silo))
                result.AddError($"{silo} does not exist.");
        });
        foreach (Option option in (Option[])[_gigabytes, _heap, _budget, _times, _rounds, _seconds, _only, _baseline, _silo, _folder])
            Add(option);
        SetAction((parsed, _) => RunAsync(parsed));
    }

    private static Task<IReadOnlyList<Mark>> MeasureMoveAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        new LargeMove((int)Math.Min(2000, plan.LargeBytes / 1_000_000), writers: 0, static text => Say($"{text}"))
            .RunAsync(plan.Folder.CreateSubdirectory("move"), cancellationToken);

    private static string? SiloIn(DirectoryInfo? programs) =>
        programs is null ? null : Path.Combine(programs.FullName, "silo", Path.GetFileName(Programs.Silo));

    private async Task<int> RunAsync(ParseResult parsed)
    {
        using Interruption interruption = new();
        Report.Begin("the nodes and their clients share them");
        string[] only = parsed.GetValue(_only) is { Length: > 0 } some ? some : [.. Parts.Select(static part => part.Name)];
        string? baseline = SiloIn(parsed.GetValue(_baseline));
        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            // An earlier program is published, and so compiled ahead. This one must be, too.
            string silo = parsed.GetValue(_silo)?.FullName
                ?? (baseline is null ? Programs.Silo : await PublishedSilo.MakeAsync(interruption.Token));
            StoragePlan plan = new(
                folder, silo, baseline, (long)(parsed.GetValue(_gigabytes) * 1e9), (long)parsed.GetValue(_heap) << 20,
                (long)parsed.GetValue(_budget) << 20, parsed.GetValue(_rounds), TimeSpan.FromSeconds(parsed.GetValue(_seconds)))
            {
                Times = parsed.GetValue(_times),
            };
            if (!HasRoom(folder, Math.Max(only.Contains("restart") ? plan.LargeBytes : 0, 6 * plan.ColdBytes))) return 1;
            if (only.Contains("recovery") && !HasRoom(folder, 4 * RecoveryPart.BytesOf(plan))) return 1;
            List<Mark> marks = [Mark.Beside("the in-memory store", baseline ?? "this program at cluster version 3")];
            foreach (var (name, measureAsync) in Parts.Where(part => only.Contains(part.Name)))
            {
                try
                {
                    marks.AddRange(await measureAsync(plan, interruption.Token));
                }
                catch (Exception e) when (e is not OutOfMemoryException && !interruption.IsRequested)
                {
                    Fail($"{name} has failed: {e}");
                    marks.Add(Mark.Is($"{name} runs to its end", "no", false));
                }
            }

            return Report.End(marks);
        }
        catch (Exception) when (interruption.IsRequested)
        {
            return Interruption.ExitCode;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
