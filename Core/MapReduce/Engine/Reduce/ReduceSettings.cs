using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The common settings of all attempts of a job's reduce tasks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReduceSettings
{
    /// <summary>The job's definition.</summary>
    public required JobDefinition Definition { get; init; }

    /// <summary>The application's arguments.</summary>
    public required JobArguments Arguments { get; init; }

    /// <summary>The maximum memory of a task for merging. It limits the number of runs that are merged at a time.</summary>
    public required long MemoryBytes { get; init; }

    /// <summary>How the output file is compressed.</summary>
    public OutputCompression Compression { get; init; }

    /// <summary>Whether the output must be durable before the task ends.</summary>
    public bool Durable { get; init; } = true;

    /// <summary>Called for each value; may be null.</summary>
    public IRecordWatch? Watch { get; init; }
}
