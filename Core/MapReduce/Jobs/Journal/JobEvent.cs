using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// An event in a job's journal. The events in their order determine the job's state. The coordinator that writes them and one that takes the job over
/// use the same code to apply them (<see cref="JobState"/>).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobEvent
{
    /// <summary>The kind of event.</summary>
    public required JobEventKind Kind { get; init; }

    /// <summary>The time in milliseconds since 1970, by the coordinator's clock. Only for display and reports.</summary>
    public required long AtMs { get; init; }

    /// <summary>Submitted: the job.</summary>
    public JobSpec? Spec { get; init; }

    /// <summary>Submitted: the secret with which the job's tasks get map outputs from other trackers (<see cref="TaskOrder.Secret"/>).</summary>
    public string? Secret { get; init; }

    /// <summary>PlanWon, MapWon, ReduceWon, TaskFailed, and MapsLost when a reduce task could not get them: the outcome of the attempt.</summary>
    public TaskOutcome? Outcome { get; init; }

    /// <summary>For outcomes: the tracker that ran the attempt.</summary>
    public string? Tracker { get; init; }

    /// <summary>MapWon: where the runs are.</summary>
    public MapOutput? Output { get; init; }

    /// <summary>MapsLost: which ones.</summary>
    public IReadOnlyList<LostMap> Lost { get; init; } = [];

    /// <summary>Committing: the generation that may publish from here on.</summary>
    public int Generation { get; init; }

    /// <summary>Failed: why.</summary>
    public string? Error { get; init; }
}

/// <summary>The kind of an event in a job's journal.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum JobEventKind
{
    /// <summary>It exists.</summary>
    Submitted,

    /// <summary>The step's inputs are cut into splits.</summary>
    PlanWon,

    /// <summary>An attempt of a map task succeeded.</summary>
    MapWon,

    /// <summary>Map outputs are lost, so those tasks must run again.</summary>
    MapsLost,

    /// <summary>An attempt of a reduce task succeeded.</summary>
    ReduceWon,

    /// <summary>An attempt failed, which counts against its task.</summary>
    TaskFailed,

    /// <summary>The next job of a chain begins.</summary>
    StepBegun,

    /// <summary>A generation's coordinator may publish the output.</summary>
    Committing,

    /// <summary>The output is there.</summary>
    Published,

    /// <summary>It failed; nothing was or will be published.</summary>
    Failed,

    /// <summary>It was cancelled; nothing was or will be published.</summary>
    Cancelled,
}

/// <summary>A map output that is gone.</summary>
/// <param name="Map">The map task's index.</param>
/// <param name="Attempt">The attempt whose output is lost. Outputs of later attempts are not affected.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LostMap(int Map, AttemptId Attempt);
