using System.CommandLine;
using Quorleans.Benchmarks.Peers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Databases;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary><c>application</c>: three processes of a web application, with Quorleans, Redis and PostgreSQL as its storage.</summary>
internal sealed class ApplicationCommand : Command
{
    private const string Placement = "placement", Streams = "streams";
    private readonly Option<int> _rounds = Number("--rounds", "How many rounds; each starts the application with each storage.", 5, 1);
    private readonly Option<int> _warmUp = Number("--warm-up", "Seconds of load before the figures.", 60, 10);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds for the writes of 64 callers; other figures take half.", 10, 1);
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Draws a chart into this SVG file.", HelpName = "FILE" };
    private readonly Option<string[]> _only = new("--only") { Description = "Only these parts.", AllowMultipleArgumentsPerToken = true };

    private readonly Option<DirectoryInfo> _packages = new Option<DirectoryInfo>("--packages")
    {
        Description = "The output of `dotnet pack -c Release`. By default the command makes the packages.", HelpName = "FOLDER",
    }.AcceptExistingOnly();

    private readonly Option<FileInfo> _program = NewProgramOption();

    public ApplicationCommand()
        : base("application", "Measure three processes of a web application with Quorleans, Redis and PostgreSQL, and its streams: "
            + "about 35 minutes. Status 1 when a mark is missed.")
    {
        _only.AcceptOnlyFromAmong("quorleans", "redis", "postgresql", Placement, Streams);
        foreach (Option option in (Option[])[_rounds, _warmUp, _seconds, _only, _chart, _packages, _program, _folder]) Add(option);
        SetAction(RunAsync);
    }

    public static Option<FileInfo> NewProgramOption() => new Option<FileInfo>("--program")
    {
        Description = "A build of Benchmarks/Carts to measure, instead of one against the packages.", HelpName = "FILE",
    }.AcceptExistingOnly();

    public static Option<int> Number(string name, string description, int standard, int least)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => standard, HelpName = "N" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out int value) && (value < least || value > 1000))
                result.AddError($"{name} must be from {least} to 1000.");
        });
        return option;
    }

    private static bool IsInstalled(Store store)
    {
        string? missing = store switch
        {
            Store.Redis => StoreKind.Of(StoreKind.Redis).Missing(),
            Store.PostgreSQL when OrleansPostgres.Folder is null => "PostgreSQL is not installed: apt install postgresql",
            _ => null,
        };
        if (missing is not null) AnsiConsole.Console.MarkupLineInterpolated($"[yellow]{missing}[/]");
        return missing is null;
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        Report.Begin("three processes of the application and its database share them");
        using Interruption interruption = new();
        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            Figures figures = await MeasureAsync(parsed, folder, interruption.Token);
            int status = Report.End([.. figures.ToMarks()]);
            if (parsed.GetValue(_chart) is { } chart) await File.WriteAllTextAsync(chart.FullName, Chart.Draw(figures) + "\n");
            return status;
        }
        catch (Exception e) when (e is InvalidOperationException || interruption.IsRequested)
        {
            if (interruption.IsRequested) return Interruption.ExitCode;
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<Figures> MeasureAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        string[] only = parsed.GetValue(_only) ?? [];
        bool Wants(string part) => only.Length == 0 || only.Contains(part, StringComparer.OrdinalIgnoreCase);
        Store[] stores = [Store.Quorleans, Store.Redis, Store.PostgreSQL];
        stores = Array.FindAll(stores, store => Wants(store.ToString()) && IsInstalled(store));
        string? program = parsed.GetValue(_program)?.FullName;
        if (program is null)
        {
            AnsiConsole.Console.MarkupLine("[grey]Building the application against the packages. That takes some minutes.[/]");
            program = await PackagedCarts.MakeAsync(
                folder.CreateSubdirectory("build").FullName, parsed.GetValue(_packages)?.FullName, cancellationToken);
        }

        int count = parsed.GetValue(_rounds);
        ApplicationRounds rounds =
            new(program, folder, TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), TimeSpan.FromSeconds(parsed.GetValue(_seconds)));
        for (int round = 0; round < count; round++)
            foreach (Store store in round % 2 == 0 ? stores : stores.Reverse()) await rounds.MeasureStatesAsync(store, cancellationToken);
        if (Wants(Placement)) await rounds.MeasurePlacementAsync(count, cancellationToken);
        if (Wants(Streams)) await rounds.MeasureEventsAsync(count, cancellationToken);
        return rounds.Figures;
    }
}
