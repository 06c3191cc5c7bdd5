using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>The role of a member in a configuration.</summary>
public enum MemberKind
{
    /// <summary>It has a vote.</summary>
    Voter,

    /// <summary>It receives the log and has no vote.</summary>
    Learner,

    /// <summary>It has a vote until the group leaves the joint configuration.</summary>
    Leaving,
}

/// <summary>The leader's view of a member.</summary>
/// <param name="Member">The member.</param>
/// <param name="Kind">Its role in the configuration.</param>
/// <param name="IsActive">Whether it sent a message during the last election timeout; always true for the leader itself.</param>
/// <param name="Match">Its durable log is known to equal the leader's up to this index.</param>
/// <param name="IsCaughtUp">Whether it can be promoted: it is active, and one message can carry all that it lacks.</param>
/// <param name="SnapshotOffset">The bytes of a snapshot that it has received so far, or -1 if none is being sent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct MemberProgress(Member Member, MemberKind Kind, bool IsActive, LogIndex Match, bool IsCaughtUp, long SnapshotOffset);
