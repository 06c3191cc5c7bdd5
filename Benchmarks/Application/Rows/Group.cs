namespace Quorleans.Benchmarks.Application;

/// <summary>The values of <c>--only</c>.</summary>
internal static class Group
{
    public const string Baseline = "baseline", Small = "4kB", Medium = "40kB", Large = "2MB", Cloud = "cloud", Far = "far";
    public const string Events = "events", Puts = "puts", Transactions = "transactions", Deadlines = "deadlines";
    public const string Cluster = "cluster", Cold = "cold", Single = "single", Leases = "leases", Streams = "streams";
    public const string Start = "start", Reads = "reads", Idle = "idle", Ordinary = "ordinary", Defaults = "defaults";
    public const string Growth = "growth", Cache = "cache", Settings = "settings", Lists = "lists", Writes = "writes";
    public const string Protected = "protected", Shedding = "shedding";

    /// <summary>Stands for the groups <see cref="OfTargets"/>.</summary>
    public const string Targets = "targets";

    /// <summary>Stands for the groups that have the README's rows.</summary>
    public const string Readme = "readme";

    public static string[] OfTargets => [Start, Reads, Idle, Ordinary, Defaults, Events, Transactions];

    public static string[] Standard => [Baseline, Small, Medium, Large, Cloud, Far, Events, Puts, Transactions];

    public static string[] All =>
    [
        .. Standard, Cluster, Cold, Single, Leases, Streams, Lists, Deadlines, Growth, Cache, Settings, Targets, Writes, Readme, Protected,
        Shedding, .. OfTargets.Except(Standard),
    ];

    public static string[] Expand(string name) => name switch
    {
        Targets => OfTargets,
        Readme => [Start, Writes, Reads, Idle, Ordinary, Cloud, Events, Puts, Growth, Protected],
        _ => [name],
    };
}
