using System.Globalization;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Spectre.Console;

namespace Quorleans.Client.Commands;

/// <summary>Writes jobs of the cluster as text or JSON.</summary>
internal static class JobTable
{
    private const int SlowestShown = 3;

    /// <summary>A table of jobs.</summary>
    public static void Write(ClientOutput output, IReadOnlyList<JobView> jobs)
    {
        FittedTable table = new("Job", "Application", "State", "Maps", "Reduces", "Input", "Time", "Output")
        {
            Numbers = ["Maps", "Reduces", "Input", "Time"],
            Optional = ["Output", "Input", "Reduces", "Maps", "Time", "Application"],
        };
        foreach (JobView job in jobs)
        {
            // A mapper's long command line would displace all other columns.
            string application = JobReports.Escape(ApplicationOf(job.Spec));
            int longest = output.Ansi.Profile.Width / 4;
            if (output.IsTerminal && application.Length > longest) application = $"{application[..(longest - 1)]}…";
            table.AddRow(
                Markup.Escape(job.Spec.Id), Markup.Escape(application), job.Phase.ToString(),
                Text($"{job.MapsDone}/{job.Maps}"), Text($"{job.ReducesDone}/{job.Reduces}"), JobReports.Size(job.InputBytes), Text($"{job.Milliseconds / 1e3:F1} s"),
                Markup.Escape(JobReports.Escape(OutputOf(job))));
        }

        table.Write(output);
    }

    /// <summary>The details of one job.</summary>
    public static void WriteDetails(ClientOutput output, JobView job)
    {
        Line("job", job.Spec.Id);
        IEnumerable<string> arguments = job.Spec.Arguments.Select(static argument => $"{argument.Key}={argument.Value}");
        Line("application", string.Join(' ', [JobNames.Of(job.Spec), .. arguments]));
        foreach (string input in job.Spec.Inputs) Line("input", input);
        Line("output", OutputOf(job));
        Line("state", $"{job.Phase}{(job.Steps > 1 ? Text($", step {job.Step + 1} of {job.Steps}") : "")}{(job.Name.Length > 0 ? $": {job.Name}" : "")}");
        if (job.Error is { } error) Line("error", error);
        Line("map", Text($"{job.MapsDone} of {job.Maps} tasks, {JobReports.Size(job.MappedBytes)} of {JobReports.Size(job.InputBytes)} in {job.InputFiles} file{(job.InputFiles == 1 ? "" : "s")}, {job.Records} records, {job.BadRecords} bad ones skipped, {job.Pairs} pairs"));
        Line("reduce", Text($"{job.ReducesDone} of {job.Reduces} tasks, {job.ReducedPairs} pairs, {JobReports.Size(job.OutputBytes)} written"));
        Line("attempts", Text($"{job.Attempts}, of which {job.Running} run; {job.Retries} failed or were lost, {job.Backups} were backups; intermediate {JobReports.Size(job.SpilledBytes)}"));
        Line("time", Text($"{job.Milliseconds / 1e3:F1} s, {job.Generation} coordinator{(job.Generation == 1 ? "" : "s")}"));
        if (job.Status.Length > 0) Line("status", job.Status);
        foreach (KeyValuePair<string, long> counter in job.Counters) Line("counter", Text($"{counter.Key}: {counter.Value}"));
        foreach (TaskView task in job.Slowest.Take(SlowestShown)) Line("slow task", Text($"{task.Task} on {task.Node}: {task.Milliseconds / 1e3:F1} s{(task.IsRunning ? $", running, {Math.Floor(task.Fraction * 100)} % done" : "")}"));
        foreach (string failure in job.Failures) Line("failure", failure);

        void Line(string name, string text) => output.Out.WriteLine($"{name + ":",-13} {JobReports.Escape(text)}");
    }

    /// <summary>One job as a line of JSON.</summary>
    public static void WriteJson(ClientOutput output, JobView job) => output.WriteRaw([.. JobCodec.Encode(job), (byte)'\n']);

    // If the console ended before it merged the output, that is still in the job's folder.
    private static string OutputOf(JobView job) => job.Phase == JobPhase.Done && Directory.Exists(job.Spec.Output) ? job.Spec.Output : MergedOutput.TargetOf(job.Spec.Output);

    private static string ApplicationOf(JobSpec spec)
    {
        if (spec.Application != ProgramApplication.Name) return Path.GetFileName(spec.Application);
        Dictionary<string, string> arguments = spec.Arguments.ToDictionary(StringComparer.Ordinal);
        return arguments.GetValueOrDefault(ProgramApplication.MapperArgument) ?? arguments.GetValueOrDefault(ProgramApplication.ReducerArgument) ?? spec.Application;
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
