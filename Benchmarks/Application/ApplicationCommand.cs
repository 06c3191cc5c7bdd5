using System.CommandLine;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Databases;
using Quorleans.Tests.Shared.Processes;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary><c>application</c>: one or three processes of a web application, with Quorleans, Redis and PostgreSQL as its storage.</summary>
internal sealed class ApplicationCommand : Command
{
    private const string Cluster = "cluster", Cold = "cold", Single = "single", Leases = "leases", Streams = "streams";
    private readonly Option<int> _rounds = Number("--rounds", "How many rounds; each starts the application with each storage.", 5, 1);
    private readonly Option<int> _warmUp = Number("--warm-up", "Seconds of writes before the early figure.", 60, 1);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds of one figure, and of one step of a warm-up.", 5, 1);
    private readonly Option<int> _cold = Number("--cold", "Thousands of cold grains.", 100, 1);
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Draws a chart into this SVG file.", HelpName = "FILE" };
    private readonly Option<string[]> _only = Names("--only", "The groups of rows.", Cluster, Cold, Single, Leases);
    private readonly Option<string[]> _stores = Names("--stores", "The storages.", "quorleans", "redis");

    private readonly Option<FileInfo> _redis = new Option<FileInfo>("--redis")
    {
        Description = "The program of Redis, instead of redis-server on the PATH.", HelpName = "FILE",
    }.AcceptExistingOnly();

    private readonly Option<DirectoryInfo> _packages = new Option<DirectoryInfo>("--packages")
    {
        Description = "The output of `dotnet pack -c Release`. By default the command makes the packages.", HelpName = "FOLDER",
    }.AcceptExistingOnly();

    private readonly Option<FileInfo> _program = NewProgramOption();

    public ApplicationCommand()
        : base("application", "Measure a web application with Quorleans, Redis or PostgreSQL as its storage, and its streams: "
            + "about 11 minutes a round. Status 1 when a mark is missed.")
    {
        _only.AcceptOnlyFromAmong(Cluster, Cold, Single, Leases, Streams);
        _stores.AcceptOnlyFromAmong("quorleans", "redis", "postgresql");
        Option[] options = [_rounds, _warmUp, _seconds, _cold, _only, _stores, _redis, _chart, _packages, _program, _folder];
        foreach (Option option in options) Add(option);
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

    private static Option<string[]> Names(string name, string description, params string[] standard) =>
        new(name) { Description = description, DefaultValueFactory = _ => standard, AllowMultipleArgumentsPerToken = true };

    private static bool IsInstalled(Store store, FileInfo? redis)
    {
        string? missing = store switch
        {
            Store.Redis when redis is null => StoreKind.Of(StoreKind.Redis).Missing(),
            Store.PostgreSQL when OrleansPostgres.Folder is null => "PostgreSQL is not installed: apt install postgresql",
            _ => null,
        };
        if (missing is not null) AnsiConsole.Console.MarkupLineInterpolated($"[yellow]{missing}[/]");
        return missing is null;
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        Report.Begin("the processes of the application and its database share them");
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
        bool Wants(string group) => parsed.GetValue(_only)!.Contains(group);
        Store[] stores = [.. parsed.GetValue(_stores)!.Select(static name => Enum.Parse<Store>(name, ignoreCase: true))];
        stores = Array.FindAll(stores, store => IsInstalled(store, parsed.GetValue(_redis)));
        string redis = parsed.GetValue(_redis)?.FullName ?? RedisServer.Program;
        if (stores.Contains(Store.Redis))
        {
            await using ChildProcess version = await ChildProcess.StartAsync(redis, ["--version"]);
            await version.WaitAsync();
            AnsiConsole.Console.MarkupLineInterpolated($"[grey]{version.Output.Trim()}[/]");
        }

        SlowSyncs? syncs = await SlowSyncs.CompileAsync(folder.FullName);
        if (syncs is null) AnsiConsole.Console.MarkupLine("[yellow]Syncs of 1 ms are not measured: they need Linux and cc.[/]");
        string? program = parsed.GetValue(_program)?.FullName;
        if (program is null)
        {
            AnsiConsole.Console.MarkupLine("[grey]Building the application against the packages. That takes some minutes.[/]");
            program = await PackagedCarts.MakeAsync(
                folder.CreateSubdirectory("build").FullName, parsed.GetValue(_packages)?.FullName, cancellationToken);
        }

        (int count, int cold) = (parsed.GetValue(_rounds), Wants(Cold) ? 1000 * parsed.GetValue(_cold) : 0);
        TimeSpan warmUp = TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), time = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
        ApplicationRounds rounds = new(program, folder, warmUp, time) { Redis = redis, Syncs = syncs };
        for (int round = 0; round < count; round++)
        {
            AnsiConsole.Console.MarkupLineInterpolated($"Round {round + 1} of {count}");
            Store[] order = round % 2 == 0 ? stores : [.. stores.Reverse()];
            foreach (Store store in order.Where(store => Wants(Cluster) || cold > 0 || (Wants(Leases) && store != Store.Quorleans)))
                await rounds.MeasureClusterAsync(store, Wants(Cluster), cold, cancellationToken);
            foreach (Store store in Wants(Single) ? order : []) await rounds.MeasureAloneAsync(store, cancellationToken);
        }

        if (Wants(Leases) && stores.Contains(Store.Quorleans)) await rounds.MeasureLeasesAsync(count, cancellationToken);
        if (Wants(Streams)) await rounds.MeasureEventsAsync(count, cancellationToken);
        return rounds.Figures;
    }
}
