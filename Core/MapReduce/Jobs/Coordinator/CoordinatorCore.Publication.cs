namespace Quorleans.MapReduce.Jobs;

// A job's output appears by one rename of a folder whose name contains the generation that built it. The journal records first which generation may try:
//
//   committing(1) ──► g1 publishes ──────────────────────────────────► published
//        │  g1's coordinator dies, or pauses
//   taken over by g2 ──► removes g1's folder ────── it was published ─► published
//                              │ it was not, and never will be
//                        committing(2) ──► g2 publishes …
//
// If g1's coordinator was only paused, it finds no folder to rename. A cancelled or failed publication is prevented in the same way.
public sealed partial class CoordinatorCore
{
    private const int RetryPauseMs = 2000;

    /// <summary>Records whether a job's staging folder was created.</summary>
    /// <param name="job">The job.</param>
    /// <param name="error">Null, or the error message.</param>
    /// <param name="nowMs">The time.</param>
    public void OnPrepared(string job, string? error, long nowMs)
    {
        if (Worked(job) is not { } state) return;
        if (error is null) state.IsPrepared = true;
        else state.Fail(error);
        Advance(state, nowMs);
        PokeIdle();
    }

    /// <summary>Records the outcome of a publication.</summary>
    /// <param name="job">The job.</param>
    /// <param name="error">Null if the output was published; otherwise the error. The coordinator then finds out whether the output exists nevertheless.</param>
    /// <param name="nowMs">The time.</param>
    public void OnPublished(string job, string? error, long nowMs)
    {
        if (Worked(job) is not { } state) return;
        if (error is null) Enqueue(state, new JobEvent { Kind = JobEventKind.Published, AtMs = nowMs }, nowMs);
        else state.Fail(error);
        Advance(state, nowMs);
    }

    /// <summary>Records whether a generation's folder was removed, or the generation had published already.</summary>
    /// <param name="job">The job.</param>
    /// <param name="published">Whether the output is that generation's; null if this is unknown and must be tried again.</param>
    /// <param name="error">The error because of which it is unknown; otherwise null.</param>
    /// <param name="nowMs">The time.</param>
    public void OnTakenAway(string job, bool? published, string? error, long nowMs)
    {
        if (Worked(job) is not { } state) return;
        if (published is null)
        {
            state.Status = $"Whether the output was published is not known yet: {error}";
            state.RetryAtMs = nowMs + RetryPauseMs;
            return;
        }

        if (published.Value) Enqueue(state, new JobEvent { Kind = JobEventKind.Published, AtMs = nowMs }, nowMs);
        else Enqueue(state, state.IsClosing ? EndOf(state, nowMs) : Committing(state, nowMs), nowMs);
        Advance(state, nowMs);
    }

    private void AdvancePublication(JobState job, long nowMs)
    {
        // An unsuccessful publication closes the job. A second one is never begun.
        if (job.CommitGeneration != job.Generation || job.IsClosing)
        {
            BeginWork(job, new TakeAwayEffect(job.Spec, job.CommitGeneration));
            return;
        }

        BeginWork(job, new PublishEffect(job.Spec, job.Generation, job.Step.Files(), [.. job.Past, job.ReportStep(nowMs)]));
    }

    private static JobEvent Committing(JobState job, long nowMs) => new() { Kind = JobEventKind.Committing, AtMs = nowMs, Generation = job.Generation };

    private void BeginWork(JobState job, CoordinatorEffect effect)
    {
        job.IsWorking = true;
        Do(effect);
    }

    private JobState? Worked(string job)
    {
        if (HasResigned || !_jobs.TryGetValue(job, out JobState? state) || !state.IsWorking) return null;
        state.IsWorking = false;
        return state;
    }
}
