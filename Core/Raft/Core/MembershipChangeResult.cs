using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>Whether a change of the configuration has begun.</summary>
public enum MembershipChangeStatus
{
    /// <summary>Its entry is in the leader's log and in force. The change is complete when the entry is committed and the configuration is no longer joint.</summary>
    Accepted,

    /// <summary>This member is not the leader, or is transferring its leadership.</summary>
    NotLeader,

    /// <summary>The leader has not committed an entry of its own term yet, so it may not know the committed configuration (Ongaro's correction of 2015). Try again soon.</summary>
    NotReady,

    /// <summary>An earlier change is not complete. Try again soon.</summary>
    InProgress,

    /// <summary>The change was computed from another configuration. Read the current one and compute it again.</summary>
    Stale,

    /// <summary>The change is invalid: an unknown member, a promoted voter, a repeated disk, no voters, or too many members. The error message says which.</summary>
    Invalid,

    /// <summary>The configuration already is as requested.</summary>
    Unchanged,

    /// <summary>A learner to be promoted lacks too much of the log, or is not active.</summary>
    NotCaughtUp,

    /// <summary>Too few voters of the old or the new configuration are active, so the group would lack a live quorum.</summary>
    NoQuorum,
}

/// <summary>The answer to a requested change of the configuration.</summary>
/// <param name="Status">Whether the change has begun.</param>
/// <param name="Index">The index of its entry. Another entry may replace it, so only index and term together identify it.</param>
/// <param name="Term">The entry's term.</param>
/// <param name="Error">The reason for a refusal and the remedy; for a forced change, its cost.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct MembershipChangeResult(MembershipChangeStatus Status, LogIndex Index, Term Term, string? Error);
