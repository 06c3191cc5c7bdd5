using System.Globalization;
using System.Runtime;

namespace Quorleans.Raft.Node;

/// <summary>The heap of this process.</summary>
internal sealed class ProcessHeap : IManagedHeap
{
    private const int LargeGeneration = 3;

    private readonly bool _hasHardLimit = GC.GetConfigurationVariables().GetValueOrDefault("GCHeapHardLimit") is long and > 0;

    /// <inheritdoc/>
    public long LimitBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    // In the other modes, a full collection would stop all threads and cause elections, or the application has asked for none.
    private static bool CollectsInBackground => GCSettings.LatencyMode is GCLatencyMode.Interactive or GCLatencyMode.SustainedLowLatency;

    /// <inheritdoc/>
    public HeapReading Read()
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        GCMemoryInfo background = GC.GetGCMemoryInfo(GCKind.Background);
        GCMemoryInfo full = background.Index > blocking.Index ? background : blocking;
        GCMemoryInfo last = GC.GetGCMemoryInfo(GCKind.Any);

        // Both figures of a background collection are upper bounds: its size includes everything that was allocated while it ran, and
        // its promoted bytes can exceed the whole heap.
        long live = Math.Min(full.PromotedBytes, full.HeapSizeBytes - full.FragmentedBytes);
        long retained = last.Index == full.Index ? live : last.HeapSizeBytes - last.FragmentedBytes;
        long occupied = GC.GetTotalMemory(forceFullCollection: false);
        return new HeapReading(GC.CollectionCount(GC.MaxGeneration), full.Index, live, retained, occupied)
        {
            CommittedBytes = _hasHardLimit ? last.TotalCommittedBytes : 0,
            LargeBytes = LargeBytesAfter(last),
            LiveLargeBytes = LargeBytesAfter(full),
        };
    }

    /// <inheritdoc/>
    public long? MeasureRoom()
    {
        if (ReadResidentBytes() is not { } residentBytes) return null;
        GCMemoryInfo last = GC.GetGCMemoryInfo(GCKind.Any);
        long heapBytes = Math.Max(last.TotalCommittedBytes, GC.GetTotalMemory(forceFullCollection: false));
        long nativeBytes = Math.Max(0, residentBytes - heapBytes);

        // Above this threshold, 90 % of the container, the collector stops all threads to compact the heap.
        return last.HighMemoryLoadThresholdBytes - nativeBytes;
    }

    /// <inheritdoc/>
    public void CollectYoung()
    {
        if (CollectsInBackground) GC.Collect(0, GCCollectionMode.Forced, blocking: false);
    }

    /// <inheritdoc/>
    public void BeginFullCollection()
    {
        if (CollectsInBackground) GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }

    /// <inheritdoc/>
    public void ReleaseFreeMemory()
    {
        // With the other modes, the application has asked for no such pause.
        if (GCSettings.LatencyMode is GCLatencyMode.Interactive or GCLatencyMode.Batch)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    private static long LargeBytesAfter(GCMemoryInfo collection)
    {
        GCGenerationInfo large = collection.GenerationInfo[LargeGeneration];
        return large.SizeAfterBytes - large.FragmentationAfterBytes;
    }

    // The working set would also count mapped files, which the kernel can drop. The runtime keeps compiled code in shared memory.
    private static long? ReadResidentBytes()
    {
        if (!OperatingSystem.IsLinux()) return null;
        try
        {
            return File.ReadLines("/proc/self/status")
                .Select(static line => line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
                .Where(static words => words is ["RssAnon:" or "RssShmem:", _, "kB"])
                .Sum(static words => 1024 * long.Parse(words[1], CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
