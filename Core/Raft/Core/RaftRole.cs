namespace Quorleans.Raft;

/// <summary>The role of a member (paper, figure 4; PreCandidate from dissertation §9.6).</summary>
public enum RaftRole
{
    /// <summary>Follows a leader, or waits for one. Members without a vote are always followers.</summary>
    Follower,

    /// <summary>Asks whether it could win an election, without changing any member's term.</summary>
    PreCandidate,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Accepts proposals and replicates them.</summary>
    Leader,
}
