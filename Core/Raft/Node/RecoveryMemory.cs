using System.Globalization;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Checks at a node's start that its data fits into the heap, and says how much memory it needs otherwise. The budget does not matter here:
/// a node above its budget must open, so that clients can read and delete.
/// </summary>
internal sealed class RecoveryMemory(RaftNodeOptions options, IDisk disk)
{
    // Bytes in memory for each byte on disk, with values of about 1 KiB.
    private const double UsualExpansion = 1.2;
    private readonly NodeMemory _memory = new(options);
    private readonly long _mostLiveBytes = MostLiveBytes(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
    private long? _logBytes, _snapshotBytes;
    private long _loadedBytes;

    /// <summary>Refuses files that cannot fit, before the snapshots are loaded. A process without a heap limit would be killed.</summary>
    internal void RequireRoomForFiles(IEnumerable<RecoveredGroup> groups)
    {
        if (!_memory.HasBudget) return;
        (_logBytes, _snapshotBytes) = (0, 0);
        foreach (RecoveredGroup group in groups)
        {
            _logBytes += group.Log.LiveBytes;
            if (group.SnapshotFile is { } file && disk.Exists(file)) _snapshotBytes += LengthOf(file);
        }

        if (_logBytes + _snapshotBytes > _memory.UsableHeapBytes) throw Refuse(Extrapolate(UsualExpansion), cause: null);
    }

    /// <summary>
    /// Ends the start shortly before the process's heap is exhausted. Without any memory, other threads fail too, and the runtime may
    /// crash before the node has said what it needs. The margin is half of what a running node leaves to the runtime.
    /// </summary>
    /// <exception cref="InsufficientMemoryException">The heap is nearly full of live objects.</exception>
    internal void RequireFreeHeap()
    {
        if (!_memory.HasBudget || GC.GetTotalMemory(forceFullCollection: false) <= _mostLiveBytes) return;
        GC.Collect();
        if (GC.GetTotalMemory(forceFullCollection: false) > _mostLiveBytes)
            throw new InsufficientMemoryException("The heap is nearly full.");
    }

    /// <summary>Records how far a snapshot was read, whether the load succeeded or not.</summary>
    internal void OnRead(long bytes) => _loadedBytes += bytes;

    /// <summary>Refuses a log that cannot be applied to the loaded snapshots. The replica would fail after the start.</summary>
    internal void RequireRoomForReplay(long usedBytes, List<(IStateMachine Machine, IReadOnlyList<LogEntry> Entries)> replicas)
    {
        if (usedBytes + (MemoryQuota.MostGrowth * _logBytes) <= _memory.UsableHeapBytes) return;
        foreach ((IStateMachine machine, IReadOnlyList<LogEntry> entries) in replicas) usedBytes += machine.GrowthOfLog(entries);
        if (usedBytes > _memory.UsableHeapBytes) throw Refuse(usedBytes, cause: null);
    }

    /// <summary>Explains a start that ran out of memory.</summary>
    internal NodeDirectoryException Explain(OutOfMemoryException cause)
    {
        _snapshotBytes ??= disk.List().Where(SnapshotStore.IsSnapshot).Sum(LengthOf);
        // Many segments are free. A log's live entries seldom exceed the length at which a snapshot is due.
        _logBytes ??= Math.Min(
            disk.List().Where(static name => LogSegmentNames.TryParse(name, out _)).Sum(LengthOf),
            Math.Max(options.SnapshotThresholdBytes, _snapshotBytes.Value));
        // The part of the snapshots that filled the heap shows how much memory a byte takes.
        double expansion = _loadedBytes == 0 ? 0 : (_memory.HeapBytes - _logBytes.Value) / (double)_loadedBytes;
        return Refuse(Extrapolate(Math.Clamp(expansion, UsualExpansion, MemoryQuota.MostGrowth)), cause);
    }

    private static long MostLiveBytes(long heapBytes) => heapBytes - (NodeMemory.RuntimeBytes(heapBytes) / 2);

    // The log stays in memory while its commands add their data.
    private long Extrapolate(double expansion) =>
        _logBytes.GetValueOrDefault() + (long)(expansion * (_snapshotBytes + _logBytes).GetValueOrDefault());

    private long LengthOf(string name)
    {
        using IDiskFile file = disk.Open(name);
        return file.Length;
    }

    // A factor is right for the limit of a heap and for that of a container, and for nodes that share a process.
    private NodeDirectoryException Refuse(long bytes, Exception? cause)
    {
        long needed = bytes + Math.Max(bytes / 4, Math.Min(80 << 20, bytes / 2)); // more than the runtime's part
        double factor = Math.Max(1.2, Math.Ceiling(10.0 * needed / _memory.HeapBytes) / 10);
        string shortage = needed > _memory.HeapBytes ? "" : ", of which the rest of the process uses too much";
        return new NodeDirectoryException(
            NodeDirectoryError.NotEnoughMemory,
            disk.Path,
            $"Node {options.Node} needs about {NodeMemory.Mebibytes(needed)} of memory to open its data in '{disk.Path}', "
            + $"but its heap has {NodeMemory.Mebibytes(_memory.HeapBytes)}{shortage}. "
            + string.Create(CultureInfo.InvariantCulture, $"Start the process with {factor:0.0} times its memory limit or more ")
            + "(the container's limit, or DOTNET_GCHeapHardLimit). The data is intact.",
            cause);
    }
}
