namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Limits the memory in which map tasks leave sorted pairs for reduce tasks of the same process, instead of writing a file. Thread-safe.
/// </summary>
/// <param name="mostBytes">The limit for all jobs together.</param>
/// <param name="leastBytes">Runs that take less are written, because the next task can then use their arena.</param>
internal sealed class RunMemory(long mostBytes, long leastBytes)
{
    private const long LeastShared = 8L << 20;
    private const long MostShared = 768L << 20;
    private const int MostTasks = 6;
    private long _taken;

    /// <summary>The memory of the process: an eighth of the process's memory limit, and 768 MiB, at most.</summary>
    public static RunMemory Shared { get; } = new(Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8, MostShared), LeastShared);

    /// <summary>The number of bytes that runs use.</summary>
    public long TakenBytes => Volatile.Read(ref _taken);

    /// <summary>Whether a job's pairs may stay in memory: its input must fit into the limit and into the memory of a few tasks. Larger jobs take no more memory than that of their running tasks.</summary>
    /// <param name="inputBytes">The size of the job's input.</param>
    /// <param name="taskBytes">The memory of a task.</param>
    public bool IsFor(long inputBytes, long taskBytes) => inputBytes <= Math.Min(mostBytes, taskBytes * MostTasks);

    /// <summary>Takes memory for a run. Returns false if there is not enough, or the run is small.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes < leastBytes) return false;
        if (Interlocked.Add(ref _taken, bytes) <= mostBytes) return true;
        Return(bytes);
        return false;
    }

    /// <summary>Returns memory.</summary>
    public void Return(long bytes) => Interlocked.Add(ref _taken, -bytes);
}
