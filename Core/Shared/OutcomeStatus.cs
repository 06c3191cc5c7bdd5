namespace Quorleans.Raft.Node;

/// <summary>The outcome of a submission to a Raft group: a proposal, a query, or a client's batch of either.</summary>
/// <remarks>The Raft library, the messages between silos and clients, and the client's core use this type. The numbers are on the wire and never change.</remarks>
public enum OutcomeStatus
{
    /// <summary>Committed and applied; or, for a query, answered. The operations of a batch have their own results.</summary>
    Ok = 0,

    /// <summary>This replica is not the leader. Nothing was logged.</summary>
    NotLeader = 1,

    /// <summary>Too many requests are waiting. Nothing was logged. Try again after a pause.</summary>
    Busy = 2,

    /// <summary>Malformed or over a limit. Nothing was logged.</summary>
    Invalid = 3,

    /// <summary>Logged, but the leadership was lost before the outcome was known here.</summary>
    Unknown = 4,

    /// <summary>The replica cannot serve: stopped, corrupt, not a member, of another cluster or incarnation. Nothing was logged.</summary>
    Unavailable = 5,

    /// <summary>The disk has no space for the log, or the memory budget is used up; the error says which. Nothing was logged.</summary>
    DiskFull = 6,
}
