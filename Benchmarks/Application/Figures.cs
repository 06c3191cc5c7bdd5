namespace Quorleans.Benchmarks.Application;

/// <summary>The storages, and the ways to send events or place grains that ours are compared with.</summary>
internal enum Store
{
    Quorleans,
    Redis,
    PostgreSQL,
    MemoryStreams,
    TwoCalls,
    LocalPlacement,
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
        Writes = new("writes, 64 callers", Rate, 1.2),
        P99 = new("p99 of these writes", "ms", 1),
        FirstWrites = new("writes in the first 10 s", Rate, 0.8),
        SingleWrites = new("writes, one caller", Rate, null),
        PlacedWrites = new("writes, one caller beside the leader", Rate, 0.8),
        SingleReads = new("reads, one caller", Rate, null),
        PlacedReads = new("reads, one caller beside the leader", Rate, 0.8),
        IdleCpu = new("CPU of all processes, 5 s after the load", "%", 1.5),
        Memory = new("memory of one process", "MB", 1.3),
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
        Store.LocalPlacement => "without the placement",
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
        foreach (Figure figure in _values.Select(static one => one.Figure).Distinct())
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
