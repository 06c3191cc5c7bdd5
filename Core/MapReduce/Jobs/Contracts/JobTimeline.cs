namespace Quorleans.MapReduce.Jobs;

/// <summary>The attempts of a job with their nodes and times. It is only for display: no decision depends on it.</summary>
/// <param name="Attempts">The attempts, by their start.</param>
/// <param name="Omitted">The number of attempts that exceeded the limit. The shortest successful ones are omitted first.</param>
internal sealed record JobTimeline(IReadOnlyList<AttemptSpan> Attempts, int Omitted)
{
    /// <summary>
    /// In place of a task's name, this asks the coordinator for its own log of a job, the timeline. A coordinator before 0.9 responds
    /// with an empty log, whereas it could not read the call of a new method.
    /// </summary>
    public const string LogName = "$timeline";
}

/// <summary>An attempt on a job's timeline.</summary>
/// <param name="Task">Its task, such as <c>map-3</c>.</param>
/// <param name="Attempt">Its id, such as <c>g1a2</c>.</param>
/// <param name="Kind">The kind of its task.</param>
/// <param name="Node">The node that ran it.</param>
/// <param name="StartMs">The time from the job's submission to its start.</param>
/// <param name="Milliseconds">Its duration so far.</param>
/// <param name="State">Its state.</param>
/// <param name="IsBackup">Whether it began beside a slow attempt of the same task.</param>
/// <param name="Error">The reason for its failure, which may quote users' data; otherwise null.</param>
internal sealed record AttemptSpan(
    string Task, string Attempt, TaskKind Kind, string Node, long StartMs, long Milliseconds, AttemptState State,
    bool IsBackup = false, string? Error = null);

/// <summary>The state of an attempt on a timeline.</summary>
internal enum AttemptState
{
    Running,
    Done,
    Failed,

    /// <summary>Its node stopped reporting it.</summary>
    Lost,

    /// <summary>A map attempt succeeded, but its output became unavailable before all reducers had read it.</summary>
    OutputLost,

    /// <summary>Another attempt was faster, or the job ended.</summary>
    Stopped,
}
