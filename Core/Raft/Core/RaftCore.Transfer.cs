namespace Quorleans.Raft;

/// <summary>Whether a transfer of the leadership has begun.</summary>
public enum TransferStatus
{
    /// <summary>The transfer has begun. It ends when another member leads, or fails after an election timeout.</summary>
    Started,

    /// <summary>The target already is the leader.</summary>
    AlreadyLeader,

    /// <summary>This member is not the leader.</summary>
    NotLeader,

    /// <summary>The target has no vote in this group.</summary>
    NotVoter,
}

// Leadership transfer: dissertation §3.10.
public sealed partial class RaftCore
{
    private MemberId _transferTarget;
    private Term _abdicatedIn; // the last term in which this member has sent TimeoutNow
    private bool _storageStalled;
    private bool _storageFull;
    private bool _letsOthersCampaign;
    private int _fullTicks;
    private int _fullBackOff = 1;
    private int _overtakenTicks;
    private int _transferTicks; // counted separately, so that repeated requests do not postpone the quorum check

    /// <summary>Transfers the leadership: accepts no more proposals, brings the target up to date, and tells it to campaign at once.</summary>
    /// <param name="target">The next leader.</param>
    /// <returns>Whether the transfer has begun.</returns>
    public TransferStatus TransferLeadership(MemberId target)
    {
        if (Role != RaftRole.Leader) return TransferStatus.NotLeader;
        if (target == Self) return TransferStatus.AlreadyLeader;
        if (!Membership.IsVoter(target) || !_peers.TryGetValue(target, out Progress? peer)) return TransferStatus.NotVoter;
        (_transferTarget, _transferTicks) = (target, 0);
        if (peer.Match == Log.LastIndex) SendTimeoutNow(target);
        return TransferStatus.Started;
    }

    /// <summary>
    /// Records whether the local disk hangs. A member with a hung disk does not campaign, because its own vote could not become durable. A leader transfers its leadership to
    /// the member with the longest log if the followers are ahead of its disk: they can commit without it.
    /// </summary>
    /// <param name="stalled">Whether the oldest write has been in progress for an election timeout. Call this with each tick.</param>
    public void OnStorageStalled(bool stalled)
    {
        _storageStalled = stalled;
        // Transfer only if a majority of the others has entries that this disk lacks. Nodes in one process share a disk. After a stall it may answer
        // one of them slightly earlier, so the condition must hold for several ticks.
        if (!stalled || Role != RaftRole.Leader || ReachedByOthers() <= Durable) _overtakenTicks = 0;
        else if (++_overtakenTicks >= _options.HeartbeatTicks) Yield();
    }

    /// <summary>
    /// Records whether the local disk has no space for clients' writes. A leader then transfers its leadership to a member that accepts entries.
    /// Embedded nodes share a disk, so the next leader may have no space either. A transfer takes space in the log, so each member waits four times
    /// longer before its next transfer. A follower skips every second election timeout.
    /// </summary>
    /// <param name="full">Whether large writes are refused. Call this with each tick.</param>
    public void OnStorageFull(bool full)
    {
        _storageFull = full;
        if (!full)
        {
            (_fullTicks, _fullBackOff) = (0, 1);
            return;
        }

        if (Role != RaftRole.Leader || !_transferTarget.IsNone || ++_fullTicks < _options.ElectionTicks * _fullBackOff) return;
        _fullTicks = 0;
        _fullBackOff = Math.Min(4 * _fullBackOff, 1 << 14);
        Progress? best = null;
        foreach (Progress peer in _peers.Values)
            if (peer.Shortfalls == 0 && peer.QuietTicks < _options.ElectionTicks && Membership.IsVoter(peer.Id) && (best is null || peer.Match > best.Match)) best = peer;
        if (best is not null) TransferLeadership(best.Id);
    }

    private LogIndex ReachedByOthers() =>
        new(Quorum.Reached(Membership, id => _peers.TryGetValue(id, out Progress? peer) ? peer.Match.Value : 0));

    private void Yield()
    {
        _overtakenTicks = 0;
        Progress? furthest = null;
        foreach (Progress peer in _peers.Values)
            if (Membership.IsVoter(peer.Id) && (furthest is null || peer.Match > furthest.Match)) furthest = peer;
        SendTimeoutNow(furthest!.Id);
        BecomeFollower(Term, MemberId.None);
    }

    private void SendTimeoutNow(MemberId target)
    {
        _abdicatedIn = Term;
        SendNow(new RaftMessage { Kind = MessageKind.TimeoutNow, From = Self, To = target, Term = Term, Sequence = ++_sequence });
    }

    private void StepTimeoutNow(RaftMessage message)
    {
        SendNow(new RaftMessage
        {
            Kind = MessageKind.TimeoutNowReply, From = Self, To = message.From, Term = Term, Sequence = message.Sequence, Context = message.Context,
            Accepted = Role == RaftRole.Follower,
        });
        if (Role == RaftRole.Follower) Campaign(forced: true);
    }
}
