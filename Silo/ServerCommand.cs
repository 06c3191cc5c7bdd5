using System.CommandLine;
using System.Globalization;

namespace Quorleans.Silo;

/// <summary>The command line of the silo executable.</summary>
internal static class ServerCommand
{
    private static readonly Option<string?> Config = new("--config") { Description = "Run one node of the cluster that this file describes, instead of an embedded cluster", HelpName = "FILE" };
    private static readonly Option<string?> Node = new("--node") { Description = "The name of that node", HelpName = "NAME" };
    private static readonly Option<int?> Nodes = Number("--nodes",
        "The number of nodes of the embedded cluster, 1 to 12; it can be raised later [default: that of the data directory, or 3]", "N");
    private static readonly Option<int?> Replicas = Number("--replicas", "The number of replicas of a new cluster's groups [default: 3]", "N");
    private static readonly Option<string?> Data = new("--data") { Description = "Data directory [default: ./data]", HelpName = "DIR" };
    private static readonly Option<int?> Http = Number("--http", "HTTP port on loopback: dashboard, health, metrics, administration [default: 8080]", "PORT");
    private static readonly Option<int?> GatewayPort = Number("--gateway-port", "First node's port for clients; the next nodes' follow [default: 30001]", "PORT");
    private static readonly Option<int?> SiloPort = Number("--silo-port", "First node's port for other silos; the next nodes' follow [default: 11111]", "PORT");
    private static readonly Option<int?> HighestVersion = Number("--highest-version", "The highest cluster version after an upgrade, so that the earlier program can return [default: the newest]", "N");
    private static readonly Option<long?> Budget = Number<long>(
        "--memory-budget", "The memory for the data and logs of all embedded nodes [default: half of the heap's limit]", "BYTES");
    private static readonly Option<string?> BackupFolder =
        new("--backup-folder") { Description = "Take scheduled backups into this folder", HelpName = "DIR" };
    private static readonly Option<int?> BackupEvery = Number("--backup-every", "The hours between two backups [default: 24]", "HOURS");
    private static readonly Option<int?> BackupKeep = Number("--backup-keep", "The number of backups to keep [default: 7]", "N");
    private static readonly Option<string?> Archive = new("--archive")
    {
        Description = "Back up continuously to a folder, s3://BUCKET/PREFIX or an Azure container. QUORLEANS_ARCHIVE_KEY encrypts it",
        HelpName = "PLACE",
    };
    private static readonly Option<int?> ArchiveDays = Number("--archive-days", "The days that the archive can go back [default: 7]", "N");
    private static readonly Option<bool> ArchiveBackpressure = new("--archive-backpressure")
    {
        Description = "Slow writes down to the archive's rate, instead of giving the archive a gap",
    };
    private static readonly Option<int?> StopWait = Number(
        "--stop-wait", "After SIGTERM, serve up to this long until every group can spare the node [default: 0]", "SECONDS");
    private static readonly Option<bool> Insecure = new("--insecure") { Description = "Create a cluster whose ports other machines reach without TLS" };
    private static readonly Option<bool> NoDashboard = new("--no-dashboard") { Description = "Leave out the Orleans dashboard" };
    private static readonly Option<bool> Browser = new("--browser") { Description = "Show grains, streams, keys and jobs at /browser" };
    private static readonly Option<bool> Verbose = new("--verbose") { Description = "Log information, not only warnings" };

    private static Option<int?> Number(string name, string description, string helpName) => Number<int>(name, description, helpName);

    private static Option<T?> Number<T>(string name, string description, string helpName)
        where T : struct, System.Numerics.INumber<T> => new(name)
    {
        Description = description,
        HelpName = helpName,
        CustomParser = argument =>
        {
            if (T.TryParse(argument.Tokens[0].Value, NumberStyles.None, CultureInfo.InvariantCulture, out T number)) return number;
            argument.AddError($"{name} takes a number, not '{argument.Tokens[0].Value}'.");
            return null;
        },
    };

    /// <summary>Reads the arguments and runs the server, or prints the error in them.</summary>
    /// <param name="args">The arguments.</param>
    /// <param name="run">Runs the server until its token is cancelled. Its first argument applies the command line to the configured options.</param>
    /// <param name="error">Receives the error in the arguments; null for standard error.</param>
    /// <returns>The exit status: 2 for wrong arguments, otherwise that of <paramref name="run"/>.</returns>
    public static async Task<int> InvokeAsync(string[] args, Func<Func<ServerOptions, ServerOptions>, CancellationToken, Task<int>> run, TextWriter? error = null)
    {
        var root = new RootCommand(
            "Quorleans: a replicated key/value store in an embedded Orleans cluster, or one node of a standalone cluster.\n\n"
            + ExitStatus.Explanation)
        {
            Config, Node, Nodes, Replicas, Data, Http, GatewayPort, SiloPort, Budget, HighestVersion, Insecure, NoDashboard, Verbose,
            BackupFolder, BackupEvery, BackupKeep, Archive, ArchiveDays, ArchiveBackpressure, Browser, StopWait,
        };
        root.Validators.Add(static result =>
        {
            foreach (Option option in (Option[])[Nodes, Replicas, Data, Http, GatewayPort, SiloPort])
                if (result.GetResult(Config) is not null && result.GetResult(option) is not null)
                    result.AddError($"{option.Name} belongs to an embedded cluster; --config already sets it.");
        });
        root.SetAction((parsed, stop) => run(options => options with
        {
            Config = parsed.GetValue(Config) ?? options.Config,
            Node = parsed.GetValue(Node) ?? options.Node,
            Nodes = parsed.GetValue(Nodes) ?? options.Nodes,
            Replicas = parsed.GetValue(Replicas) ?? options.Replicas,
            Data = parsed.GetValue(Data) ?? options.Data,
            Http = parsed.GetValue(Http) ?? options.Http,
            GatewayPort = parsed.GetValue(GatewayPort) ?? options.GatewayPort,
            SiloPort = parsed.GetValue(SiloPort) ?? options.SiloPort,
            MemoryBudgetBytes = parsed.GetValue(Budget) ?? options.MemoryBudgetBytes,
            HighestVersion = parsed.GetValue(HighestVersion) ?? options.HighestVersion,
            Backup = options.Backup with
            {
                Folder = parsed.GetValue(BackupFolder) ?? options.Backup.Folder,
                Interval = parsed.GetValue(BackupEvery) is { } hours
                    ? TimeSpan.FromHours(Math.Min(hours, 1_000_000))
                    : options.Backup.Interval,
                Keep = parsed.GetValue(BackupKeep) ?? options.Backup.Keep,
            },
            Archive = parsed.GetValue(Archive) ?? options.Archive,
            ArchiveRetention = parsed.GetValue(ArchiveDays) is { } days
                ? TimeSpan.FromDays(Math.Min(days, 100_000))
                : options.ArchiveRetention,
            ArchiveBackpressure = options.ArchiveBackpressure || parsed.GetValue(ArchiveBackpressure),
            StopWait = TimeSpan.FromSeconds(parsed.GetValue(StopWait) ?? 0),
            Insecure = options.Insecure || parsed.GetValue(Insecure),
            Dashboard = options.Dashboard && !parsed.GetValue(NoDashboard),
            Browser = options.Browser || parsed.GetValue(Browser),
            Verbose = options.Verbose || parsed.GetValue(Verbose),
        }, stop));
        ParseResult result = root.Parse(args);
        if (result.Errors.Count > 0)
        {
            await (error ?? Console.Error).WriteLineAsync($"quorleans: {result.Errors[0].Message} Try --help.");
            return ExitStatus.Usage;
        }

        // SIGINT and SIGTERM cancel the action's token; an exception that gets this far is a bug, and its stack is shown.
        return await result.InvokeAsync(new InvocationConfiguration
        {
            ProcessTerminationTimeout = Server.StopTimeout + TimeSpan.FromSeconds(5L + (result.GetValue(StopWait) ?? 0)),
            EnableDefaultExceptionHandler = false,
        });
    }
}
