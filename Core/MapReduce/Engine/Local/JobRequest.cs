using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Engine;

/// <summary>A run of an application on files in this process.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobRequest : JobSettings
{
    /// <summary>Creates a request.</summary>
    public JobRequest() { }

    [SetsRequiredMembers]
    private JobRequest(JobSpec spec, IReadOnlyList<JobDefinition> jobs, InputSelection selected) : base(spec) => (Jobs, Inputs, SkippedInputs) = (jobs, selected.Files, selected.Skipped);

    /// <summary>The jobs, one after the other.</summary>
    public required IReadOnlyList<JobDefinition> Jobs { get; init; }

    /// <summary>The application's arguments.</summary>
    public JobArguments Arguments { get; init; } = new();

    /// <summary>The input files, as full paths; <see cref="InputFiles.StandardInput"/> and named pipes are saved to files first.</summary>
    public required IReadOnlyList<string> Inputs { get; init; }

    /// <summary>The files and folders that were skipped in the search for inputs, for the report.</summary>
    public IReadOnlyList<SkippedInput> SkippedInputs { get; init; } = [];

    /// <summary>Opens standard input.</summary>
    public Func<Stream> StandardInput { get; init; } = Console.OpenStandardInput;

    /// <summary>The number of concurrent tasks.</summary>
    public int Slots { get; init; } = Environment.ProcessorCount;

    /// <summary>The time without progress of a task after which the job fails; null for no limit.</summary>
    public TimeSpan? TaskTimeout { get; init; }

    /// <summary>A run of a described job in this process.</summary>
    /// <param name="spec">The job. A timeout of 0 means that tasks may take as long as they want.</param>
    /// <param name="jobs">The definitions that its application made.</param>
    /// <param name="arguments">The arguments that the application got.</param>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <exception cref="MapReduceException">An input does not exist.</exception>
    public static JobRequest Of(JobSpec spec, IReadOnlyList<JobDefinition> jobs, JobArguments arguments, int slots)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return new JobRequest(spec, jobs, InputFiles.Select(spec.Inputs, spec.Recursive))
        {
            Arguments = arguments, Slots = slots, TaskTimeout = spec.TaskTimeoutSeconds > 0 ? TimeSpan.FromSeconds(spec.TaskTimeoutSeconds) : null,
        };
    }
}
