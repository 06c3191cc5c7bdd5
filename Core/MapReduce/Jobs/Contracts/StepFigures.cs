namespace Quorleans.MapReduce;

/// <summary>The figures of a job's step, while it runs and after its end, in one process and on a cluster.</summary>
public abstract record StepFigures
{
    /// <summary>The number of files read.</summary>
    public int InputFiles { get; init; }

    /// <summary>The size of the files in bytes.</summary>
    public long InputBytes { get; init; }

    /// <summary>The number of bytes mapped.</summary>
    public long MappedBytes { get; init; }

    /// <summary>The number of records mapped.</summary>
    public long Records { get; init; }

    /// <summary>The number of records skipped as bad.</summary>
    public long BadRecords { get; init; }

    /// <summary>The number of pairs that completed mappers emitted.</summary>
    public long Pairs { get; init; }

    /// <summary>The number of pairs reduced.</summary>
    public long ReducedPairs { get; init; }

    /// <summary>The number of bytes of intermediate files written.</summary>
    public long SpilledBytes { get; init; }

    /// <summary>The number of bytes of output written.</summary>
    public long OutputBytes { get; init; }

    /// <summary>The number of map tasks.</summary>
    public int Maps { get; init; }

    /// <summary>The number of completed map tasks.</summary>
    public int MapsDone { get; init; }

    /// <summary>The number of reduce tasks.</summary>
    public int Reduces { get; init; }

    /// <summary>The number of completed reduce tasks.</summary>
    public int ReducesDone { get; init; }

    /// <summary>The progress of all reduce tasks together, from 0 to 1.</summary>
    public double Reduced { get; init; }
}
