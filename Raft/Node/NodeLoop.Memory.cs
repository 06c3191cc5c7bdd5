using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

// Keeps the logs of all replicas within the memory budget, and warns when the data approaches its limit.
internal sealed partial class NodeLoop
{
    private const int WarnEveryMs = 600_000;
    private long _nextMemoryWarning;
    private bool _hasWarnedOfFullMemory;

    internal NodeMemory Memory { get; }

    private void WatchMemory()
    {
        if (!Memory.HasBudget) return;
        if (Memory.WantsShorterLogs) ShortenLogs();
        if (Memory.DataBytes < Memory.DataLimitBytes / 5 * 4) return;
        if (Ticks < _nextMemoryWarning && (_hasWarnedOfFullMemory || !Memory.IsFull)) return;
        (_nextMemoryWarning, _hasWarnedOfFullMemory) = (Ticks + (WarnEveryMs / Options.Raft.TickMilliseconds), Memory.IsFull);
        string use = Memory.Describe();
        if (Memory.IsFull) LogMemoryFull(_logger, use);
        else LogMemoryLow(_logger, use);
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
}
