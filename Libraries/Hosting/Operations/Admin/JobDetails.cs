using Quorleans.Clerk;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting;

/// <summary>A job with its attempts, as the status page and the browser show it.</summary>
/// <param name="Job">Its state.</param>
/// <param name="Timeline">Its attempts; null if its coordinator was older than 0.9.</param>
internal sealed record JobDetails(JobView Job, JobTimeline? Timeline)
{
    /// <summary>Reads a job; null if there is none.</summary>
    public static async Task<JobDetails?> ReadAsync(IJobs jobs, string id, CancellationToken cancellationToken)
    {
        if (id.Length == 0 || await jobs.FindAsync(id, cancellationToken) is not { } job) return null;
        return new JobDetails(job, jobs is JobsClient client ? await client.ReadTimelineAsync(id, cancellationToken) : null);
    }
}
