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
}

/// <summary>The state of the heap. Only a full collection tells old objects from old garbage.</summary>
/// <param name="FullCollectionsBegun">The number of full collections, including one in progress.</param>
/// <param name="LastFullCollection">Identifies the last full collection that has ended; 0 before the first.</param>
/// <param name="LiveBytes">The objects that survived that collection.</param>
/// <param name="RetainedBytes">The objects and the old garbage after the last collection of any generation.</param>
/// <param name="OccupiedBytes">All objects and all garbage at this moment.</param>
internal readonly record struct HeapReading(
    int FullCollectionsBegun, long LastFullCollection, long LiveBytes, long RetainedBytes, long OccupiedBytes);
