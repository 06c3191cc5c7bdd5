namespace Quorleans.GrainInterfaces;

/// <summary>One node's figures for one step of the history. Its JSON is a stored format: see docs/internals/on-disk.md.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.NodeSample")]
internal sealed record NodeSample
{
    /// <summary>The length of a step. Steps begin at its multiples, so that those of all nodes match.</summary>
    public const long StepMs = 10_000;

    /// <summary>The node.</summary>
    [Id(0)] public required string Node { get; init; }

    /// <summary>The beginning of the step, in milliseconds since 1970.</summary>
    [Id(1)] public long TimeMs { get; init; }

    /// <summary>Clients' reads that the node answered.</summary>
    [Id(2)] public long Reads { get; init; }

    /// <summary>Clients' writes that the node answered.</summary>
    [Id(3)] public long Writes { get; init; }

    /// <summary>See <see cref="NodeDetails.LatencyP99Us"/>; 0 if there were no requests.</summary>
    [Id(4)] public long LatencyP99Us { get; init; }

    /// <summary>See <see cref="NodeDetails.SyncUs"/>.</summary>
    [Id(5)] public long SyncUs { get; init; }

    /// <summary>The process's memory.</summary>
    [Id(6)] public long MemoryBytes { get; init; }

    /// <summary>See <see cref="NodeDetails.DiskFreeBytes"/>.</summary>
    [Id(7)] public long DiskFreeBytes { get; init; }

    /// <summary>The number of nodes that answered this one at the end of the step, including itself.</summary>
    [Id(8)] public int NodesUp { get; init; }

    /// <summary>Whether some node did not answer during the step.</summary>
    [Id(9)] public bool MissedNode { get; init; }

    /// <summary>Whether the node was stopped or frozen for the first part of the step.</summary>
    [Id(10)] public bool Resumed { get; init; }

    /// <summary>The groups of which it had known no leader for seconds, at some time during the step.</summary>
    [Id(11)] public string[] Leaderless { get; init; } = [];

    /// <summary>Its other groups. They tell a node that was cut off from an outage.</summary>
    [Id(12)] public string[] Served { get; init; } = [];

    /// <summary>The requests and calls that its load shedding refused.</summary>
    [Id(13)] public long Refused { get; init; }
}
