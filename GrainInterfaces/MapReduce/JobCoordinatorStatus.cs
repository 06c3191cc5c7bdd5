using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The state of the coordinator of jobs, for the dashboard.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.JobCoordinatorStatus")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobCoordinatorStatus
{
    /// <summary>Whether it has read its state from the store and accepts requests.</summary>
    [Id(0)]
    public bool Ready { get; init; }

    /// <summary>The trackers, as <c>n1: 2 of 2 slots busy</c>.</summary>
    [Id(1)]
    public IReadOnlyList<string> Trackers { get; init; } = [];

    /// <summary>The running jobs, as <c>20261125-221530-7f3a9c01 wordcount: Mapping, 3 of 8 maps, 0 of 10 reduces, 2 attempts</c>.</summary>
    [Id(2)]
    public IReadOnlyList<string> Running { get; init; } = [];

    /// <summary>The number of ended jobs that it remembers.</summary>
    [Id(3)]
    public int Ended { get; init; }

    /// <summary>The reason why it does not work; null if it does.</summary>
    [Id(4)]
    public string? Problem { get; init; }

    /// <summary>The node whose silo hosts it.</summary>
    [Id(5)]
    public string Node { get; init; } = "";
}
