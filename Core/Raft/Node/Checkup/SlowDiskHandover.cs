namespace Quorleans.Raft.Node;

/// <summary>
/// Transfers the leadership from a slow disk to a voter whose disk is clearly faster. Equally slow disks keep their leader.
/// </summary>
internal sealed class SlowDiskHandover(
    RaftCore core, CheckupSender checkups, DiskHealth diskHealth, DiskWatchdog watchdog, TurnClock clock, ReplicaLogger logger)
{
    private const int LeastGain = 3;

    private readonly Dictionary<MemberId, RaftMessage> _reports = [];
    private Backoff _pause; // a transfer that fails stops the writes for an election timeout
    private long _askAt;

    private bool IsWanted => core.Role == RaftRole.Leader && diskHealth.IsSlow;

    internal void OnCheckup(RaftMessage report)
    {
        if (IsWanted && clock.Ticks >= _pause.NextTick && core.Membership.IsVoter(report.From)) _reports[report.From] = report;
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
            logger.Handover(successor.Node);
            core.TransferLeadership(successor.Id);
            _reports.Clear();
            _pause.Fail(clock);
        }
        else if (clock.Ticks >= Math.Max(_askAt, _pause.NextTick))
        {
            _reports.Clear();
            _askAt = clock.Ticks + clock.ElectionTicks;
            foreach (Member voter in core.Membership.Voters)
                if (voter.Id != core.Self) checkups.Send(voter.Id);
        }
    }

    private Member? FindSuccessor()
    {
        // An election needs a majority that stores its votes in time. Without one, a slow leader is better than none.
        if (_reports.Count == 0 || !Quorum.Has(core.Membership, CanVote)) return null;
        Member? best = null;
        int bestMs = diskHealth.SustainedMs / LeastGain;
        foreach (MemberProgress other in core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsCaughtUp: true } || other.Member.Id == core.Self) continue;
            if (!CanVote(other.Member.Id) || _reports[other.Member.Id].DiskDelayMs >= bestMs) continue;
            (best, bestMs) = (other.Member, _reports[other.Member.Id].DiskDelayMs);
        }

        return best;
    }

    private bool CanVote(MemberId id) => id == core.Self ? watchdog.VotesInTime : _reports.GetValueOrDefault(id) is { Accepted: true };
}
