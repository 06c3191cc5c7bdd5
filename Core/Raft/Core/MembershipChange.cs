using System.Collections.Immutable;

namespace Quorleans.Raft;

/// <summary>
/// A requested change of a group's configuration (paper §6). New members are learners, which have no vote; a later change promotes them when they
/// have caught up (dissertation §4.2.1). A change of voters uses a joint configuration, which any leader completes.
/// </summary>
public sealed record MembershipChange
{
    /// <summary>
    /// The <see cref="Membership.Index"/> of the configuration from which the change was computed. The leader refuses the change if another one is in force. This
    /// protects concurrent changes from each other.
    /// </summary>
    public required LogIndex Expected { get; init; }

    /// <summary>Disks to add as learners. Each gets a new id.</summary>
    public ImmutableArray<NewMember> Add { get; init; } = [];

    /// <summary>Learners to promote to voters.</summary>
    public ImmutableArray<MemberId> Promote { get; init; } = [];

    /// <summary>Members to remove, voters or learners. Their nodes may join again as new members.</summary>
    public ImmutableArray<MemberId> Remove { get; init; } = [];

    /// <summary>Whether to change the configuration even if a learner is behind, or if the group then lacks a live quorum.</summary>
    public bool Force { get; init; }
}

/// <summary>A disk to add as a member.</summary>
/// <param name="Node">The name of its node.</param>
/// <param name="NodeId">The disk id: the random id of the node's data directory.</param>
public readonly record struct NewMember(string Node, Guid NodeId);
