namespace Quorleans.Raft.Node;

/// <summary>The state of a replica, for operators and metrics.</summary>
public sealed record ReplicaState
{
    /// <summary>The group.</summary>
    public required GroupId Group { get; init; }

    /// <summary>Its member id.</summary>
    public required MemberId Self { get; init; }

    /// <summary>The reason why it has stopped, or why it must be rebuilt to catch up; otherwise null.</summary>
    public string? Failure { get; init; }

    /// <summary>Whether the log has too little space for large writes.</summary>
    public bool DiskFull { get; init; }

    /// <summary>Whether the log has no space for even the smallest write.</summary>
    public bool DiskExhausted { get; init; }

    /// <summary>
    /// The reason why the last attempt to write a snapshot failed; null if it succeeded. While snapshots fail, the log grows until writes are
    /// refused.
    /// </summary>
    public string? SnapshotFailure { get; init; }

    /// <summary>The time that operations of the node's disk took, if it is or recently was slow; otherwise 0.</summary>
    internal int DiskDelayMs { get; init; }

    /// <summary>The bytes of its state machine's files.</summary>
    internal long FileBytes { get; init; }

    /// <summary>Whether an operation of the node's disk has been in progress for seconds.</summary>
    internal bool DiskHangs { get; init; }

    /// <summary>The damage in the replica's files that is not repaired yet, and the way out; or null.</summary>
    public string? Damage { get; init; }

    /// <summary>The ranges in which no replica can read some keys.</summary>
    internal LostRange[] Lost { get; init; } = [];

    /// <summary>Whether this member is in the group's configuration, as far as this replica knows.</summary>
    public bool IsMember { get; init; }

    /// <summary>Its role.</summary>
    public RaftRole Role { get; init; }

    /// <summary>Whether it leads its group, as far as it knows. After an election, the old leader may still believe that it leads.</summary>
    public bool IsLeader => Role == RaftRole.Leader && Failure is null;

    /// <summary>Its term.</summary>
    public Term Term { get; init; }

    /// <summary>The leader's node as far as this replica knows, or null.</summary>
    public string? Leader { get; init; }

    /// <summary>The ticks for which the previous leader had been silent when this replica gave it up.</summary>
    internal int LeaderSilenceTicks { get; init; }

    /// <summary>The first index in memory.</summary>
    public LogIndex First { get; init; }

    /// <summary>The last index.</summary>
    public LogIndex Last { get; init; }

    /// <summary>The last index that is durable here.</summary>
    public LogIndex Durable { get; init; }

    /// <summary>The commit index.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>The applied index.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>The newest snapshot's index, or 0.</summary>
    public LogIndex Snapshot { get; init; }

    /// <summary>Live bytes of its log: encoded entries and hard state, without padding.</summary>
    public long LogBytes { get; init; }

    /// <summary>The number of entries that are not applied here yet, committed or not.</summary>
    public long PendingEntries { get; init; }

    /// <summary>Their bytes.</summary>
    public long PendingBytes { get; init; }

    /// <summary>The number of clients' write batches that wait here for the event loop or for their outcome.</summary>
    public int Writes { get; init; }

    /// <summary>The number of clients' read batches that wait here for the event loop or for their outcome.</summary>
    public int Reads { get; init; }

    /// <summary>The number of other members' requests that wait here for an answer, for example for the disk.</summary>
    public int WaitingRequests { get; init; }

    /// <summary>The bytes of entries and chunks in these requests.</summary>
    public long WaitingRequestBytes { get; init; }

    /// <summary>The configuration in force.</summary>
    public required Membership Membership { get; init; }

    /// <summary>The leader's view of the members; empty if this replica is not the leader.</summary>
    public IReadOnlyList<MemberProgress> Members { get; init; } = [];

    /// <summary>The group's log time as known here.</summary>
    public LogTime Time { get; init; }
}
