using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The state of a replica, for the dashboard and the console. Reading it does not block the replica.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.ReplicaStatus")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaStatus
{
    /// <summary>The <see cref="Role"/> of a member without a vote. The other roles have the names that Raft gives them.</summary>
    public const string Learner = "Learner";

    /// <summary>The group's name.</summary>
    [Id(0)] public required string Group { get; init; }

    /// <summary>The group's incarnation.</summary>
    [Id(1)] public long Incarnation { get; init; }

    /// <summary>The node that hosts the replica.</summary>
    [Id(2)] public required string Node { get; init; }

    /// <summary>Its member id in the group; 0 if it is not a member.</summary>
    [Id(3)] public int MemberId { get; init; }

    /// <summary>The name of its <see cref="ReplicaCondition"/>.</summary>
    [Id(4)] public required string State { get; init; }

    /// <summary>Details of <see cref="State"/>, such as file and offset of a corruption; otherwise null.</summary>
    [Id(5)] public string? Detail { get; init; }

    /// <summary><c>Follower</c>, <c>PreCandidate</c>, <c>Candidate</c>, <c>Leader</c> or <c>Learner</c>.</summary>
    [Id(6)] public string Role { get; init; } = "";

    /// <summary>Its current term.</summary>
    [Id(7)] public long Term { get; init; }

    /// <summary>The leader's node as far as it knows, or null.</summary>
    [Id(8)] public string? Leader { get; init; }

    /// <summary>The first index in its log.</summary>
    [Id(9)] public long FirstIndex { get; init; }

    /// <summary>The last index in its log.</summary>
    [Id(10)] public long LastIndex { get; init; }

    /// <summary>The highest index that is durable on its own disk.</summary>
    [Id(11)] public long DurableIndex { get; init; }

    /// <summary>The highest index known to be committed.</summary>
    [Id(12)] public long CommitIndex { get; init; }

    /// <summary>The highest index applied to its state machine.</summary>
    [Id(13)] public long AppliedIndex { get; init; }

    /// <summary>The last index of its newest snapshot; 0 if there is none.</summary>
    [Id(14)] public long SnapshotIndex { get; init; }

    /// <summary>Bytes of live entries in its log.</summary>
    [Id(15)] public long LogBytes { get; init; }

    /// <summary>Live keys in its state machine.</summary>
    [Id(16)] public long Keys { get; init; }

    /// <summary>The nodes of the voters.</summary>
    [Id(17)] public IReadOnlyList<string> Voters { get; init; } = [];

    /// <summary>The disk id: the random id of the node's data directory. Also set if the node is not a member.</summary>
    [Id(18)] public Guid NodeId { get; init; }

    /// <summary>The index of its configuration, which a change of the configuration must name.</summary>
    [Id(19)] public long ConfigurationIndex { get; init; }

    /// <summary>Whether a change of the configuration is not complete: its entry is not committed, or the configuration is joint.</summary>
    [Id(20)] public bool IsChanging { get; init; }

    /// <summary>The members. Only the leader knows their activity and progress.</summary>
    [Id(21)] public IReadOnlyList<MemberStatus> Members { get; init; } = [];

    /// <summary>The cluster version that the replica has applied; 0 when there is no replica, and from programs without cluster versions.</summary>
    [Id(22)] public int ClusterVersion { get; init; }

    /// <summary>The newest cluster version that the node supports; 0 from programs without cluster versions. Every node that answers reports it, member or not.</summary>
    [Id(23)] public int SpokenVersion { get; init; }

    /// <summary>The ranges in which no replica can read some keys; null if there are none.</summary>
    [Id(24)] internal LostKeys[]? Lost { get; init; }

    /// <summary>The time that operations of its node's disk took, if the disk is or recently was slow; otherwise 0.</summary>
    [Id(30)] internal int DiskDelayMs { get; init; }

    /// <summary>The estimated disk space of each shard, by number; null without keys, and from versions before 0.10.</summary>
    [Id(32)] internal long[]? ShardDiskBytes { get; init; }

    /// <summary>Whether an operation of its node's disk has been in progress for seconds.</summary>
    [Id(31)] internal bool DiskHangs { get; init; }

    /// <summary><see cref="State"/> as a value.</summary>
    public ReplicaCondition Condition => ConditionOf(State);

    /// <summary>Whether it takes part in its group and has nothing to report.</summary>
    public bool IsRunning => Condition == ReplicaCondition.Running;

    /// <summary>Whether it leads its group, as far as it knows. A replica with a full disk still leads: it serves reads and deletions.</summary>
    public bool IsLeader => Role == "Leader" && Condition is ReplicaCondition.Running or ReplicaCondition.DiskFull;

    /// <summary>Whether it follows a leader and has a vote.</summary>
    public bool IsFollower => Role == "Follower";

    /// <summary>Whether it receives the log but has no vote.</summary>
    public bool IsLearner => Role == Learner;

    /// <summary>The condition with a name; <see cref="ReplicaCondition.Unknown"/> if there is none.</summary>
    /// <param name="state">A value of <see cref="State"/>.</param>
    public static ReplicaCondition ConditionOf(string state) => Enum.TryParse(state, out ReplicaCondition condition) ? condition : ReplicaCondition.Unknown;

    /// <summary>Finds a group's leader among its replicas. After an election the old leader may still report itself; the highest term decides.</summary>
    /// <param name="replicas">The group's replicas; null for those that did not answer.</param>
    /// <returns>The leader, or null if none is known.</returns>
    public static ReplicaStatus? FindLeader(IEnumerable<ReplicaStatus?> replicas) =>
        replicas.Where(static replica => replica is { IsLeader: true }).MaxBy(static replica => replica!.Term);
}
