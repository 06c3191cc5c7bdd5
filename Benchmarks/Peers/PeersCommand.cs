using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Spectre.Console;

namespace Quorleans.Benchmarks.Peers;

/// <summary><c>peers</c>: ours beside etcd and Redis, each alone on this machine, in turn.</summary>
internal sealed class PeersCommand : Command
{
    private static readonly string[] Names = [.. StoreKind.All.Select(static kind => kind.Name)];

    private readonly Option<bool> _quick = new("--quick") { Description = "One short round with small values. Its figures prove nothing." };
    private readonly Option<int?> _rounds = new("--rounds") { Description = "How many rounds; in each of them every store is measured once. 3 by default.", HelpName = "N" };
    private readonly Option<double?> _seconds = new("--seconds") { Description = "How long each cell is counted, after a warm-up of half of that. 3 by default.", HelpName = "S" };
    private readonly Option<int[]> _clients = new("--clients") { Description = "Numbers of callers at once. 1, 64 and 256 by default.", HelpName = "N", AllowMultipleArgumentsPerToken = true };
    private readonly Option<int[]> _valueBytes = new("--value-bytes") { Description = "Lengths of values. 64, 1024 and 16384 by default.", HelpName = "B", AllowMultipleArgumentsPerToken = true };
    private readonly Option<string[]> _only = new("--only") { Description = $"Only these stores: {string.Join(", ", Names)}.", HelpName = "NAME", AllowMultipleArgumentsPerToken = true };
    private readonly Option<FileInfo> _silo = new("--silo") { Description = "A published silo. Without it the silo is published first.", HelpName = "FILE" };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    public PeersCommand()
        : base("peers", "Measure Quorleans, etcd and Redis, each alone on this machine, in turn: about 40 minutes, or three with --quick. Status 1 when a goal is missed.")
    {
        foreach (Option option in (Option[])[_quick, _rounds, _seconds, _clients, _valueBytes, _only, _silo.AcceptExistingOnly(), _folder]) Add(option);
        _only.AcceptOnlyFromAmong(Names);
        Validate(_rounds, _seconds, _clients);
        _valueBytes.Validators.Add(static result => RequireAll<int>(result, 1, 1024 * 1024));
        SetAction(RunAsync);
        foreach (BesideEtcdCommand command in BesideEtcdCommand.All()) Add(command);
    }

    /// <summary>Checks the options that all comparisons have.</summary>
    internal static void Validate(Option rounds, Option seconds, Option clients)
    {
        rounds.Validators.Add(static result => RequireAll<int>(result, 1, 1000));
        seconds.Validators.Add(static result => RequireAll<double>(result, 0.1, 3600));
        clients.Validators.Add(static result => RequireAll<int>(result, 1, 10_000));
    }

    // Values of another type are reported by the parser itself.
    private static void RequireAll<T>(System.CommandLine.Parsing.OptionResult result, T min, T max)
        where T : struct, IParsable<T>, IComparable<T>
    {
        foreach (System.CommandLine.Parsing.Token token in result.Tokens)
        {
            if (T.TryParse(token.Value, CultureInfo.InvariantCulture, out T number) && (number.CompareTo(min) < 0 || number.CompareTo(max) > 0))
                result.AddError(FormattableString.Invariant($"{result.Option.Name} {token.Value} must be from {min} to {max}."));
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        bool isQuick = parsed.GetValue(_quick);
        string[] only = parsed.GetValue(_only) is { Length: > 0 } chosen ? chosen : Names;
        Report.Begin("the servers and the clients of one store at a time share them");
        List<StoreKind> kinds = [];
        foreach (StoreKind kind in StoreKind.All.Where(kind => only.Contains(kind.Name)))
        {
            if (kind.Missing() is { } missing) AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[yellow]{missing}[/]");
            else kinds.Add(kind);
        }

        if (kinds.Count == 0) return 1;
        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            double seconds = parsed.GetValue(_seconds) ?? (isQuick ? 1 : 3);
            int[] clients = parsed.GetValue(_clients) is { Length: > 0 } someClients ? someClients : [1, 64, 256];
            int[] valueBytes = parsed.GetValue(_valueBytes) is { Length: > 0 } someBytes ? someBytes : isQuick ? [64] : [64, 1024, 16 * 1024];
            string? silo = parsed.GetValue(_silo)?.FullName;
            long started = Stopwatch.GetTimestamp();
            PeersOptions options = new()
            {
                Rounds = parsed.GetValue(_rounds) ?? (isQuick ? 1 : 3),
                Time = TimeSpan.FromSeconds(seconds),
                WarmUp = TimeSpan.FromSeconds(seconds / 2),
                Preparation = TimeSpan.FromSeconds(isQuick ? 3 : 10),
                Look = TimeSpan.FromSeconds(isQuick ? 3 : 10),
                Cells = [.. from bytes in valueBytes from count in clients from operation in (string[])[Cell.Put, Cell.Get] select new Cell(operation, count, bytes)],
                Folder = folder.FullName,
                Silo = silo ?? (kinds.Exists(static kind => kind.Program is null) ? await PublishedSilo.MakeAsync(cancellationToken) : ""),
                Say = text => AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[grey]{Stopwatch.GetElapsedTime(started).TotalSeconds,5:F0} s[/]  {text}"),
            };
            return Report.End(await MeasureAsync(kinds, options, cancellationToken), isQuick);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<IReadOnlyList<Mark>> MeasureAsync(IReadOnlyList<StoreKind> kinds, PeersOptions options, CancellationToken cancellationToken)
    {
        Dictionary<string, StoreFigures> stores = kinds.ToDictionary(static kind => kind.Name, static _ => new StoreFigures());
        List<double> syncs = [];
        for (int round = 1; round <= options.Rounds; round++)
        {
            foreach (StoreKind kind in kinds)
            {
                double[] some = DiskSync.Measure(options.Folder);
                syncs.AddRange(some);
                options.Say(FormattableString.Invariant($"round {round} of {options.Rounds}: {kind.Name}; a sync of the disk takes {Percentiles.Of(some, 50):F2} ms"));
                await new StoreRound(kind, options, stores[kind.Name]).RunAsync(cancellationToken);
            }
        }

        return new PeersReport(stores, syncs, options).Print();
    }
}
