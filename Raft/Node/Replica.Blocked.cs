namespace Quorleans.Raft.Node;

// A replica is blocked if it is one of two voters and its next entry needs a damaged block. If it stopped, its group could not even
// remove it. So it keeps voting and storing entries, but applies none, and leaves the clients to the other voter.
internal sealed partial class Replica
{
    private const string BlockedNote = "The replica cannot apply its log, and only votes. ";

    private LogIndex _blockedAt;
    private long _nextHandOverTick;

    private bool IsBlocked => _blockedAt > Core.Applied;

    /// <summary>
    /// Whether the leader must stop all writes. This replica cannot withhold entries instead, because its removal would wait behind them.
    /// </summary>
    private bool IsBlockedAndFull =>
        IsBlocked
        && Core.PendingBytes + (Core.PendingEntries * EntryBytes) > Math.Min(_node.Options.Raft.MaxPendingBytes / 2, _node.LogShare);

    private string WhyBlocked => $"Replica {Group} on {_node.Options.Node} is damaged: {Damage}";

    private void Block(LogIndex index)
    {
        _blockedAt = index;
        _node.ReportBlocked(Group, index, Damage!);
        while (_proposals.TryDequeue(out Proposal? proposal)) proposal.SetResult(Answer(OutcomeStatus.Unknown, error: WhyBlocked));
        AbandonReads(WhyBlocked);
        ReleaseFetches(new LogIndex(long.MaxValue));
    }

    /// <summary>Answers a request that a blocked replica cannot serve.</summary>
    private bool TryRefuseAsBlocked(ReplicaEvent request)
    {
        if (IsBlocked) request.Abandon(WhyBlocked);
        return IsBlocked;
    }

    /// <summary>Answers a write if a blocked follower has no room for it. Deletions would not help that follower.</summary>
    private bool TryRefuseForBlockedFollower(Proposal proposal)
    {
        foreach (Shortage shortage in _shortages)
        {
            if (shortage.Disk != DiskRoom.Blocked || NodeOfVoter(shortage) is not { } node) continue;
            RefuseAsBusy(proposal, Writes, $"The replica of {Group.Name} on {node} is damaged, and has no room for more writes. "
                + $"Run remove-replica {Group.Name} {node}, then add-replica {Group.Name} {node}.");
            return true;
        }

        return false;
    }

    /// <summary>Passes the leadership on. A blocked replica still campaigns, because it may have the longer log.</summary>
    private void HandOverIfBlocked()
    {
        if (!IsBlocked || Core.Role != RaftRole.Leader || _node.Ticks < _nextHandOverTick) return;
        foreach (MemberProgress other in Core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsActive: true } || other.Member.Id == Core.Self) continue;
            Core.TransferLeadership(other.Member.Id);

            // A transfer ends after an election timeout. The pause lets a change of the members begin.
            _nextHandOverTick = _node.Ticks + (4 * _node.Options.Raft.ElectionTicks);
            return;
        }
    }
}
