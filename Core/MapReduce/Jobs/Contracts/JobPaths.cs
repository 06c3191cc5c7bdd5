using System.ComponentModel;
using System.Globalization;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// The files of a running job: in a hidden folder beside its output, on the file system that all silos share. Every name contains the
/// attempt or the generation that writes it, so no writer can change files that another one publishes.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class JobPaths
{
    /// <summary>The job's folder.</summary>
    public static string Staging(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return Path.Combine(Path.GetDirectoryName(spec.Output)!, $".{Path.GetFileName(spec.Output)}.mr-{spec.Id}");
    }

    /// <summary>The output of a plan task's attempt.</summary>
    public static string Plan(JobSpec spec, int step, AttemptId attempt) => Path.Combine(Staging(spec), string.Create(CultureInfo.InvariantCulture, $"plan-{step}-{attempt}"));

    /// <summary>The part of the store that a plan task's attempt scans.</summary>
    public static string Store(JobSpec spec, AttemptId attempt, int number) => Path.Combine(Staging(spec), string.Create(CultureInfo.InvariantCulture, $"store-{attempt}-{number}"));

    /// <summary>The output of a reduce task's attempt.</summary>
    public static string Reduce(JobSpec spec, int step, int task, AttemptId attempt) => Path.Combine(Staging(spec), string.Create(CultureInfo.InvariantCulture, $"reduce-{step}-{task}-{attempt}"));

    /// <summary>The folder in which a generation's coordinator builds the output. Its rename to the output publishes the job.</summary>
    public static string Content(JobSpec spec, int generation) => Path.Combine(Staging(spec), string.Create(CultureInfo.InvariantCulture, $"output-g{generation}"));

    /// <summary>The name of a reduce task's output in a job with up to ten of them, or with <see cref="JobSettings.PlainNames"/>.</summary>
    [Obsolete("Use OutputNames.Of, which also knows leading zeros and compression."), EditorBrowsable(EditorBrowsableState.Never)]
    public static string OutputName(int reduce) => string.Create(CultureInfo.InvariantCulture, $"mr-out-{reduce}");
}
