using System.CommandLine;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary><c>application</c>: a web application with Quorleans beside one with Redis, PostgreSQL or an earlier version.</summary>
internal sealed class ApplicationCommand : Command
{
    private static readonly string[] Stores = [Store.Quorleans, Store.Redis, Store.PostgreSQL];
    private readonly Option<int> _rounds = Number("--rounds", "The counted slices of each store in a row.", 5, 1);
    private readonly Option<int> _warmUp = Number("--warm-up", "The most seconds of a store's warm-up. Each row adds a tenth.", 180, 1);
    private readonly Option<int> _seconds = Number("--seconds", "Seconds of one slice.", 3, 1);
    private readonly Option<int> _cold = Number("--cold", "Thousands of cold grains.", 100, 1);
    private readonly Option<int> _grains = Number("--grains", "Thousands of grains or events in growth, lists and deadlines.", 1000, 1);
    private readonly Option<bool> _readyToRun = new("--ready-to-run") { Description = "Publish as the template's Dockerfile does." };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();
    private readonly Option<string[]> _only = Names("--only", "The groups of rows.", Group.Standard);
    private readonly Option<string[]> _rows = Names("--rows", "Only the rows of these groups whose titles contain one of these texts.");
    private readonly Option<string[]> _stores = Names("--stores", "The storages of rows without a fixed peer.", "quorleans", "redis");
    private readonly Option<FileInfo> _chart = new("--chart") { Description = "Adds the group cluster, and draws it into this SVG file." };
    private readonly Option<FileInfo> _redis = ExistingFile("--redis", "The program of Redis, instead of redis-server on the PATH.");
    private readonly Option<FileInfo> _silo = ExistingFile("--silo", "A published silo for the puts. By default the command publishes it.");
    private readonly Option<FileInfo> _program = NewProgramOption();
    private readonly Option<bool> _defaults = new("--runtime-defaults") { Description = "Use .NET's settings, not those of the template." };

    private readonly Option<DirectoryInfo> _packages =
        ExistingFolder("--packages", "The output of `dotnet pack -c Release`. By default the command makes the packages.");

    private readonly Option<DirectoryInfo> _baseline =
        ExistingFolder("--baseline", "The packages of an earlier version. By default the command builds those of 0.6 once.");

    public ApplicationCommand()
        : base("application", "Measure a web application beside Redis, PostgreSQL and version 0.6, and puts beside etcd: "
            + "about 45 minutes. Status 1 when a mark is missed.")
    {
        _only.AcceptOnlyFromAmong(Group.All);
        _stores.AcceptOnlyFromAmong([.. Stores.Select(static store => store.ToLowerInvariant())]);
        _chart.HelpName = "FILE";
        Option[] options =
            [_only, _rows, _rounds, _seconds, _warmUp, _cold, _stores, _redis, _chart, _packages, _baseline, _program, _silo, _folder];
        foreach (Option option in options.Concat([_defaults, _readyToRun, _grains])) Add(option);
        SetAction(parsed => DataFolder.MeasureInAsync(parsed.GetValue(_folder), (folder, stop) => RunAsync(parsed, folder, stop)));
    }

    public static Option<FileInfo> NewProgramOption() =>
        ExistingFile("--program", "A build of Benchmarks/Carts to measure, instead of one against the packages.");

    public static Option<int> Number(string name, string description, int standard, int least, int most = 1000)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => standard, HelpName = "N" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out int value) && (value < least || value > most))
                result.AddError($"{name} must be from {least} to {most}.");
        });
        return option;
    }

    private static Option<string[]> Names(string name, string description, params string[] standard) =>
        new(name) { Description = description, DefaultValueFactory = _ => standard, AllowMultipleArgumentsPerToken = true };

    public static Option<FileInfo> ExistingFile(string name, string description) =>
        new Option<FileInfo>(name) { Description = description, HelpName = "FILE" }.AcceptExistingOnly();

    private static Option<DirectoryInfo> ExistingFolder(string name, string description) =>
        new Option<DirectoryInfo>(name) { Description = description, HelpName = "FOLDER" }.AcceptExistingOnly();

    private static async Task MeasureAsync(Setup setup, Turns turns, CancellationToken cancellationToken)
    {
        if (setup.Stores.Contains(Store.Redis))
            Turns.Say((await Repository.RunAsync([setup.Redis ?? RedisServer.Program, "--version"], cancellationToken)).Trim());
        (PostgresRows postgres, CartRows carts) = (new(setup, turns, cancellationToken), new(setup, turns, cancellationToken));
        TargetRows targets = new(setup, turns, cancellationToken);
        await RunAsync(targets.MeasureAsync, Group.Start, Group.Writes, Group.Reads, Group.Idle, Group.Ordinary, Group.Defaults);
        await RunAsync(new SizeRows(setup, turns, cancellationToken).MeasureAsync, Group.Baseline, Group.Small, Group.Medium, Group.Large);
        await RunAsync(postgres.MeasureDelaysAsync, Group.Cloud, Group.Far);
        await RunAsync(postgres.MeasureEventsAsync, Group.Events, Group.Streams);
        await RunAsync(new DeadlineRows(setup, turns, cancellationToken).MeasureAsync, Group.Deadlines);
        await RunAsync(new TransactionRows(setup, turns, cancellationToken).MeasureAsync, Group.Transactions);
        await RunAsync(new PutRows(setup, turns, cancellationToken).MeasureAsync, Group.Puts);
        await RunAsync(carts.MeasureClusterAsync, Group.Cluster, Group.Cold);
        await RunAsync(carts.MeasureSingleAsync, Group.Single);
        await RunAsync(carts.MeasureLeasesAsync, Group.Leases);
        await RunAsync(new GrowthRows(setup, turns, cancellationToken).MeasureAsync, Group.Growth, Group.Cache, Group.Protected);
        await RunAsync(new SettingRows(setup, turns, cancellationToken).MeasureAsync, Group.Settings);
        await RunAsync(targets.MeasureSheddingAsync, Group.Shedding);
        await RunAsync(new ListRows(setup, turns, cancellationToken).MeasureAsync, Group.Lists);

        Task RunAsync(Func<Task> measure, params string[] groups) =>
            setup.Wants(groups) ? turns.TryAsync(string.Join(", ", groups.Intersect(setup.Groups)), measure) : Task.CompletedTask;
    }

    private async Task<int> RunAsync(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        Report.Begin("the stores that take turns and their callers share them");
        TimeSpan slice = TimeSpan.FromSeconds(parsed.GetValue(_seconds)), warmUp = TimeSpan.FromSeconds(parsed.GetValue(_warmUp));
        Turns turns = new(parsed.GetValue(_rounds), slice, warmUp, parsed.GetValue(_rows)!, cancellationToken);
        await MeasureAsync(Choose(parsed, folder, cancellationToken), turns, cancellationToken);
        int status = Report.End(turns.Figures.Marks);
        if (parsed.GetValue(_chart) is { } chart)
            await File.WriteAllTextAsync(chart.FullName, Chart.Draw(turns.Figures) + "\n", cancellationToken);
        return status;
    }

    private Setup Choose(ParseResult parsed, DirectoryInfo folder, CancellationToken cancellationToken)
    {
        string? redis = parsed.GetValue(_redis)?.FullName;
        IEnumerable<string> groups = parsed.GetValue(_only)!.SelectMany(Group.Expand);
        return new Setup(folder, cancellationToken)
        {
            Groups = [.. groups, .. parsed.GetValue(_chart) is null ? [] : (string[])[Group.Cluster]],
            Stores = [.. Stores.Intersect(parsed.GetValue(_stores)!, StringComparer.OrdinalIgnoreCase).Where(IsInstalled)],
            ColdGrains = 1000 * parsed.GetValue(_cold), Redis = redis, Silo = parsed.GetValue(_silo)?.FullName,
            Program = parsed.GetValue(_program)?.FullName, Packages = parsed.GetValue(_packages)?.FullName,
            Baseline = parsed.GetValue(_baseline)?.FullName, StoredGrains = 1000 * parsed.GetValue(_grains),
            RuntimeSettings = parsed.GetValue(_defaults) ? RuntimeSettings.None : RuntimeSettings.Template,
            IsReadyToRun = parsed.GetValue(_readyToRun),
        };

        bool IsInstalled(string store)
        {
            if (Stage.Missing(store, redis) is not { } missing) return true;
            AnsiConsole.Console.MarkupLineInterpolated($"[yellow]{missing}[/]");
            return false;
        }
    }
}
