using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary>The names of the storages. Their values for <c>--stores</c> are in lower case.</summary>
internal static class Store
{
    public const string Quorleans = "Quorleans", Redis = "Redis", PostgreSQL = "PostgreSQL";

    /// <summary>Redis with TLS on all connections, and two replicas of which one has synced each write.</summary>
    public const string ProtectedRedis = "ProtectedRedis";
}

/// <summary>A row of the table.</summary>
/// <param name="Name">Its title.</param>
/// <param name="Target">The target for the ratio of our figure to the peer's, if there is one.</param>
/// <param name="Peer">The store that the target is for.</param>
/// <param name="Unit">Its unit. For a rate more is better, otherwise less.</param>
internal sealed record Figure(string Name, double? Target = null, string Peer = Store.Redis, string Unit = Figure.Rate)
{
    public const string Rate = "/s", Cpu = "µs";

    /// <summary>The rows of the chart.</summary>
    public static readonly Figure
        FirstWrites = new("writes in the first 10 s"), Writes = new("warm writes, 64 callers", 2), SingleWrites = new("writes, one caller");

    /// <summary>The targets for the kilobytes of one of our operations, if there are any.</summary>
    public (double Network, double? Disks)? Kilobytes { get; init; }

    /// <summary>Whether a second row compares the 99th percentiles.</summary>
    public bool HasLatencyRow { get; init; }
}

/// <summary>Collects the rows of the table, and prints each at once.</summary>
internal sealed class Figures
{
    private readonly Dictionary<Figure, (string Store, double Median)[]> _medians = [];

    public List<Mark> Marks { get; } = [];

    public (string Store, double Median)[] MediansOf(Figure figure) => _medians.GetValueOrDefault(figure, []);

    /// <summary>Adds the values of all rounds. Ours are compared with those of each other store, round by round.</summary>
    public void Add(Figure figure, IEnumerable<(string Store, double[] Values)> all)
    {
        (string Store, double[] Values)[] stores = [.. all];
        _medians[figure] = [.. stores.Select(static one => (one.Store, Percentiles.Of(one.Values, 50)))];
        double[]? ours = stores.Length > 1 ? Array.Find(stores, static one => one.Store == Store.Quorleans).Values : null;
        foreach ((string store, double[] values) in stores)
        {
            if (ours is null) Add(Mark.Beside($"{figure.Name}: {store}", Spread(values, figure.Unit)));
            if (ours is null || store == Store.Quorleans) continue;
            double[] ratios = [.. ours.Zip(values, static (our, other) => our / other)];
            (string what, double ratio) = ($"{figure.Name}, against {store}", Percentiles.Of(ratios, 50));
            Mark mark = figure.Target is not { } target || store != figure.Peer ? Mark.Beside(what, "")
                : figure.Unit == Figure.Rate ? Mark.AtLeast(what, ratio, target, "×")
                : Mark.AtMost(what, ratio, target, "×");
            Add(mark with { Measured = $"{Median(ours, "")} : {Median(values, figure.Unit)}, {Spread(ratios, "×")}" });
        }
    }

    public void Add(Mark mark)
    {
        Marks.Add(mark);
        string verdict = mark.Wanted.Length == 0 ? "" : $"; {mark.Wanted} is {(mark.Met == true ? "met" : "missed")}";
        AnsiConsole.Console.WriteLine($"{mark.What}: {mark.Measured}{verdict}");
    }

    private static string Median(double[] values, string unit) => Mark.Text(Percentiles.Of(values, 50), unit);

    private static string Spread(double[] values, string unit) =>
        Median(values, unit) + (values.Length > 1 ? $" ({Mark.Text(values.Min(), "")} to {Mark.Text(values.Max(), "")})" : "");
}
