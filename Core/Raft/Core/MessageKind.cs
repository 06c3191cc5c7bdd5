namespace Quorleans.Raft;

/// <summary>The kinds of Raft messages. The numbers are part of the wire format. A reply has the number of its request plus one.</summary>
public enum MessageKind : byte
{
    /// <summary>Asks for a vote (paper §5.2), or whether the receiver would grant one.</summary>
    RequestVote = 1,

    /// <summary>Answers <see cref="RequestVote"/>.</summary>
    RequestVoteReply = 2,

    /// <summary>Replicates entries; without entries it is a heartbeat (paper §5.3).</summary>
    AppendEntries = 3,

    /// <summary>Answers <see cref="AppendEntries"/> when the entries are durable.</summary>
    AppendEntriesReply = 4,

    /// <summary>Contains a chunk of a snapshot (paper §7).</summary>
    InstallSnapshot = 5,

    /// <summary>Answers <see cref="InstallSnapshot"/>.</summary>
    InstallSnapshotReply = 6,

    /// <summary>Tells a follower to campaign at once (dissertation §3.10).</summary>
    TimeoutNow = 7,

    /// <summary>Answers <see cref="TimeoutNow"/>.</summary>
    TimeoutNowReply = 8,

    /// <summary>A follower asks the leader for a read index (dissertation §6.4).</summary>
    ReadIndex = 9,

    /// <summary>Answers <see cref="ReadIndex"/>.</summary>
    ReadIndexReply = 10,

    /// <summary>Tells a node that it hosts a new learner of a group, and must create an empty replica. The node handles it, not a core.</summary>
    Join = 11,

    /// <summary>Answers <see cref="Join"/>.</summary>
    JoinReply = 12,

    /// <summary>A damaged replica asks any member for a range of keys, or for a chunk of a snapshot. The node handles it.</summary>
    Repair = 13,

    /// <summary>Answers <see cref="Repair"/>.</summary>
    RepairReply = 14,

    /// <summary>
    /// Tells a member what its disk is known to have stored, and how slow the sender's disk is. The node handles it. Programs before 0.6
    /// refuse it.
    /// </summary>
    Checkup = 15,

    /// <summary>Answers <see cref="Checkup"/> with the same facts in the other direction.</summary>
    CheckupReply = 16,
}
