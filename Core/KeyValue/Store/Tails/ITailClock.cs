namespace Quorleans.KeyValue.Store;

/// <summary>
/// Keeps the expiry of keys between the first and the last stamp of a process. The archive could not tell on which side of a downtime any
/// other expiry has happened, and would have a gap. It only affects the entries that a leader proposes.
/// </summary>
internal interface ITailClock
{
    /// <summary>The time for a stamp.</summary>
    long CalendarMs { get; }

    /// <summary>Whether the node is about to take its last restore point.</summary>
    bool IsStopping { get; }
}
