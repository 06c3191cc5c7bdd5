using System.Globalization;
using Spectre.Console;

namespace Quorleans.Benchmarks.Peers;

/// <summary>The table of <c>peers</c>: medians, their ratios, and the goals.</summary>
internal sealed class PeersReport(IReadOnlyDictionary<string, StoreFigures> stores, IReadOnlyList<double> syncs, PeersOptions options)
{
    private const int SmallValue = 64;

    // The throughput as a multiple of etcd's.
    private static readonly (string Operation, int Clients, double Times)[] EtcdGoals =
        [(Cell.Put, 1, 2.5), (Cell.Put, 64, 12), (Cell.Put, 256, 15), (Cell.Get, 1, 3), (Cell.Get, 64, 15), (Cell.Get, 256, 20)];

    // The puts of 64 clients as a multiple of those of another store.
    private static readonly (string Store, string Other, double Times)[] TransportGoals =
    [
        (StoreKind.QuorleansTls, StoreKind.Quorleans, 0.8), (StoreKind.QuorleansTls, StoreKind.EtcdTls, 10),
        (StoreKind.Quorleans, StoreKind.QuorleansDirect, 0.85),
    ];

    private const double RedisGoal = 1.2, IdleProcessorPercent = 2, IdleMegabytes = 150, FirstPart = 0.5;

    /// <summary>Prints the medians and returns the figures that have goals.</summary>
    public IReadOnlyList<Mark> Print()
    {
        AnsiConsole.Console.WriteLine();
        AnsiConsole.Console.Write(Rates());
        AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture,
            $"[grey]Operations a second{(options.Rounds > 1 ? $", medians of {options.Rounds} rounds" : "")}. The disk made 4 KiB durable in {Percentiles.Of(syncs, 50):F2} ms in the median, {Percentiles.Of(syncs, 99):F2} ms at p99.[/]");
        return [.. Goals()];
    }

    private Table Rates()
    {
        Table table = new Table { Border = Console.IsOutputRedirected ? TableBorder.Markdown : TableBorder.Rounded }.BorderColor(Color.Grey);
        table.AddColumn("");
        foreach (string name in stores.Keys) table.AddColumn(new TableColumn(name).RightAligned());
        string[] others = [.. stores.Keys.Where(static name => name is StoreKind.Etcd or StoreKind.Redis)];
        if (stores.ContainsKey(StoreKind.Quorleans))
            foreach (string name in others) table.AddColumn(new TableColumn($"× {name}").RightAligned());
        foreach (Cell cell in options.Cells) AddRow(table, cell.ToString(), others, figures => figures.Rate(cell) ?? 0, "N0", isRate: true);
        string look = FormattableString.Invariant($"{options.Look.TotalSeconds:0.#} s");
        AddRow(table, $"put, 1 client, {SmallValue} B, first {look} after ready", others, static figures => Percentiles.Of(figures.First, 50), "N0", isRate: true);
        AddRow(table, "idle node, % of a processor", others, static figures => Processor(figures), "F1", isRate: false);
        AddRow(table, "idle node, resident MB", others, static figures => Megabytes(figures), "F0", isRate: false);
        AddRow(table, "node after the load, resident MB", others, static figures => Percentiles.Of(figures.MegabytesAfterLoad, 50), "F0", isRate: false);
        return table;
    }

    private void AddRow(Table table, string what, string[] others, Func<StoreFigures, double> figure, string format, bool isRate)
    {
        List<string> row = [what, .. stores.Values.Select(figures => figure(figures).ToString(format, CultureInfo.InvariantCulture))];
        if (stores.TryGetValue(StoreKind.Quorleans, out StoreFigures? ours))
            row.AddRange(others.Select(name => isRate ? Mark.Text(figure(ours) / figure(stores[name]), "") : ""));
        table.AddRow([.. row.Select(static text => new Markup(Markup.Escape(text)))]);
    }

    private IEnumerable<Mark> Goals()
    {
        yield return Mark.AtMost("operations that failed, of all stores", stores.Values.Sum(static figures => figures.Errors), 0, "");
        Cell puts = new(Cell.Put, 64, SmallValue);
        foreach ((string store, string other, double times) in TransportGoals)
        {
            if (stores.GetValueOrDefault(store)?.Rate(puts) is { } rate && stores.GetValueOrDefault(other)?.Rate(puts) is { } theirs)
                yield return Mark.Against($"{puts}, {store} against {other}", rate, theirs, times);
        }

        if (!stores.TryGetValue(StoreKind.Quorleans, out StoreFigures? ours)) yield break;
        foreach ((string operation, int clients, double times) in EtcdGoals)
            if (Against(StoreKind.Etcd, ours, new Cell(operation, clients, SmallValue), times) is { } mark) yield return mark;
        if (Against(StoreKind.Redis, ours, new Cell(Cell.Put, 64, SmallValue), RedisGoal) is { } redis) yield return redis;
        if (ours.Rate(new Cell(Cell.Put, 1, SmallValue)) is { } warm)
            yield return Mark.AtLeast(FormattableString.Invariant($"put, 1 client, in the first {options.Look.TotalSeconds:0.#} s after ready, against the warm rate"), Percentiles.Of(ours.First, 50) / warm, FirstPart, "×");
        yield return Mark.AtMost("idle node, part of a processor", Processor(ours), IdleProcessorPercent, "%");
        yield return Mark.AtMost("idle node, resident memory", Megabytes(ours), IdleMegabytes, "MB");
    }

    private Mark? Against(string other, StoreFigures ours, Cell cell, double times) =>
        ours.Rate(cell) is { } rate && stores.TryGetValue(other, out StoreFigures? figures) && figures.Rate(cell) is { } theirs
            ? Mark.Against($"{cell}, against {other}", rate, theirs, times)
            : null;

    private static double Processor(StoreFigures figures) => Percentiles.Of(figures.Idle.Select(static idle => idle.ProcessorPercent), 50);

    private static double Megabytes(StoreFigures figures) => Percentiles.Of(figures.Idle.Select(static idle => idle.ResidentMegabytes), 50);
}
