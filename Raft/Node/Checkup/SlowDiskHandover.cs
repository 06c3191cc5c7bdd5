namespace Quorleans.Raft.Node;

/// <summary>
/// Transfers the leadership from a slow disk to a voter whose disk is clearly faster. Equally slow disks keep their leader.
/// </summary>
internal sealed class SlowDiskHandover(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private const int LeastGain = 3;

    private readonly Dictionary<MemberId, RaftMessage> _reports = [];
    private Backoff _pause; // a transfer that fails stops the writes for an election timeout
    private long _askAt;

    private bool IsWanted => Core.Role == RaftRole.Leader && Node.DiskHealth.IsSlow;

    internal void OnCheckup(RaftMessage report)
    {
        if (IsWanted && Node.Ticks >= _pause.NextTick && Core.Membership.IsVoter(report.From)) _reports[report.From] = report;
    }

    internal void Tick()
    {
        if (!IsWanted)
        {
            _reports.Clear();
            _pause.Reset();
        }
        else if (FindSuccessor() is { } successor)
        {
            Node.ReportHandover(Group, successor.Node);
            Core.TransferLeadership(successor.Id);
            _reports.Clear();
            _pause.Fail(Node);
        }
        else if (Node.Ticks >= Math.Max(_askAt, _pause.NextTick))
        {
            _reports.Clear();
            _askAt = Node.Ticks + Node.Options.Raft.ElectionTicks;
            foreach (Member voter in Core.Membership.Voters)
                if (voter.Id != Core.Self) Replica.SendCheckup(voter.Id);
        }
    }

    private Member? FindSuccessor()
    {
        // An election needs a majority that stores its votes in time. Without one, a slow leader is better than none.
        if (_reports.Count == 0 || !Quorum.Has(Core.Membership, CanVote)) return null;
        Member? best = null;
        int bestMs = Node.DiskHealth.SustainedMs / LeastGain;
        foreach (MemberProgress other in Core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsCaughtUp: true } || other.Member.Id == Core.Self) continue;
            if (!CanVote(other.Member.Id) || _reports[other.Member.Id].DiskDelayMs >= bestMs) continue;
            (best, bestMs) = (other.Member, _reports[other.Member.Id].DiskDelayMs);
        }

        return best;
    }

    private bool CanVote(MemberId id) => id == Core.Self ? Node.VotesInTime : _reports.GetValueOrDefault(id) is { Accepted: true };
}
