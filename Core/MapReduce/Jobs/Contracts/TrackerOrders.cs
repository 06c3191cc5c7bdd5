using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The coordinator's answer to a heartbeat.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TrackerOrders
{
    /// <summary>Attempts to begin.</summary>
    public IReadOnlyList<TaskOrder> Start { get; init; } = [];

    /// <summary>Attempts to stop, because they are no longer needed or unknown.</summary>
    public IReadOnlyList<AttemptKey> Stop { get; init; } = [];

    /// <summary>Ended attempts that need not be reported again, because their outcome is in the store.</summary>
    public IReadOnlyList<AttemptKey> Acknowledged { get; init; } = [];

    /// <summary>Jobs whose files on the tracker are not needed any more.</summary>
    public IReadOnlyList<string> Forget { get; init; } = [];

    /// <summary>The time for which attempts may run without another answer, in milliseconds from the sending of the heartbeat.</summary>
    public required int LeaseMs { get; init; }

    /// <summary>The time until the next heartbeat in milliseconds, unless an attempt ends earlier.</summary>
    public required int HeartbeatMs { get; init; }
}
