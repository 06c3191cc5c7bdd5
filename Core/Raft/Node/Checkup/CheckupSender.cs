namespace Quorleans.Raft.Node;

/// <summary>
/// Writes a replica's checkups. They have two purposes: to find an older copy (<see cref="RollbackGuard"/>), and to find a faster disk
/// (<see cref="SlowDiskHandover"/>).
/// </summary>
internal sealed class CheckupSender(
    RaftCore core, PeerRecords records, ReplicaHealth health, DiskQuota quota, DiskHealth diskHealth, DiskWatchdog watchdog,
    IPeerSender peers)
{
    private bool IsFitToLead => !health.IsBlocked && !health.IsDamaged && !diskHealth.Hangs && quota.HasRoomToLead;

    internal void Send(MemberId to) => peers.Send(Checkup(MessageKind.Checkup, to));

    internal RaftMessage ReplyTo(MemberId to) => Checkup(MessageKind.CheckupReply, to);

    private RaftMessage Checkup(MessageKind kind, MemberId to)
    {
        (Term term, LogIndex index) = records.StoredBy(to);
        return new RaftMessage
        {
            Kind = kind, From = core.Self, To = to, Term = term, Index = index,
            IndexTerm = index <= core.Commit && core.Log.TryTermAt(index, out Term indexTerm) ? indexTerm : Term.Zero,
            Accepted = watchdog.VotesInTime, DiskDelayMs = IsFitToLead ? diskHealth.ExpectedMs : int.MaxValue,
            IsDispensable = !health.NeedsVoteOf(to),
        };
    }
}
