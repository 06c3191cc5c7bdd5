using System.ComponentModel;
using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// The coordinator of all MapReduce jobs. The key is <c>jobs</c>. It writes every decision to the store before it acts on it. A generation number fences
/// earlier coordinators, so a second activation costs time only.
/// </summary>
[Alias("Quorleans.IJobCoordinatorGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IJobCoordinatorGrain : IGrainWithStringKey
{
    /// <summary>The key of the only grain of this type.</summary>
    const string Key = "jobs";

    /// <summary>
    /// Takes a tracker's <c>TrackerReport</c> and returns <c>TrackerOrders</c>. A tracker sends one report at a time. After a timeout it ignores
    /// the answer. An ordered attempt that the next report does not contain counts as never started.
    /// </summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Heartbeat")]
    Task<JobFrame> Heartbeat(JobFrame report);

    /// <summary>Submits a <c>JobSpec</c>. Returns a <c>JobAnswer</c> when the job is in the store, or was refused. May be repeated.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Submit")]
    Task<JobFrame> Submit(JobFrame spec);

    /// <summary>Cancels a job. Returns a <c>JobAnswer</c> when the job has ended for any reason. May be repeated.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Cancel")]
    Task<JobFrame> Cancel(string job);

    /// <summary>Finds a job: a <c>JobAnswer</c>, without a job if there is none.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Find")]
    Task<JobFrame> Find(string job);

    /// <summary>The newest jobs, newest first: a <c>JobAnswer</c>.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("List")]
    Task<JobFrame> List(int most);

    /// <summary>The logs of a job's attempts, from all trackers: a <c>JobAnswer</c>.</summary>
    /// <param name="job">The job.</param>
    /// <param name="task">One task, such as <c>map-3</c>; null: all.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadLog")]
    Task<JobFrame> ReadLog(string job, string? task);

    /// <summary>The coordinator's state, for the dashboard.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetState")]
    Task<JobCoordinatorStatus> GetState();
}
