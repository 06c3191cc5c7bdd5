using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Damaged files. A replica stops, so that it is rebuilt from the others. If its group has no majority without it, it keeps serving, and
// only the operations that need a damaged block fail.
internal sealed partial class Replica
{
    private readonly Queue<(LogIndex Index, IDisposable Keys)> _probed = new(); // proposed writes, until they are applied
    private Exception? _damage;

    /// <summary>The first damage that was found, and the way out; null if none was.</summary>
    internal string? Damage => _damage is null ? null : $"{_damage.Message} {(IsBlocked ? BlockedNote : "")}{DamageRemedy}";

    private bool IsIndispensable => (Core.Membership.Voters.Length < 3 && Core.Membership.IsVoter(Core.Self)) || IsOneOfTwoVoters;

    /// <summary>Whether this is one of two voters. A change of the members needs its vote until the change is committed.</summary>
    private bool IsOneOfTwoVoters => IsOneOfTwo(Core.Membership) || IsOneOfTwo(Core.CommittedMembership);

    private string DamageRemedy => Core.Membership.Voters.Length == 1
        ? $"This is the only replica of {Group.Name}, so nothing can rebuild it. Restore a backup into a new cluster "
            + "(\"Damaged files\" in docs/operations.md)."
        : $"Run remove-replica {Group.Name} {_node.Options.Node}, then add-replica {Group.Name} {_node.Options.Node}.";

    void IDiskHost.OnDamaged(Exception reason) => _node.Post(new DiskDamaged(this, reason));

    /// <summary>Stops a damaged replica as soon as its group can do without it.</summary>
    private void StopIfDamaged()
    {
        if (_damage is not null && !(IsBlocked ? IsOneOfTwoVoters : IsIndispensable)) ExceptionDispatchInfo.Throw(_damage);
    }

    private bool IsOneOfTwo(Membership membership) => IsOneOfTwo(membership.Voters) || IsOneOfTwo(membership.Outgoing);

    private bool IsOneOfTwo(ImmutableArray<Member> voters) =>
        !voters.IsDefault && voters is [var first, var second] && (first.Id == Core.Self || second.Id == Core.Self);

    /// <summary>Whether a read has failed because of damage, which it has reported before.</summary>
    private bool IsKnownDamage(Exception? failure) => _damage is not null && failure is IOException and not FileUnavailableException;

    private Exception Explain(Exception failure) =>
        IsKnownDamage(failure) ? new IOException($"{failure.Message} {DamageRemedy}", failure) : failure;

    /// <summary>Reads a write's keys before it enters the log. An entry that needs a damaged block would stop the replica.</summary>
    /// <returns>False if the write can be proposed now.</returns>
    private bool TryProbe(Proposal proposal)
    {
        if (_damage is null || _disk!.Prefetch(proposal.Payload, FetchPurpose.Apply) is not { } fetch) return false;
        new PendingFetch(this, fetch) { Proposal = proposal }.Start();
        return true;
    }

    /// <summary>Keeps the keys of a proposed write in memory. A cached key passes the probe, although its block may be damaged.</summary>
    private void HoldProbed(Proposal proposal)
    {
        if (_damage is not null) _probed.Enqueue((proposal.Index, _disk!.Hold(proposal.Payload)));
    }

    private void OnProbed(PendingFetch fetch, Proposal proposal, Exception? failure)
    {
        try
        {
            if (failure is null) Propose(proposal);
            else proposal.SetResult(Answer(OutcomeStatus.Unavailable, error: $"The write was refused: {Explain(failure).Message}"));
        }
        finally
        {
            fetch.Release();
        }
    }

    /// <summary>A block cannot be read.</summary>
    private sealed class DiskDamaged(Replica owner, Exception damage) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            if (replica._damage is not null) return;
            replica._damage = damage;
            replica.StopIfDamaged();
            replica._node.ReportDamage(replica.Group, replica.Damage!);
        }

        internal override void Abandon(string reason)
        {
        }
    }
}
