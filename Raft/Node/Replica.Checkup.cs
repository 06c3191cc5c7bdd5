using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Members exchange checkups for two purposes: to find an older copy (RollbackGuard), and to find a faster disk (SlowDiskHandover).
internal sealed partial class Replica
{
    /// <summary>Whether the replica has stopped because its node runs on an older copy of its data.</summary>
    internal bool IsOlderCopy { get; private set; }

    private bool IsFitToLead =>
        !IsBlocked && !Repairer.IsDamaged && !_node.DiskHealth.Hangs && DiskRoom == DiskRoom.Enough && _node.Log.State != LogState.Full;

    internal void SendCheckup(MemberId to) => _node.SendRequest(this, Checkup(MessageKind.Checkup, to));

    /// <summary>Stops the replica like one whose disk is lost. Only a new member may take its place.</summary>
    internal void StopAsOutdated(string finding)
    {
        IsOlderCopy = true;
        Fail($"Replica {Group} on {_node.Options.Node} has no vote until it is rebuilt. {finding}");
    }

    private RaftMessage Checkup(MessageKind kind, MemberId to)
    {
        (Term term, LogIndex index) = Guard.StoredBy(to);
        return new RaftMessage
        {
            Kind = kind, From = Self, To = to, Term = term, Index = index,
            IndexTerm = index <= Core.Commit && Core.Log.TryTermAt(index, out Term indexTerm) ? indexTerm : Term.Zero,
            Accepted = _node.VotesInTime, DiskDelayMs = IsFitToLead ? _node.DiskHealth.ExpectedMs : int.MaxValue,
        };
    }

    private void OnCheckup(RaftMessage checkup)
    {
        Handover.OnCheckup(checkup);
        Guard.OnCheckup(checkup);
    }
}
