using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The coordinator's options.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CoordinatorOptions
{
    /// <summary>The lease of attempts in milliseconds, which each answer to their tracker's heartbeat renews. Default 5 s.</summary>
    public int LeaseMs { get; init; } = 5000;

    /// <summary>The interval of trackers' reports in milliseconds. Default 1 s.</summary>
    public int HeartbeatMs { get; init; } = 1000;

    /// <summary>The maximum number of running jobs; one more is refused. Default 100.</summary>
    public int MaxRunningJobs { get; init; } = 100;

    /// <summary>The maximum number of ended jobs that are remembered. Default 1,000.</summary>
    public int MaxHistory { get; init; } = 1000;

    /// <summary>The maximum number of tasks of a job's step. Default 100,000.</summary>
    public int MaxTasks { get; init; } = 100_000;

    /// <summary>The minimum age of an attempt before its task may get a second one, in milliseconds. Default: 10 s.</summary>
    public int BackupAfterMs { get; init; } = 10_000;

    /// <summary>The number of failures in a job after which a tracker gets no more of its tasks, if there is another tracker. Default 3.</summary>
    public int TrackerFailures { get; init; } = 3;
}
