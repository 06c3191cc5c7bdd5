using System.Text.Json.Serialization;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The state of a job on a cluster, with the figures of the step that runs or ran last. In the JSON text the figures stand before <see cref="Running"/>.</summary>
public sealed record JobView : StepFigures
{
    /// <summary>Creates a state without figures.</summary>
    public JobView() { }

    internal JobView(StepFigures figures) : base(figures) { }

    /// <summary>The specification of the job.</summary>
    public required JobSpec Spec { get; init; }

    /// <summary>Its phase.</summary>
    public required JobPhase Phase { get; init; }

    /// <summary>Whether it has ended, in any way.</summary>
    [JsonIgnore]
    public bool HasEnded => Phase is JobPhase.Done or JobPhase.Failed or JobPhase.Cancelled;

    /// <summary>The reason for its failure, or null.</summary>
    public string? Error { get; init; }

    /// <summary>The step that runs, from 0.</summary>
    public int Step { get; init; }

    /// <summary>The known number of steps.</summary>
    public int Steps { get; init; } = 1;

    /// <summary>The step's name.</summary>
    public string Name { get; init; } = "";

    /// <summary>The number of its coordinators so far.</summary>
    public int Generation { get; init; }

    /// <summary>The time of its end in milliseconds since 1970; 0 if it has not ended.</summary>
    public long EndedMs { get; init; }

    /// <summary>Its duration so far, in milliseconds.</summary>
    public long Milliseconds { get; init; }

    /// <summary>The number of running attempts.</summary>
    [JsonPropertyOrder(1)]
    public int Running { get; init; }

    /// <summary>The total number of attempts. It includes attempts of earlier coordinators only if they ended and were reported.</summary>
    [JsonPropertyOrder(1)]
    public int Attempts { get; init; }

    /// <summary>The number of failed or lost attempts that this coordinator knows.</summary>
    [JsonPropertyOrder(1)]
    public int Retries { get; init; }

    /// <summary>The number of backups of slow attempts.</summary>
    [JsonPropertyOrder(1)]
    public int Backups { get; init; }

    /// <summary>The counters of user code in completed tasks, sorted by name.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyList<KeyValuePair<string, long>> Counters { get; init; } = [];

    /// <summary>The last status of user code.</summary>
    [JsonPropertyOrder(1)]
    public string Status { get; init; } = "";

    /// <summary>The tasks that took longest so far, among them those that still run. The slowest is the first.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyList<TaskView> Slowest { get; init; } = [];

    /// <summary>The newest failures of attempts, as far as this coordinator knows.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyList<string> Failures { get; init; } = [];
}

/// <summary>The phase of a job.</summary>
public enum JobPhase
{
    /// <summary>Waits for a slot.</summary>
    Waiting,

    /// <summary>Its inputs are being searched.</summary>
    Planning,

    /// <summary>Its map tasks run.</summary>
    Mapping,

    /// <summary>Its reduce tasks run.</summary>
    Reducing,

    /// <summary>Its output is being built and published.</summary>
    Committing,

    /// <summary>The output is there.</summary>
    Done,

    /// <summary>It failed; nothing was published.</summary>
    Failed,

    /// <summary>It was cancelled; nothing was published.</summary>
    Cancelled,
}
