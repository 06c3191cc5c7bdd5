using Quorleans.MapReduce.Jobs;

namespace Quorleans.Clerk;

/// <summary>The cluster's MapReduce jobs. Every method throws <see cref="JobsException"/> if the coordinator refuses or does not answer.</summary>
public interface IJobs
{
    /// <summary>Submits a job. After the method returns, the job is in the store and continues even if the caller or any silo fails.</summary>
    /// <param name="spec">The job. The caller chooses its id, so submitting it again after a timeout has no effect (<see cref="JobIds"/>).</param>
    /// <param name="cancellationToken">Cancels the wait, not the job.</param>
    Task<JobView> SubmitAsync(JobSpec spec, CancellationToken cancellationToken = default);

    /// <summary>The state of a job, or null if there is no job with that id.</summary>
    Task<JobView?> FindAsync(string job, CancellationToken cancellationToken = default);

    /// <summary>The newest jobs, running and ended.</summary>
    /// <param name="most">The maximum number of jobs.</param>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    Task<IReadOnlyList<JobView>> ListAsync(int most, CancellationToken cancellationToken = default);

    /// <summary>Cancels a job, and waits until it certainly publishes nothing, or has published already.</summary>
    /// <returns>The job: cancelled, or ended for another reason before.</returns>
    Task<JobView> CancelAsync(string job, CancellationToken cancellationToken = default);

    /// <summary>The logs of a job's attempts as text, oldest first: their output, their errors, and how they ended.</summary>
    /// <param name="task">One task, such as <c>map-3</c>; null: all.</param>
    Task<string> ReadLogAsync(string job, string? task, CancellationToken cancellationToken = default);
}
