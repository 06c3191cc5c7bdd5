using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Client.Commands;

/// <summary>Runs a job on the cluster, and shows it.</summary>
/// <param name="maps">The user's number of map tasks, which a coordinator of an earlier release drops from the job.</param>
internal sealed class ClusterJob(ClientContext context, IJobs jobs, MergedOutput? merged = null, int? maps = null)
{
    private const double MillisecondsPerSecond = 1000;
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Shows a job until it has ended.</summary>
    /// <param name="first">The job as it is.</param>
    /// <param name="cancels">Whether an interrupt cancels the job; otherwise it only ends the waiting.</param>
    /// <param name="json">Whether results are JSON.</param>
    /// <param name="interrupt">The user's interrupt.</param>
    /// <returns>The exit status.</returns>
    public async Task<int> FollowAsync(JobView first, bool cancels, bool json, CancellationToken interrupt)
    {
        JobFollower follower = new(jobs, first, context.Time);
        try
        {
            Task<JobView> run = follower.RunAsync(interrupt);
            await new JobDisplay(context.Output, () => JobFigures.Of(follower.View), context.Time).ShowUntilAsync(run, json);
            return Tell(await run, json);
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            string job = first.Spec.Id;
            if (!cancels) throw new ClientException($"interrupted: the job {job} continues; see: mr status {job} --watch") { ExitCode = ExitCode.Interrupted };
            JobView ended = await CancelAsync(job);
            return ended.Phase == JobPhase.Cancelled
                ? throw new ClientException($"interrupted: the job {job} is cancelled, nothing was published; the nodes remove its temporary files") { ExitCode = ExitCode.Interrupted }
                : Tell(ended, json);
        }
    }

    /// <summary>Prints the outcome of a job.</summary>
    /// <returns>The exit status.</returns>
    public int Tell(JobView view, bool json)
    {
        switch (view.Phase)
        {
            case JobPhase.Failed: throw new ClientException(Explain(view.Error ?? "the job failed"));
            case JobPhase.Cancelled: throw new ClientException($"the job {view.Spec.Id} was cancelled; nothing was published");
            default:
                IReadOnlyList<JobReport> reports = ReadReports(view, json);
                MergedOutput.Report(merged, context.Output, view.Spec.Output, reports, json);
                JobReports.NoteMaps(context.Output, maps ?? view.Spec.Maps, reports);
                return ExitCode.Ok;
        }
    }

    // These are the words with which nodes up to 0.8 refuse a type, although the manual says that it needs no codec.
    private static string Explain(string error)
    {
        bool isOfOlderNode = error.Contains("; give one to the job's definition", StringComparison.Ordinal)
            || error.Contains("has no codec and no constructor", StringComparison.Ordinal);
        return isOfOlderNode ? $"{error}. That node runs a release before 0.9, which supports fewer types; upgrade all nodes" : error;
    }

    private async Task<JobView> CancelAsync(string job)
    {
        using CancellationTokenSource limit = new(CancelTimeout, context.Time);
        try
        {
            return await jobs.CancelAsync(job, limit.Token);
        }
        catch (Exception e) when (e is JobsException or OperationCanceledException)
        {
            throw new ClientException($"interrupted, but the job {job} could not be cancelled ({e.Message.TrimEnd('.')}); try: mr cancel {job}", e) { ExitCode = ExitCode.Interrupted };
        }
    }

    // The report is in the output folder, on a file system that this machine may not share. JSON then has the figures of the job's last state.
    private static IReadOnlyList<JobReport> ReadReports(JobView view, bool json)
    {
        try
        {
            return JobReport.FromJson(File.ReadAllBytes(Path.Combine(view.Spec.Output, JobReport.FileName)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return !json ? [] :
            [
                new JobReport
                {
                    Job = view.Name, InputFiles = view.InputFiles, InputBytes = view.InputBytes, Records = view.Records, BadRecords = view.BadRecords, Pairs = view.Pairs, ReducedPairs = view.ReducedPairs,
                    SpilledBytes = view.SpilledBytes, OutputBytes = view.OutputBytes, Maps = view.Maps, Reduces = view.Reduces, Seconds = view.Milliseconds / MillisecondsPerSecond, Counters = view.Counters.ToDictionary(),
                },
            ];
        }
    }
}
