using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>The limits of worker processes.</summary>
public sealed record WorkerOptions
{
    /// <summary>The number of concurrent attempts, and the maximum number of processes. Default: the number of processors.</summary>
    public int Slots { get; init; } = Environment.ProcessorCount;

    /// <summary>The memory for user code, in addition to the engine's memory for pairs, records and buffers, in bytes. Default: 256 MiB.</summary>
    public long AllowanceBytes { get; init; } = 256L << 20;

    /// <summary>The memory for the runtime, code and what user code allocates outside of the managed heap; in bytes. Default: 256 MiB.</summary>
    public long UnmanagedBytes { get; init; } = 256L << 20;

    /// <summary>The number of attempts after which a worker is replaced, because user code may leak. Default: 1,000.</summary>
    public int MostAttempts { get; init; } = 1000;

    /// <summary>The time without work after which a worker ends. Default: 10 s.</summary>
    public TimeSpan MostIdleTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The time for an attempt to stop when asked. Then its process is killed. Default: 1 s.</summary>
    public TimeSpan StopGrace { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The number of threads that an attempt may leave running. A worker with more is replaced. Default: 16.</summary>
    public int MostLeakedThreads { get; init; } = 16;

    /// <summary>The managed heap of a worker for a job: what the engine may need for pairs and records while its buffers grow, and the allowance.</summary>
    public long HeapLimitBytes(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return HeapLimitBytes(spec.MemoryBytes, spec.MaxRecordBytes);
    }

    /// <summary>The same for a job that runs without a cluster.</summary>
    /// <param name="memoryBytes">The memory of a task's pairs.</param>
    /// <param name="maxRecordBytes">The longest record.</param>
    public long HeapLimitBytes(long memoryBytes, long maxRecordBytes) => (2 * memoryBytes) + (2 * maxRecordBytes) + AllowanceBytes;
}
