namespace Quorleans.Raft.Node;

// Changes of the group's configuration, and the creation of replicas on the nodes of new members.
internal sealed partial class Replica
{
    private readonly Dictionary<MemberId, long> _joining = []; // the tick at which each member's node was asked to create its replica
    private PendingChange? _change;

    /// <summary>Whether the replica is being deleted, because its group has removed it.</summary>
    internal bool IsRetiring { get; set; }

    internal void Begin(PendingChange change)
    {
        MembershipChangeResult result = Health.AcceptsLoss ? new(MembershipChangeStatus.NotReady, default, default, WhyBlocked)
            : _node.TryClaimRoom(LogEntry.Overhead, isUrgent: true) ? Core.ProposeConfig(change.Change)
            : new MembershipChangeResult(MembershipChangeStatus.NotReady, default, default, _node.DiskFullMessage);
        if (result.Status != MembershipChangeStatus.Accepted)
        {
            change.SetOutcome(new MembershipOutcome(result.Status, IsDone: false, LeaderNode, Core.Membership, result.Error));
            return;
        }

        _change?.SetOutcome(Describe(_change, isDone: true)); // the core accepts a change only when the previous one is complete
        (change.Index, change.Term, change.Warning) = (result.Index, result.Term, result.Error);
        _change = change;
    }

    /// <summary>
    /// Answers the caller of a completed change. Called before callers are told of a lost leadership, because a leader that removes itself completes
    /// the change when it steps down.
    /// </summary>
    private void AdvanceChange()
    {
        if (_change is not { } change) return;
        bool stands = change.Index <= Core.Log.BaseIndex || (Core.Log.TryTermAt(change.Index, out Term term) && term == change.Term);
        bool isDone = stands && change.Index <= Core.Commit && !Core.Membership.IsJoint && Core.Membership.Index <= Core.Commit;
        if (!isDone && stands && Core.Role == RaftRole.Leader) return;
        _change = null;
        change.SetOutcome(Describe(change, isDone));
    }

    private MembershipOutcome Describe(PendingChange change, bool isDone) =>
        new(MembershipChangeStatus.Accepted, isDone, LeaderNode, Core.Membership, change.Warning ?? (isDone ? null : "The leadership was lost before the change was complete. Read the members again."));

    /// <summary>
    /// Asks a member's node to create its replica. This is needed if a member has no log and a request could not be delivered. Its id must be
    /// committed, because until then another member could get the same id.
    /// </summary>
    private void ConsiderJoin(MemberId id)
    {
        if (!Core.MayLackReplica(id) || !Core.Membership.TryGet(id, out Member member) || IsJoining(id)) return;
        _joining[id] = _node.Ticks;
        _node.SendJoin(this, member);
    }

    /// <summary>
    /// Whether a request to create the replica is in flight. A node that crashes may never answer, so the request is repeated after the
    /// retransmission timeout.
    /// </summary>
    private bool IsJoining(MemberId id) => _joining.TryGetValue(id, out long asked) && _node.Ticks - asked < _node.Options.Raft.RetransmitTicks;

    internal void OnJoinAnswered(MemberId id) => _joining.Remove(id);
}

/// <summary>A new member's node has answered the request to create its replica, or the request has failed.</summary>
internal sealed class JoinAnswered(ReplicaPort port, MemberId member) : ReplicaEvent(port)
{
    internal override void Run(Replica replica) => replica.OnJoinAnswered(member);

    internal override void Abandon(string reason) { }
}
