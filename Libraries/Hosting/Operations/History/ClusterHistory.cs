using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The data of the charts: columns with one value for each step. Null means that there is no sample; an idle step has 0.</summary>
internal sealed record ClusterHistory
{
    /// <summary>The path of the history, beside the status page.</summary>
    public const string Path = "/history.json";

    /// <summary>The time for a reader that names none, and the time that a node keeps.</summary>
    public const int DefaultMinutes = 60, MostMinutes = 360;

    /// <summary>The reader's clock, in milliseconds since 1970.</summary>
    public long ClockMs { get; init; }

    /// <summary>The length of a step.</summary>
    public long StepMs { get; init; } = NodeSample.StepMs;

    /// <summary>The beginning of each step.</summary>
    public required long[] TimeMs { get; init; }

    /// <summary>One of <see cref="StepStates"/>.</summary>
    public required string[] State { get; init; }

    /// <summary>The sum of the nodes' reads.</summary>
    public required double?[] ReadsPerSecond { get; init; }

    /// <summary>The sum of the nodes' writes.</summary>
    public required double?[] WritesPerSecond { get; init; }

    /// <summary>The sum of the requests and calls that the nodes' load shedding refused.</summary>
    public double?[] RefusedPerSecond { get; init; } = [];

    /// <summary>The latency of the slowest node; null while there are no requests.</summary>
    public required long?[] LatencyP99Us { get; init; }

    /// <summary>The duration of a sync on the slowest disk.</summary>
    public required long?[] SyncUs { get; init; }

    /// <summary>The memory of the largest process.</summary>
    public required long?[] MemoryBytes { get; init; }

    /// <summary>The free space of the fullest disk.</summary>
    public required long?[] DiskFreeBytes { get; init; }

    /// <summary>The largest number of nodes that answered one node.</summary>
    public required int?[] NodesUp { get; init; }

    /// <summary>The runs of the states <c>down</c> and <c>off</c>.</summary>
    public required IReadOnlyList<Outage> Outages { get; init; }

    /// <inheritdoc cref="EventList.Missing"/>
    public IReadOnlyList<string> Missing { get; init; } = [];
}

/// <summary>Consecutive steps in which the store did not serve all the time.</summary>
internal sealed record Outage(long FromMs, long ToMs, string State);

/// <summary>The values of <see cref="ClusterHistory.State"/>.</summary>
internal static class StepStates
{
    /// <summary>All nodes answered, and all groups had leaders.</summary>
    public const string Ok = "ok";

    /// <summary>A node was down or cut off.</summary>
    public const string Degraded = "degraded";

    /// <summary>A group had no leader for longer than an election takes.</summary>
    public const string Down = "down";

    /// <summary>No node ran for the whole step.</summary>
    public const string Off = "off";

    /// <summary>The records begin later, or too few nodes answer to tell.</summary>
    public const string Unknown = "unknown";
}
