using System.Globalization;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Client.Commands;

/// <summary>The progress of a job as the terminal shows it.</summary>
/// <param name="Title">The first line.</param>
/// <param name="Step">The figures of the running step.</param>
/// <param name="Status">The last status of user code, or the reason for a wait.</param>
/// <param name="Attempts">A note about attempts, or empty.</param>
/// <param name="Elapsed">The time since its start; null: it started when it was first observed.</param>
internal sealed record JobFigures(string Title, StepFigures Step, string Status, string Attempts = "", TimeSpan? Elapsed = null)
{
    /// <summary>The progress of a job in this process.</summary>
    public static JobFigures Of(JobProgress progress)
    {
        JobReport report = progress.Report;
        return new JobFigures(report.Job, report, progress.Status);
    }

    /// <summary>The progress of a job on the cluster.</summary>
    public static JobFigures Of(JobView view)
    {
        string step = view.Steps > 1 ? string.Create(CultureInfo.InvariantCulture, $" ({view.Step + 1} of {view.Steps})") : "";
        string backups = view.Backups == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $", {view.Backups} backups");
        return new JobFigures(
            $"{(view.Name.Length > 0 ? view.Name : JobNames.Of(view.Spec))}{step} {view.Phase.ToString().ToLowerInvariant()}",
            view, view.Status,
            string.Create(CultureInfo.InvariantCulture, $"attempts {view.Attempts}, {view.Running} running, {view.Retries} retried{backups}"), TimeSpan.FromMilliseconds(view.Milliseconds));
    }
}
