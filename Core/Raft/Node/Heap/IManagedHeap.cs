namespace Quorleans.Raft.Node;

/// <summary>The garbage collector, as <see cref="HeapGovernor"/> needs it.</summary>
internal interface IManagedHeap
{
    /// <summary>The size in bytes at which allocations fail.</summary>
    long LimitBytes { get; }

    HeapReading Read();

    /// <summary>The bytes that the process's native memory leaves for the heap in its container or machine; null if unknown.</summary>
    long? MeasureRoom();

    /// <summary>Collects the youngest generation.</summary>
    void CollectYoung();

    /// <summary>Begins a full collection, if it can run in the background.</summary>
    void BeginFullCollection();

    /// <summary>Stops all threads, compacts the heap, and returns its free regions to the system.</summary>
    void ReleaseFreeMemory();
}

/// <summary>The state of the heap. Only a full collection tells old objects from old garbage.</summary>
/// <param name="FullCollectionsBegun">The number of full collections, including one in progress.</param>
/// <param name="LastFullCollection">Identifies the last full collection that has ended; 0 before the first.</param>
/// <param name="LiveBytes">The objects that survived that collection.</param>
/// <param name="RetainedBytes">The objects and the old garbage after the last collection of any generation.</param>
/// <param name="OccupiedBytes">All objects and all garbage at this moment.</param>
internal readonly record struct HeapReading(
    int FullCollectionsBegun, long LastFullCollection, long LiveBytes, long RetainedBytes, long OccupiedBytes)
{
    /// <summary>The memory that counted against a hard limit after the last collection, with free regions; 0 without a limit.</summary>
    public long CommittedBytes { get; init; }

    /// <summary>The large objects after the last collection of any generation, with their garbage.</summary>
    public long LargeBytes { get; init; }

    /// <summary>The large objects after the last full collection.</summary>
    public long LiveLargeBytes { get; init; }
}
