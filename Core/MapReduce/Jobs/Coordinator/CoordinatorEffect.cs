using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>Work that the coordinator requests. The result is reported to it as an event.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record CoordinatorEffect
{
    private protected CoordinatorEffect() { }
}

/// <summary>Appends a record to a job's journal, or creates the job. Ends in <see cref="CoordinatorCore.OnAppended"/> or <see cref="CoordinatorCore.OnFenced"/>, and is repeated until one of them is certain.</summary>
/// <param name="Job">The job.</param>
/// <param name="Before">The expected owner; null: the job is new.</param>
/// <param name="After">The new owner; its number of records is the new record's number.</param>
/// <param name="Record">The record: a list of <see cref="JobEvent"/>.</param>
/// <param name="Index">The job's new entry in the index; null: no change.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AppendEffect(string Job, JobOwner? Before, JobOwner After, byte[] Record, byte[]? Index) : CoordinatorEffect;

/// <summary>Takes a job over from an earlier coordinator. Ends in <see cref="CoordinatorCore.OnTaken"/>.</summary>
/// <param name="Job">The job.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TakeEffect(string Job) : CoordinatorEffect;

/// <summary>
/// Creates the job's staging folder. Ends in <see cref="CoordinatorCore.OnPrepared"/>. Afterwards, check whether the job still belongs to this coordinator. If it does not,
/// call <see cref="CoordinatorCore.OnFenced"/>. If the job has ended meanwhile, remove the folder, because no other process does.
/// </summary>
/// <param name="Spec">The job.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PrepareEffect(JobSpec Spec) : CoordinatorEffect;

/// <summary>Builds and publishes the output. Ends in <see cref="CoordinatorCore.OnPublished"/>.</summary>
/// <param name="Spec">The job.</param>
/// <param name="Generation">The publishing generation.</param>
/// <param name="Winners">The output files, by reduce task.</param>
/// <param name="Steps">The reports of the job's steps.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PublishEffect(JobSpec Spec, int Generation, IReadOnlyList<string> Winners, IReadOnlyList<JobReport> Steps) : CoordinatorEffect;

/// <summary>The job was cancelled during its publication. Stop the publication if the output does not exist yet. Its outcome is reported as usual.</summary>
/// <param name="Job">The job.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StopPublishingEffect(string Job) : CoordinatorEffect;

/// <summary>Makes sure that a generation will not publish, or finds that it has: ends in <see cref="CoordinatorCore.OnTakenAway"/>.</summary>
/// <param name="Spec">The job.</param>
/// <param name="Generation">The generation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TakeAwayEffect(JobSpec Spec, int Generation) : CoordinatorEffect;

/// <summary>Removes the files and the journal of a job that has ended: ends in <see cref="CoordinatorCore.OnSwept"/>.</summary>
/// <param name="Entry">The job as it ended.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SweepEffect(JobIndexEntry Entry) : CoordinatorEffect;

/// <summary>Removes a job that ended long ago from the index. Nothing waits for it.</summary>
/// <param name="Job">The job.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForgetEffect(string Job) : CoordinatorEffect;

/// <summary>Notifies callers that wait for the job to be in the store, or to end.</summary>
/// <param name="Job">The job.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChangedEffect(string Job) : CoordinatorEffect;

/// <summary>Tells a tracker that its next heartbeat is due.</summary>
/// <param name="Tracker">The node's name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PokeEffect(string Tracker) : CoordinatorEffect;

/// <summary>Another coordinator owns jobs of this one, which must end.</summary>
/// <param name="Job">The job that showed it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ResignEffect(string Job) : CoordinatorEffect;
