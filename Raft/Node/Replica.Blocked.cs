namespace Quorleans.Raft.Node;

// A replica is blocked while its next entry needs a damaged block, and while it has no state. It keeps voting and storing entries, but
// applies none, and leaves the clients to the others.
internal sealed partial class Replica
{
    private const string BlockedNote = " Until then the replica cannot apply its log, and only votes.";

    private LogIndex _blockedAt;
    private long _nextHandOverTick;
    private int _handOvers;

    internal bool IsBlocked => _blockedAt > Core.Applied || Repairer.HasNoState;

    /// <summary>Whether the leader must stop all writes if it needs this vote. A change of the members would wait behind them.</summary>
    private bool IsBlockedAndFull => IsBlocked && BlockedFill > 1;

    /// <summary>Whether the group has gone on nevertheless. The replica then takes no more entries.</summary>
    private bool IsBlockedAndOverrun => IsBlocked && BlockedFill > 1.5 && !IsOneOfTwoVoters;

    private double BlockedFill => (double)Budget.PendingLogBytes / Math.Min(_node.Options.Raft.MaxPendingBytes / 2, _node.LogShare);

    private string WhyBlocked =>
        $"Replica {Group} on {_node.Options.Node} {(Repairer.AcceptsLoss ? "is dropping its lost keys." : $"is damaged: {Damage}")}";

    internal void Block(LogIndex index)
    {
        _blockedAt = index;
        _node.ReportBlocked(Group, index, Damage!);
        AbandonClients();
    }

    /// <summary>Lets the replica try its next entry again.</summary>
    internal void Unblock() => _blockedAt = default;

    internal void AbandonClients() => AbandonClients(WhyBlocked);

    private void AbandonClients(string reason)
    {
        while (_proposals.TryDequeue(out Proposal? proposal)) proposal.SetResult(Answer(OutcomeStatus.Unknown, error: reason));
        AbandonReads(reason);
        Prober.AbandonAll(reason);
        Fetcher.AbandonAll(reason);
    }

    /// <summary>Answers a request that a blocked replica cannot serve.</summary>
    private bool TryRefuseAsBlocked(ReplicaEvent request)
    {
        if (!IsBlocked && !Repairer.AcceptsLoss) return false;
        request.Abandon(WhyBlocked);
        return true;
    }

    /// <summary>Answers a write if a blocked follower has no room for it. Deletions would not help that follower.</summary>
    private bool TryRefuseForBlockedFollower(Proposal proposal)
    {
        foreach (Shortage shortage in _shortages)
        {
            if (shortage.Disk != DiskRoom.Blocked || NodeOfVoter(shortage) is not { } node) continue;
            int others = Core.DescribeMembers().Count(member =>
                member is { Kind: MemberKind.Voter, IsActive: true } && ShortageOf(member.Member.Id).Disk != DiskRoom.Blocked);
            if (2 * others > Core.Membership.Voters.Length) return false;
            RefuseAsBusy(proposal, Writes, $"The replica of {Group.Name} on {node} is damaged, and has no room for more writes. "
                + $"If it is not repaired soon, run remove-replica {Group.Name} {node}, then add-replica {Group.Name} {node}.");
            return true;
        }

        return false;
    }

    /// <summary>
    /// Passes the leadership on if a repair takes long. Only a blocked replica tries that more than once, because the others may be
    /// damaged, too. It still campaigns, because it may have the longer log.
    /// </summary>
    private void HandOverIfDamaged()
    {
        if (!Repairer.IsDamaged) (_nextHandOverTick, _handOvers) = (Backoff.TickAfter(_node, 2 * Backoff.FirstMs), 0);
        if (Core.Role != RaftRole.Leader || _node.Ticks < _nextHandOverTick || !Repairer.IsDamaged || (_handOvers > 0 && !IsBlocked)) return;
        MemberProgress[] others =
            [.. Core.DescribeMembers().Where(other => other is { Kind: MemberKind.Voter, IsActive: true } && other.Member.Id != Core.Self)];
        if (others.Length > 0) Core.TransferLeadership(others[_handOvers++ % others.Length].Member.Id);

        // A transfer ends after an election timeout. The pause lets a change of the members begin.
        _nextHandOverTick = _node.Ticks + (4 * _node.Options.Raft.ElectionTicks);
    }
}
