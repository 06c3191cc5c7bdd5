using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

// Follows the room in the heap, keeps the logs of all replicas within theirs, and warns when the data approaches its limit.
internal sealed partial class NodeLoop
{
    private const int WarnEveryMs = 600_000;
    private const int ReportToHeapEveryMs = 100;
    private long _nextHeapReport;
    private long _nextMemoryWarning;
    private bool _hasWarnedOfFullMemory;

    internal NodeMemory Memory { get; }

    private void WatchMemory()
    {
        if (!Memory.HasBudget) return;
        FollowHeap();
        if (Memory.WantsShorterLogs) ShortenLogs();
        if (Memory.DataBytes < Memory.DataLimitBytes / 5 * 4) return;
        if (Ticks < _nextMemoryWarning && (_hasWarnedOfFullMemory || !Memory.IsFull)) return;
        (_nextMemoryWarning, _hasWarnedOfFullMemory) = (Ticks + (WarnEveryMs / Options.Raft.TickMilliseconds), Memory.IsFull);
        string use = Memory.Describe();
        if (Memory.IsFull) LogMemoryFull(_logger, use);
        else LogMemoryLow(_logger, use);
    }

    private void FollowHeap()
    {
        if (Options.Heap is not { } heap || Ticks < _nextHeapReport) return;
        _nextHeapReport = Clock.TickAfter(ReportToHeapEveryMs);
        HeapAllowance before = Memory.Allowance;
        HeapAllowance next = heap.Report(Memory, Memory.UsedBytes - Memory.DataBytes, Memory.BudgetBytes - Memory.DataBytes);
        if (next == before) return;

        Memory.Allowance = next;
        Options.AllowanceChanged?.Invoke(next);
        if (before.Shortage is null && next.Shortage is { } shortage) LogHeapTight(_logger, Options.Node, shortage);
        if (before.Shortage is not null && next.Shortage is null) LogHeapRelieved(_logger, Options.Node);
    }

    private void ShortenLogs()
    {
        Replica? longest = null;
        foreach (Replica replica in _replicas)
        {
            replica.MemoryMeter.TrimLog(Memory.LogShare / 4);
            if (replica.MemoryMeter.AppliedLogBytes > (longest?.MemoryMeter.AppliedLogBytes ?? Memory.LogShare / 2)) longest = replica;
        }

        if (Memory.WantsShorterLogs && longest is not null && longest.Snapshots.Request()) MarkDirty(longest);
    }

    [LoggerMessage(6, LogLevel.Warning, "Memory is nearly full: {Use}. Delete keys, or give the node more memory.")]
    private static partial void LogMemoryLow(ILogger logger, string use);

    [LoggerMessage(7, LogLevel.Error, "Memory is full: {Use}. Writes that add data fail. Delete keys, or give the node more memory.")]
    private static partial void LogMemoryFull(ILogger logger, string use);

    [LoggerMessage(520, LogLevel.Warning, "Node {Node} is short of memory, which slows the store down: {Cause}. " + HeapShortage.Remedy)]
    private static partial void LogHeapTight(ILogger logger, string node, HeapShortage cause);

    [LoggerMessage(521, LogLevel.Information, "Node {Node} has enough memory again.")]
    private static partial void LogHeapRelieved(ILogger logger, string node);
}
