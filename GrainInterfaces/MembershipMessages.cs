using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>A request to change a group's configuration. New members are learners; a later request promotes them.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.MembershipRequest")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipRequest
{
    /// <summary>The index of the configuration from which the change was computed (<see cref="ReplicaStatus.ConfigurationIndex"/>). It is refused if another one is in force.</summary>
    [Id(0)] public required long Expected { get; init; }

    /// <summary>The node whose disk becomes a learner, or null.</summary>
    [Id(1)] public string? AddNode { get; init; }

    /// <summary>The disk id of that node (<see cref="ReplicaStatus.NodeId"/>).</summary>
    [Id(2)] public Guid AddNodeId { get; init; }

    /// <summary>Learners to promote to voters, by id.</summary>
    [Id(3)] public IReadOnlyList<int> Promote { get; init; } = [];

    /// <summary>Members to remove, by id.</summary>
    [Id(4)] public IReadOnlyList<int> Remove { get; init; } = [];

    /// <summary>Whether to change the configuration even if a learner is behind, or if the group then has no live quorum.</summary>
    [Id(5)] public bool Force { get; init; }
}

/// <summary>The result of a change of the configuration. The numbers are part of the wire format.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembershipStatus
{
    /// <summary>The change is complete: committed and no longer joint.</summary>
    Done = 0,

    /// <summary>The change began, and then the leadership was lost. The next leader completes or drops it: read the members again.</summary>
    Unknown = 1,

    /// <summary>This replica is not the leader. Nothing has begun.</summary>
    NotLeader = 2,

    /// <summary>An earlier change is not complete, or the leader has just started its term. Try again soon.</summary>
    NotReady = 3,

    /// <summary>Another configuration is in force. Read the members again.</summary>
    Stale = 4,

    /// <summary>The change is invalid; the error message explains it.</summary>
    Invalid = 5,

    /// <summary>The configuration already is as requested.</summary>
    Unchanged = 6,

    /// <summary>A learner is too far behind to be promoted, or not active.</summary>
    NotCaughtUp = 7,

    /// <summary>The change would leave the group without a live quorum.</summary>
    NoQuorum = 8,

    /// <summary>The node has no such replica, or does not run.</summary>
    Unavailable = 9,
}

/// <summary>The answer to a <see cref="MembershipRequest"/>.</summary>
/// <param name="Status">The result.</param>
/// <param name="Leader">The leader's node, as far as this replica knows, or null.</param>
/// <param name="Error">The reason for a refusal, or the cost of a forced change; otherwise null.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.MembershipReply")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipReply([property: Id(0)] MembershipStatus Status, [property: Id(1)] string? Leader, [property: Id(2)] string? Error);

/// <summary>A member of a group. Only the leader knows its activity and progress.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.MemberStatus")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MemberStatus
{
    /// <summary>Its id, which the group never reuses.</summary>
    [Id(0)] public required int Id { get; init; }

    /// <summary>Its node.</summary>
    [Id(1)] public required string Node { get; init; }

    /// <summary>Its disk id.</summary>
    [Id(2)] public required Guid NodeId { get; init; }

    /// <summary><c>Voter</c>, <c>Learner</c>, or <c>Leaving</c> (votes until the group leaves a joint configuration).</summary>
    [Id(3)] public required string Kind { get; init; }

    /// <summary>Whether the leader received a message from it during the last election timeout. False on other replicas.</summary>
    [Id(4)] public bool IsActive { get; init; }

    /// <summary>Its durable log is known to equal the leader's up to this index; -1 on other replicas.</summary>
    [Id(5)] public long MatchIndex { get; init; } = -1;

    /// <summary>Whether it can be promoted: one message can carry all entries that it is missing.</summary>
    [Id(6)] public bool IsCaughtUp { get; init; }

    /// <summary>The bytes of a snapshot that it has received so far; -1 if none is being sent.</summary>
    [Id(7)] public long SnapshotBytes { get; init; } = -1;

    /// <summary>Whether it is a full member: it votes, and is not being removed.</summary>
    public bool IsVoter => Kind == "Voter";

    /// <summary>Whether it receives the log but has no vote.</summary>
    public bool IsLearner => Kind == "Learner";
}
