using System.Globalization;
using Quorleans.MapReduce;

namespace Quorleans.Client.Commands;

/// <summary>Writes the report of a job.</summary>
internal static class JobReports
{
    private const int PlacesShown = 3;

    /// <summary>Writes the reports as text, or as JSON with one object for each step.</summary>
    public static void Write(ClientOutput output, string folder, IReadOnlyList<JobReport> reports, bool json)
    {
        foreach (JobReport report in reports)
        {
            if (json) WriteJson(output, folder, report);
            else WriteText(output.Out, report);
        }

        if (!json) output.Out.WriteLine($"output: {folder}");
    }

    /// <summary>Writes the reports to standard error, because the job's output goes to standard output.</summary>
    public static void WriteAside(ClientOutput output, IReadOnlyList<JobReport> reports)
    {
        foreach (JobReport report in reports) WriteText(output.Error, report);
    }

    /// <summary>Says so if a job did not get the number of map tasks that the user has asked for.</summary>
    public static void NoteMaps(ClientOutput output, int? wanted, IReadOnlyList<JobReport> reports)
    {
        if (wanted is null || reports is not [JobReport first, ..] || first.Maps == wanted) return;
        output.Error.WriteLine($"note: the job had {Count(first.Maps, "map task")} instead of {wanted}. A task needs at least one record, "
            + "and reads the whole of a file that is compressed, not UTF-8, or in the format json. Nodes before 0.9 ignore --maps.");
    }

    /// <summary>Escapes user text for a line of the console.</summary>
    public static string Escape(string text) => TextEscaper.Escape(System.Text.Encoding.UTF8.GetBytes(text));

    private static void WriteText(TextWriter to, JobReport report)
    {
        // A job with 0 reducers does not count its keys.
        string keys = report is { Groups: 0, ReducedPairs: > 0 } ? "" : $", {Count(report.Groups, "key")}";
        string input = $"{Count(report.InputFiles, "file")}, {Size(report.InputBytes)}, {Count(report.Records, "record")}";
        to.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{Escape(report.Job)}: {input} -> {Count(report.Pairs, "pair")}{keys} -> {Count(report.OutputRecords, "record")}, "
            + $"{Size(report.OutputBytes)} in {report.Seconds:F2} s{Rate(report)}"));
        foreach (SkippedInput skipped in report.SkippedInputs)
            to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  not read: {skipped.Count}, {skipped.Reason}, such as {Escape(skipped.Example)}"));
        foreach ((string counter, long value) in report.Counters) to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {Escape(counter)}: {value}"));
        if (report.BadRecords == 0) return;
        to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  skipped as bad: {report.BadRecords}, among them"));
        foreach (string place in report.BadRecordPlaces.Take(PlacesShown)) to.WriteLine($"    {Escape(place)}");
    }

    /// <summary>A number of bytes.</summary>
    public static string Size(long bytes) => bytes switch
    {
        >= 1_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:F1} MB"),
        >= 1_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e3:F1} kB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes} bytes"),
    };

    private static string Count(long number, string noun) => string.Create(CultureInfo.InvariantCulture, $"{number} {noun}{(number == 1 ? "" : "s")}");

    // For a few bytes the rate shows the job's start-up time instead of its speed.
    private static string Rate(JobReport report)
    {
        const long few = 1_000_000;
        return report.InputBytes < few ? "" : string.Create(CultureInfo.InvariantCulture, $" ({report.InputBytes / 1e6 / report.Seconds:F0} MB/s)");
    }

    private static void WriteJson(ClientOutput output, string folder, JobReport report) => output.WriteJson(line =>
    {
        line.WriteString("job", report.Job);
        line.WriteString("output", folder);
        line.WriteNumber("inputFiles", report.InputFiles);
        line.WriteNumber("inputBytes", report.InputBytes);
        line.WriteNumber("skippedInputs", report.SkippedInputs.Sum(static skipped => skipped.Count));
        line.WriteNumber("records", report.Records);
        line.WriteNumber("badRecords", report.BadRecords);
        line.WriteNumber("pairs", report.Pairs);
        line.WriteNumber("groups", report.Groups);
        line.WriteNumber("outputRecords", report.OutputRecords);
        line.WriteNumber("outputBytes", report.OutputBytes);
        line.WriteNumber("seconds", Math.Round(report.Seconds, 3));
        line.WriteStartObject("counters");
        foreach ((string counter, long value) in report.Counters) line.WriteNumber(counter, value);
        line.WriteEndObject();
    });
}
