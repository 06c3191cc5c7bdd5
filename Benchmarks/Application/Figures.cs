namespace Quorleans.Benchmarks.Application;

/// <summary>The storages, and the ways to send events that ours are compared with.</summary>
internal enum Store
{
    Quorleans,
    Redis,
    PostgreSQL,
    MemoryStreams,
    TwoCalls,
}

/// <summary>A row of the table.</summary>
/// <param name="Name">Its title.</param>
/// <param name="Unit">Its unit. For a rate more is better, otherwise less.</param>
/// <param name="Target">The target for the ratio of our figure to the peer's, if there is one.</param>
/// <param name="Peer">The peer.</param>
internal sealed record Figure(string Name, string Unit, double? Target, Store Peer = Store.Redis)
{
    public const string Rate = "/s";

    public static readonly Figure
        FirstWrites = new("writes in the first 10 s", Rate, null),
        EarlyWrites = new("writes after", Rate, 1),
        WarmUp = new("time until the JIT is quiet", "s", null),
        Writes = new("warm writes, 64 callers", Rate, 2),
        P99 = new("p99 of these writes", "ms", null),
        Reads = new("warm reads, 64 callers", Rate, 3),
        SingleWrites = new("writes, one caller", Rate, null),
        PlacedWrites = new("writes, one caller beside the leader", Rate, null),
        SlowWrites = new("writes, one caller, syncs of 1 ms", Rate, null),
        PlacedSlowWrites = new("writes, one caller beside the leader, syncs of 1 ms", Rate, 0.9),
        SingleReads = new("reads, one caller", Rate, null),
        PlacedReads = new("reads, one caller beside the leader", Rate, null),
        LeaseReads = new("reads with leases, one caller", Rate, 1),
        PlacedLeaseReads = new("reads with leases, one caller beside the leader", Rate, 5),
        AloneWarmUp = new("a single process: time until the JIT is quiet", "s", null),
        AloneWrites = new("a single process: warm writes", Rate, 2.5),
        AloneReads = new("a single process: warm reads", Rate, 4),
        Activations = new("activations of cold grains", Rate, null),
        IdleCpu = new("idle CPU of all processes", "%", 1.5),
        Memory = new("idle memory of one process", "MB", 1.5),
        Events = new("stream events, 64 producers", Rate, 0.5, Store.MemoryStreams),
        Outbox = new("writes with an event, 64 callers", Rate, 1, Store.TwoCalls);
}

/// <summary>The values of all rounds.</summary>
internal sealed class Figures
{
    private readonly List<(Figure Figure, Store Store, double Value)> _values = [];

    public static string NameOf(Store store) => store switch
    {
        Store.MemoryStreams => "memory streams",
        Store.TwoCalls => "two calls",
        _ => store.ToString(),
    };

    public void Add(Figure figure, Store store, double value) => _values.Add((figure, store, value));

    /// <summary>The median of each store that has the figure.</summary>
    public (Store Store, double Median)[] MediansOf(Figure figure) =>
    [
        .. Enum.GetValues<Store>().Where(store => Of(figure, store).Any()).Select(store => (store, Percentiles.Of(Of(figure, store), 50))),
    ];

    /// <summary>For each figure the medians with their ranges, and the median of the rounds' ratios.</summary>
    public IEnumerable<Mark> ToMarks()
    {
        // A database also has the peers of rows that were not asked for.
        bool hasOurs = _values.Exists(static one => one.Store == Store.Quorleans);
        IEnumerable<Figure> rows = _values.Where(one => !hasOurs || one.Store == Store.Quorleans).Select(static one => one.Figure);
        foreach (Figure figure in rows.Distinct())
        {
            foreach ((Store store, double median) in MediansOf(figure))
            {
                string range = $"{Mark.Text(Of(figure, store).Min(), "")} to {Mark.Text(Of(figure, store).Max(), "")}";
                yield return Mark.Beside($"{figure.Name}: {NameOf(store)}", $"{Mark.Text(median, figure.Unit)} ({range})");
            }

            double ratio = Percentiles.MedianRatio(Of(figure, Store.Quorleans), Of(figure, figure.Peer));
            if (ratio == 0) continue;
            string what = $"  against {NameOf(figure.Peer)}";
            yield return figure.Target is not { } target ? Mark.Beside(what, Mark.Text(ratio, "×"))
                : figure.Unit == Figure.Rate ? Mark.AtLeast(what, ratio, target, "×")
                : Mark.AtMost(what, ratio, target, "×");
        }
    }

    private IEnumerable<double> Of(Figure figure, Store store) =>
        _values.Where(one => one.Figure == figure && one.Store == store).Select(static one => one.Value);
}
