using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Engine;

/// <summary>The common settings of all attempts of a job's map tasks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapSettings
{
    /// <summary>The job's definition.</summary>
    public required JobDefinition Definition { get; init; }

    /// <summary>Whether the inputs are the user's files; otherwise they are the outputs of the job before, and are taken as they are.</summary>
    public bool IsFirst { get; init; } = true;

    /// <summary>The application's arguments.</summary>
    public required JobArguments Arguments { get; init; }

    /// <summary>The number of reduce tasks. With 0 the pairs are not sorted, and form one partition.</summary>
    public required int Partitions { get; init; }

    /// <summary>Assigns keys to partitions.</summary>
    public required IPartitioner Partitioner { get; init; }

    /// <summary>The maximum memory of a task's pairs. They are then written as a sorted run.</summary>
    public required long MemoryBytes { get; init; }

    /// <summary>The longest record.</summary>
    public required int MaxRecordBytes { get; init; }

    /// <summary>Counts the job's bad records.</summary>
    public required BadRecords BadRecords { get; init; }

    /// <summary>Records that the mapper does not get. They count as bad.</summary>
    public IReadOnlySet<RecordPlace>? Skip { get; init; }

    /// <summary>Called for each record; may be null.</summary>
    public IRecordWatch? Watch { get; init; }

    /// <summary>The memory in which a task may leave its pairs if they fit. The caller then releases the runs. Null: the pairs are written to files.</summary>
    internal RunMemory? RunMemory { get; init; }

    /// <summary>Returns the name of an input file for mappers and messages; by default its path.</summary>
    internal Func<string, string> NameOf { get; init; } = static path => path;
}
