using System.Collections.Immutable;

namespace Quorleans.Raft.Node;

/// <summary>Records whether a replica has failed, is damaged or is blocked, for all parts that behave differently then.</summary>
/// <remarks>
/// A replica is blocked while its next entry needs a damaged block, and while it has no state. It keeps voting and storing entries, but
/// applies none, and leaves the clients to the others.
/// </remarks>
internal sealed class ReplicaHealth(RaftCore core, string node)
{
    private LogIndex _blockedAt;

    /// <summary>The reason why the replica has stopped, or null.</summary>
    internal string? Failure { get; set; }

    /// <summary>The reason why the manifest could not be read at the start; null once a snapshot has replaced it.</summary>
    internal Exception? LostManifest { get; set; }

    /// <summary>Whether some shards have damaged files.</summary>
    internal bool HasDamagedFiles { get; set; }

    /// <summary>Whether lost keys are being dropped. The replica takes neither clients nor members until that is durable.</summary>
    internal bool AcceptsLoss { get; set; }

    /// <summary>Whether the state machine is empty, because its manifest is lost.</summary>
    internal bool HasNoState => LostManifest is not null;

    internal bool IsDamaged => HasDamagedFiles || HasNoState;

    internal bool IsBlocked => _blockedAt > core.Applied || HasNoState;

    /// <summary>Whether the group has no majority without this replica.</summary>
    internal bool IsIndispensable => NeedsVoteOf(core.Self);

    /// <summary>Whether this is one of two voters. A change of the members needs its vote until the change is committed.</summary>
    internal bool IsOneOfTwoVoters => IsOneOfTwo(core.Self);

    internal string DamageRemedy => core.Membership.Voters.Length == 1
        ? $"This is the only replica of {core.Group.Name}, so nothing can rebuild it. Restore a backup into a new cluster "
            + "(\"Damaged files\" in docs/operations.md)."
        : $"Run remove-replica {core.Group.Name} {node}, then add-replica {core.Group.Name} {node}.";

    /// <summary>Records that an entry needs a damaged block.</summary>
    internal void Block(LogIndex index) => _blockedAt = index;

    /// <summary>Lets the replica try its next entry again.</summary>
    internal void Unblock() => _blockedAt = default;

    /// <summary>Whether the group has no majority without a member, by this replica's configuration.</summary>
    internal bool NeedsVoteOf(MemberId id) => (core.Membership.Voters.Length < 3 && core.Membership.IsVoter(id)) || IsOneOfTwo(id);

    private bool IsOneOfTwo(MemberId id) => IsOneOfTwo(id, core.Membership) || IsOneOfTwo(id, core.CommittedMembership);

    private static bool IsOneOfTwo(MemberId id, Membership members) => IsOneOfTwo(id, members.Voters) || IsOneOfTwo(id, members.Outgoing);

    private static bool IsOneOfTwo(MemberId id, ImmutableArray<Member> voters) =>
        !voters.IsDefault && voters is [var first, var second] && (first.Id == id || second.Id == id);
}
