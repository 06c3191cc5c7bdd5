using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>Whether a proposal was added to the log.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ProposeStatus
{
    /// <summary>It is in the leader's log. It may or may not be committed.</summary>
    Accepted,

    /// <summary>This member is not the leader, or is transferring its leadership. Nothing was logged.</summary>
    NotLeader,

    /// <summary>Too much is pending (<see cref="RaftOptions.MaxPendingBytes"/>, <see cref="RaftOptions.MaxPendingEntries"/>). Nothing was logged.</summary>
    Busy,

    /// <summary>The payload exceeds <see cref="RaftOptions.MaxEntryBytes"/>. Nothing was logged.</summary>
    TooLarge,
}

/// <summary>The answer to a proposal.</summary>
/// <param name="Status">Whether it was accepted.</param>
/// <param name="Index">Its index, if accepted. Another entry may replace it, so only index and term together identify it.</param>
/// <param name="Term">Its term, if accepted.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ProposeResult(ProposeStatus Status, LogIndex Index, Term Term);
