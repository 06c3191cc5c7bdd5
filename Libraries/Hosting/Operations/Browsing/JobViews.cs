using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting.Browsing;

/// <summary>The newest MapReduce jobs, and the progress, attempts and logs of one.</summary>
internal static class JobViews
{
    private const int MostJobs = 100, LogBytes = 256 << 10;
    private const string RefreshSeconds = "3";

    /// <summary>The view of a process that runs no jobs. Asking for them would start their coordinator.</summary>
    public static View None => new("Jobs", Show.Note("This process runs no MapReduce jobs."));

    public static async Task<View> ListAsync(Visit visit)
    {
        IReadOnlyList<JobView> jobs = await visit.Services.GetRequiredService<IJobs>().ListAsync(MostJobs, visit.Stop);
        IEnumerable<Html?[]> rows = jobs.Select(static job => new Html?[]
        {
            Show.Link(new Address("job").With("id", job.Spec.Id), Show.Name(job.Spec.Id)), Html.Of($"{NameOf(job)}"),
            PhaseOf(job), MapsOf(job), ReducesOf(job), Show.Cell(Seconds(job.Milliseconds)),
        });
        Html table = Show.Table(["Job", "Application", "State", "Maps", "Reduces", "Time"], rows, "No job yet.");
        Html? more = jobs.Count < MostJobs ? null : Show.Note("There may be older jobs. “quorleans mr list --limit 1000” lists more.");
        return new View("Jobs", $"<section>{table}{more}</section>");
    }

    public static async Task<View> ShowAsync(Visit visit, PageLink? status)
    {
        (string id, Html trail) = (visit.Text("id") ?? "", Show.Link(new Address("jobs"), "Jobs"));
        if (await JobDetails.ReadAsync(visit.Services.GetRequiredService<IJobs>(), id, visit.Stop) is not { Job: var job } details)
            return new View(Show.Name(id), Show.Note("There is no such job.")) { Trail = trail, Status = StatusCodes.Status404NotFound };
        Html facts = $"""
            <dl><dt>Application</dt><dd>{NameOf(job)}</dd>
            <dt>Input</dt><dd>{Show.Name(string.Join(", ", job.Spec.Inputs), 1_000)}</dd>
            <dt>Output</dt><dd>{Show.Name(job.Spec.Output, 1_000)}</dd>
            <dt>State</dt><dd>{PhaseOf(job)}, step {job.Step + 1} of {job.Steps}, {Seconds(job.Milliseconds)} {Show.Name(job.Status)}</dd>
            <dt>Maps</dt><dd>{MapsOf(job)} · {Show.Size(job.MappedBytes)} of {Show.Size(job.InputBytes)},
            {Show.Count(job.Records, "record")}</dd>
            <dt>Reduces</dt><dd>{ReducesOf(job)} · {Show.Size(job.OutputBytes)} written</dd>
            <dt>Attempts</dt><dd>{job.Running} running, {job.Retries} failed or lost</dd></dl>
            """;
        IEnumerable<Html?[]> tasks = job.Slowest.Select(static task => new Html?[]
        {
            Show.Cell(Show.Name(task.Task)), Show.Cell(Show.Name(task.Node)), Bar(task.Fraction, task.IsRunning ? "running" : "done"),
            Show.Cell(Seconds(task.Milliseconds)),
        });
        Html[] errors = [.. job.Failures.Prepend(job.Error).OfType<string>().Select(Show.Warning)];
        Html counters = Show.Table(
            ["Counter", "Value"],
            job.Counters.Select(static one => new Html?[] { Html.Of($"{Show.Name(one.Key)}"), Show.Cell(one.Value) }), "None.");
        Html? timeline = status is null ? null : Html.Of($" · <a href=\"{status.Url}#/job/{Uri.EscapeDataString(id)}\">Timeline</a>");
        Html links = $"<p>{Show.Link(new Address("log").With("id", id), "Logs")}{timeline}{KeepFresh(visit, job)}</p>";
        return new View(Show.Name(id), $"<section>{facts}{errors}{links}</section>"
            + $"{Show.Section("Slowest tasks", Show.Table(["Task", "Node", "Progress", "Time"], tasks, "None runs or has completed."))}"
            + $"{Show.Section("Counters", counters)}{Show.Section("All attempts", AttemptsOf(details))}") { Trail = trail };
    }

    public static async Task<View> ShowLogAsync(Visit visit)
    {
        string id = visit.Text("id") ?? "";
        string? task = visit.Text("task");
        byte[] log = Encoding.UTF8.GetBytes(await visit.Services.GetRequiredService<IJobs>().ReadLogAsync(id, task, visit.Stop));
        Html? note = log.Length switch
        {
            0 => Show.Note("No running node has such a log."),
            > LogBytes => Show.Note($"These are the first {Show.Size(LogBytes)}. “quorleans mr logs” prints more."),
            _ => null,
        };
        return new View(task is null ? "Logs" : $"Log of {Show.Name(task)}", $"<section>{note}{Show.Lines(log, LogBytes)}</section>")
        {
            Trail = $"{Show.Link(new Address("jobs"), "Jobs")} › {Show.Link(new Address("job").With("id", id), Show.Name(id))}",
        };
    }

    // Lets the view of a running job reload itself, and returns the link that stops this.
    private static Html? KeepFresh(Visit visit, JobView job)
    {
        if (job.HasEnded || visit.Text("paused") is not null) return null;
        visit.Http.Response.Headers["Refresh"] = RefreshSeconds;
        return $" · {Show.Link(new Address("job").With("id", job.Spec.Id).With("paused", 1), "Stop refreshing")}";
    }

    private static Html AttemptsOf(JobDetails details)
    {
        if (details.Timeline is not { } timeline) return Show.Note("A coordinator before version 0.9 records no attempts.");
        Address log = new Address("log").With("id", details.Job.Spec.Id);
        IEnumerable<Html?[]> rows = timeline.Attempts.Select(span => new Html?[]
        {
            Show.Link(log.With("task", span.Task), span.Task), Show.Cell(span.Attempt), Show.Cell(Show.Name(span.Node)),
            Show.Cell(span.State == AttemptState.OutputLost ? "Output lost" : span.State.ToString()),
            Show.Cell(Seconds(span.StartMs)), Show.Cell(Seconds(span.Milliseconds)), span.Error is null ? null : Show.Error(span.Error),
        });
        Html? omitted = timeline.Omitted == 0 ? null : Show.Note($"Not recorded: {Show.Count(timeline.Omitted, "shorter attempt")}.");
        return $"{Show.Table(["Task", "Attempt", "Node", "State", "Start", "Time", "Error"], rows, "None has begun.")}{omitted}";
    }

    private static string NameOf(JobView job) => Show.Name(JobNames.Of(job.Spec));

    private static string Seconds(long milliseconds) => FormattableString.Invariant($"{milliseconds / 1e3:F1} s");

    private static Html PhaseOf(JobView job) =>
        $"<span class=\"whole {(job.Phase switch { JobPhase.Done => "good", JobPhase.Failed => "bad", _ => "" })}\">"
        + $"{job.Phase.ToString()}</span>";

    private static Html MapsOf(JobView job) => Bar(
        job.Maps > 0 && job.MapsDone == job.Maps ? 1 : (double)job.MappedBytes / Math.Max(1, job.InputBytes),
        FormattableString.Invariant($"{job.MapsDone} of {job.Maps}"));

    private static Html ReducesOf(JobView job) => Bar(job.Reduced, FormattableString.Invariant($"{job.ReducesDone} of {job.Reduces}"));

    private static Html Bar(double share, string label) =>
        $"<label class=\"whole\"><progress max=\"100\" value=\"{(long)(100 * Math.Clamp(share, 0, 1))}\"></progress> {label}</label>";
}
