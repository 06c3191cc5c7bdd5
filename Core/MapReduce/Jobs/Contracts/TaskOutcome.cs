using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The outcome of an attempt: a failure, or the result for its kind of task.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskOutcome
{
    /// <summary>The attempt.</summary>
    public required AttemptKey Key { get; init; }

    /// <summary>The failure; null if it succeeded.</summary>
    public TaskFailure? Failure { get; init; }

    /// <summary>The result of a plan task.</summary>
    public PlanOutcome? Plan { get; init; }

    /// <summary>The result of a map task.</summary>
    public MapOutcome? Map { get; init; }

    /// <summary>The result of a reduce task.</summary>
    public ReduceOutcome? Reduce { get; init; }

    /// <summary>The counters of user code, sorted by name. Only those of the winning attempt count.</summary>
    public IReadOnlyList<KeyValuePair<string, long>> Counters { get; init; } = [];

    /// <summary>Its duration in milliseconds.</summary>
    public long Milliseconds { get; init; }

    /// <summary>The outcome of an attempt that failed.</summary>
    public static TaskOutcome Failed(AttemptKey key, TaskFailureKind kind, string message) => new() { Key = key, Failure = new TaskFailure(kind, message) };
}

/// <summary>The result of a plan task. The splits and the ranges of keys are in its file.</summary>
/// <param name="File">The plan's path.</param>
/// <param name="Steps">The number of the job's steps.</param>
/// <param name="Name">The step's name.</param>
/// <param name="Maps">The number of map tasks.</param>
/// <param name="Reducers">The number of reduce tasks.</param>
/// <param name="InputFiles">The number of files read.</param>
/// <param name="InputBytes">Their size.</param>
/// <param name="Skipped">The skipped files and folders; null if there are none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlanOutcome(string File, int Steps, string Name, int Maps, int Reducers, int InputFiles, long InputBytes, IReadOnlyList<SkippedInput>? Skipped = null);

/// <summary>The result of a map task.</summary>
/// <param name="Index">The path of the index of its runs.</param>
/// <param name="InputBytes">The size of its split.</param>
/// <param name="Records">The number of records mapped.</param>
/// <param name="Pairs">The number of pairs emitted.</param>
/// <param name="SpilledBytes">The size of its runs.</param>
/// <param name="BadRecords">The number of records skipped.</param>
/// <param name="BadRecordPlaces">The positions and errors of the first of them.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapOutcome(string Index, long InputBytes, long Records, long Pairs, long SpilledBytes, long BadRecords, IReadOnlyList<string> BadRecordPlaces);

/// <summary>The result of a reduce task.</summary>
/// <param name="File">The output file, in the job's staging folder.</param>
/// <param name="Groups">The number of different keys.</param>
/// <param name="Records">The number of records written.</param>
/// <param name="Bytes">The file's size.</param>
/// <param name="SpilledBytes">The bytes written by merges in several passes.</param>
/// <param name="Pairs">The number of pairs reduced.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReduceOutcome(string File, long Groups, long Records, long Bytes, long SpilledBytes, long Pairs = 0);
