namespace Quorleans.Raft.Node;

internal static class LogEntries
{
    /// <summary>The bytes that entries take in the log.</summary>
    internal static int SizeOf(LogEntry[] entries)
    {
        int size = 0;
        foreach (LogEntry entry in entries) size += entry.Size;
        return size;
    }
}
