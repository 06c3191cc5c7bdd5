using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>A task that the coordinator assigns to a tracker. Exactly one of the three parts is set, according to the task's kind.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskOrder
{
    /// <summary>The job.</summary>
    public required JobSpec Spec { get; init; }

    /// <summary>The task.</summary>
    public required TaskId Task { get; init; }

    /// <summary>The attempt.</summary>
    public required AttemptId Attempt { get; init; }

    /// <summary>
    /// The job's secret, which opens its map outputs on other trackers. Only the job's tasks know it; it is never displayed.
    /// </summary>
    public string Secret { get; init; } = "";

    /// <summary>For a plan task.</summary>
    public PlanOrder? Plan { get; init; }

    /// <summary>For a map task.</summary>
    public MapOrder? Map { get; init; }

    /// <summary>For a reduce task.</summary>
    public ReduceOrder? Reduce { get; init; }

    /// <summary>The attempt in the whole cluster.</summary>
    public AttemptKey Key => new(Spec.Id, Task, Attempt);
}

/// <summary>A plan task.</summary>
/// <param name="Inputs">The output files of the step before, in order; empty in the first step, whose inputs are the job's.</param>
/// <param name="Slots">The number of tasks that run at a time in the cluster.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlanOrder(IReadOnlyList<string> Inputs, int Slots)
{
    /// <summary>Whether the coordinator keeps an assembly's tasks from trackers with an older engine. Before 0.9 it does not.</summary>
    public bool AvoidsOlderTrackers { get; init; }
}

/// <summary>A map task.</summary>
/// <param name="PlanFile">The output of the step's plan task, which contains the split.</param>
/// <param name="Skip">Records that ended the processes of earlier attempts and must be skipped.</param>
/// <param name="MayStayInMemory">Whether all trackers are in one process, so that the output need not be written to files.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapOrder(string PlanFile, IReadOnlyList<RecordPlace> Skip, bool MayStayInMemory = false);

/// <summary>A reduce task.</summary>
/// <param name="PlanFile">The output of the step's plan task.</param>
/// <param name="Maps">The outputs of all the step's map tasks, by task.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReduceOrder(string PlanFile, IReadOnlyList<MapOutput> Maps);

/// <summary>A record.</summary>
/// <param name="Path">The input file.</param>
/// <param name="Position">The offset in bytes at which it begins.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RecordPlace(string Path, long Position);
