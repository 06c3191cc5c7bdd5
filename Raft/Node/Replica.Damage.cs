using System.Collections.Immutable;

namespace Quorleans.Raft.Node;

// This part handles the effects of damaged files on clients and on the group. The Repairer repairs them.
internal sealed partial class Replica
{
    /// <summary>The first damage that is not repaired yet, and the way out; null if there is none.</summary>
    internal string? Damage => Repairer.Damage is { } damage ? damage + (IsBlocked ? BlockedNote : "") : null;

    internal bool IsIndispensable => (Core.Membership.Voters.Length < 3 && Core.Membership.IsVoter(Core.Self)) || IsOneOfTwoVoters;

    /// <summary>Whether this is one of two voters. A change of the members needs its vote until the change is committed.</summary>
    private bool IsOneOfTwoVoters => IsOneOfTwo(Core.Membership) || IsOneOfTwo(Core.CommittedMembership);

    internal string DamageRemedy => Core.Membership.Voters.Length == 1
        ? $"This is the only replica of {Group.Name}, so nothing can rebuild it. Restore a backup into a new cluster "
            + "(\"Damaged files\" in docs/operations.md)."
        : $"Run remove-replica {Group.Name} {_node.Options.Node}, then add-replica {Group.Name} {_node.Options.Node}.";

    void IDiskHost.OnDamaged(Exception reason) => _node.Post(new DiskDamaged(this, reason));

    private bool IsOneOfTwo(Membership membership) => IsOneOfTwo(membership.Voters) || IsOneOfTwo(membership.Outgoing);

    private bool IsOneOfTwo(ImmutableArray<Member> voters) =>
        !voters.IsDefault && voters is [var first, var second] && (first.Id == Core.Self || second.Id == Core.Self);

    /// <summary>Whether a read has failed because of damage, which it has reported before.</summary>
    internal bool IsKnownDamage(Exception? failure) => failure is not null && _disk!.Repairs.IsDamage(failure);

    /// <summary>Proposes a write whose keys were fetched, or refuses it if that has failed.</summary>
    internal void ProposeAfter(Proposal proposal, Exception? failure)
    {
        if (failure is null) proposal.Run(this);
        else proposal.SetResult(FailedRead(failure, proposal.IsUrgent));
    }

    /// <summary>The answer to a batch whose keys cannot be read. Clients try again, unless a key is lost. Thread-safe.</summary>
    internal Outcome FailedRead(Exception reason, bool isUrgent) =>
        !isUrgent && _disk?.Repairs.LossOf(reason) is { } loss
            ? new(OutcomeStatus.Invalid, default, null, default, LossRefusal.Prefix + loss)
            : new(OutcomeStatus.Unavailable, default, null, default, $"The read failed: {reason.Message}");

    /// <summary>A block cannot be read.</summary>
    private sealed class DiskDamaged(Replica owner, Exception damage) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica) => replica.Repairer.OnDamaged(damage);

        internal override void Abandon(string reason)
        {
        }
    }
}
