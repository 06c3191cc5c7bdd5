using System.CommandLine;
using System.Globalization;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Client;
using Quorleans.KeyValue;
using Spectre.Console;

namespace Quorleans.Benchmarks.Peers;

/// <summary><c>peers transactions</c>, <c>peers watches</c> and <c>peers leases</c>: operations that only etcd has, too.</summary>
internal sealed class BesideEtcdCommand : Command
{
    private const int ValueBytes = 64;
    private const double EtcdGoal = 3;
    private static readonly TimeSpan Preparation = TimeSpan.FromSeconds(10), Settle = TimeSpan.FromSeconds(30), Look = TimeSpan.FromMilliseconds(100);

    private readonly Option<int> _rounds = new("--rounds") { Description = "How many rounds; in each of them every store is measured once.", HelpName = "N", DefaultValueFactory = static _ => 3 };
    private readonly Option<double> _seconds = new("--seconds") { Description = "How long each cell is counted, after a warm-up of half of that.", HelpName = "S", DefaultValueFactory = static _ => 3 };
    private readonly Option<int[]> _clients = new("--clients") { Description = "Numbers of callers at once.", HelpName = "N", AllowMultipleArgumentsPerToken = true };
    private readonly Option<FileInfo> _silo = new("--silo") { Description = "A published silo. Without it the silo is published first.", HelpName = "FILE" };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();
    private readonly string _operation;

    private BesideEtcdCommand(string name, string description, string operation, int[] clients)
        : base(name, description)
    {
        _operation = operation;
        _clients.DefaultValueFactory = _ => clients;
        foreach (Option option in (Option[])[_rounds, _seconds, _clients, _silo.AcceptExistingOnly(), _folder]) Add(option);
        PeersCommand.Validate(_rounds, _seconds, _clients);
        SetAction(RunAsync);
    }

    /// <summary>All of them.</summary>
    public static IEnumerable<BesideEtcdCommand> All() =>
    [
        new("transactions", "Measure transactions of two keys in two groups, beside etcd's of two keys.", Cell.Transaction, [1, 64, 256]),
        new("watches", FormattableString.Invariant($"Measure events that {Watchers.Count} watches of one prefix receive, beside etcd's. Callers change a key when all watches have seen its last change."), Cell.Event, [1, 64]),
        new("leases", "Measure renewals of leases with a key each, beside etcd's. Every caller has one lease.", Cell.Renewal, [10_000]),
    ];

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        Report.Begin("the servers and the clients of one store at a time share them");
        StoreKind[] kinds = [StoreKind.Of(StoreKind.Quorleans), StoreKind.Of(StoreKind.Etcd)];
        if (kinds[1].Missing() is { } missing)
        {
            AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[yellow]{missing}[/]");
            kinds = [kinds[0]];
        }

        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            TimeSpan time = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
            PeersOptions options = new()
            {
                Rounds = parsed.GetValue(_rounds), Time = time, WarmUp = time / 2, Look = TimeSpan.Zero, Preparation = Preparation,
                Cells = [.. parsed.GetRequiredValue(_clients).Select(count => new Cell(_operation, count, ValueBytes))],
                Folder = folder.FullName, Silo = parsed.GetValue(_silo)?.FullName ?? await PublishedSilo.MakeAsync(cancellationToken),
                Say = static text => AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"{text}"),
            };
            Dictionary<(string Store, Cell Cell), List<double>> rates = [];
            long errors = 0;
            for (int round = 0; round < options.Rounds; round++)
                foreach (StoreKind kind in kinds) errors += await MeasureAsync(kind, options, rates, cancellationToken);
            List<Mark> marks = [Mark.AtMost("operations that failed", errors, 0, "")];
            if (kinds.Length > 1)
                marks.AddRange(options.Cells.Select(cell => Mark.Against($"{cell}, against etcd", Percentiles.Of(rates[(StoreKind.Quorleans, cell)], 50), Percentiles.Of(rates[(StoreKind.Etcd, cell)], 50), EtcdGoal)));
            return Report.End(marks, isQuick: false);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<long> MeasureAsync(StoreKind kind, PeersOptions options, Dictionary<(string Store, Cell Cell), List<double>> rates, CancellationToken cancellationToken)
    {
        string folder = Directory.CreateDirectory(Path.Combine(options.Folder, kind.Name)).FullName;
        try
        {
            await using IPeerServers servers = await kind.StartAsync(folder, options.Silo, cancellationToken);
            if (kind.Name == StoreKind.Quorleans) await AddGroupAsync(servers.Endpoints, cancellationToken);
            await using ClientsProcess clients = ClientsProcess.Start(kind.Name, servers.Endpoints);
            await StoreRound.PrepareAsync(clients, options, cancellationToken);
            long errors = 0;
            foreach (Cell cell in options.Cells)
            {
                CellResult result = await clients.RunAsync(new CellPlan(cell, options.WarmUp, options.Time), cancellationToken);
                if (!rates.TryGetValue((kind.Name, cell), out List<double>? all)) rates[(kind.Name, cell)] = all = [];
                all.Add(result.PerSecond);
                errors += result.Errors;
                options.Say(FormattableString.Invariant($"{kind.Name}: {cell}: {result.PerSecond:F0}/s, p50 {result.P50Ms:F2} ms, p99 {result.P99Ms:F2} ms{(result.Error is null ? "" : $"; {result.Errors} errors, such as {result.Error}")}"));
            }

            return errors;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static async Task AddGroupAsync(string config, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await new OrleansConnector().ConnectAsync(new ConnectOptions { Gateways = "", Config = config }, cancellationToken);
        ShardMap map = await cluster.Shards.GetMapAsync(cancellationToken);
        await cluster.Shards.JoinAsync([new JoiningGroup(2, [.. map.Groups[0].Nodes.Select(static node => node.Name)])], cancellationToken);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Settle);
        do
        {
            await Task.Delay(Look, limit.Token);
            map = await cluster.Shards.GetMapAsync(limit.Token);
        }
        while (map.Groups.Length < 2 || map.Shards.Any(static shard => shard.IsMoving || shard.Owner != shard.Target));
    }
}
