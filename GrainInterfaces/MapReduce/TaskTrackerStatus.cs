using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The state of a task tracker, for the dashboard.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.TaskTrackerStatus")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskTrackerStatus
{
    /// <summary>The node's name.</summary>
    [Id(0)]
    public required string Node { get; init; }

    /// <summary>The number of attempts that it runs at a time.</summary>
    [Id(1)]
    public int Slots { get; init; }

    /// <summary>The running attempts, as <c>20261125-221530-7f3a9c01/map-3/g1a1: 42 %</c>.</summary>
    [Id(2)]
    public IReadOnlyList<string> Running { get; init; } = [];

    /// <summary>The number of attempts since its start.</summary>
    [Id(3)]
    public long Attempts { get; init; }

    /// <summary>The reason why it does not work, such as a coordinator that does not answer; null if it does.</summary>
    [Id(4)]
    public string? Problem { get; init; }
}
