namespace Quorleans.Raft;

// Changes of the configuration (paper §6, dissertation chapter 4): joint consensus, learners first, one change at a time.
//
// Example: "replace member 3 by 4" in a group of 1, 2, 3:
//   index 10  voters 1 2 3         learner 4    appended by the leader; 4 is empty and receives the log, or a snapshot
//   index 57  voters 1 2 4 | 1 2 3              appended when 4 has caught up: joint, in force when it is in a log; decisions need both majorities
//   index 58  voters 1 2 4                      appended by any leader when 57 is committed; 3 is no longer a member
// Removed members do not receive the entry that removes them. When their leader is silent they send a pre-vote, and the answer tells them of the
// removal (AnswerIfRemoved).
public sealed partial class RaftCore
{
    private int _leavingTicks;

    /// <summary>
    /// Whether this member was removed from its group for good: a committed configuration that is newer than its id does not contain it. It then ignores all messages and sends
    /// none. Its driver may delete its data, but must remember the id.
    /// </summary>
    public bool IsRemoved { get; private set; }

    /// <summary>Begins a change of the configuration, if this member is the leader.</summary>
    /// <param name="change">The change.</param>
    /// <returns>The index of its entry, or the reason for a refusal.</returns>
    public MembershipChangeResult ProposeConfig(MembershipChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        if (Role != RaftRole.Leader || !_transferTarget.IsNone)
            return Refused(MembershipChangeStatus.NotLeader, "This member is not the leader, or is transferring its leadership.");
        if (!Log.TryTermAt(Commit, out Term term) || term != Term)
            return Refused(MembershipChangeStatus.NotReady, "The leader has not committed an entry of its own term yet. Try again soon.");
        if (Membership.IsJoint || Membership.Index > Commit)
            return Refused(MembershipChangeStatus.InProgress, $"The earlier change at index {Membership.Index} is not complete yet. Try again soon.");
        MembershipChangeStatus status = Membership.TryChange(change, _options.MaxMembers, Log.LastIndex.Next, out Membership next, out string? error);
        if (status != MembershipChangeStatus.Accepted) return Refused(status, error);
        status = CheckProgress(change, next, out error);
        if (status == MembershipChangeStatus.Invalid || (status != MembershipChangeStatus.Accepted && !change.Force)) return Refused(status, error);
        LogIndex index = AppendAsLeader(EntryKind.Configuration, MembershipCodec.Encode(next));
        return new MembershipChangeResult(MembershipChangeStatus.Accepted, index, Term, error);
    }

    /// <summary>This leader's view of the members; empty on other members.</summary>
    public IReadOnlyList<MemberProgress> DescribeMembers()
    {
        List<MemberProgress> members = [];
        if (Role != RaftRole.Leader) return members;
        foreach (Member member in Membership.All())
        {
            MemberKind kind = !Membership.IsVoter(member.Id) ? MemberKind.Learner : Membership.Voters.Contains(member) ? MemberKind.Voter : MemberKind.Leaving;
            if (!_peers.TryGetValue(member.Id, out Progress? peer)) members.Add(new MemberProgress(member, kind, true, Durable, true, -1));
            else members.Add(new MemberProgress(member, kind, IsActive(peer.Id), peer.Match, IsCaughtUp(peer), peer.Snapshot is null ? -1 : peer.SnapshotOffset));
        }

        return members;
    }

    /// <summary>
    /// Whether a member may have no replica yet. Its id must be committed, because until then another member could get the same id. Voters count,
    /// too: if the node of an initial member was down when the group began, it does not create its replica by itself after a change of the members.
    /// </summary>
    /// <param name="id">The member.</param>
    public bool MayLackReplica(MemberId id) =>
        Role == RaftRole.Leader && Membership.Index <= Commit && _peers.TryGetValue(id, out Progress? peer) && peer.Match == LogIndex.Zero;

    private static MembershipChangeResult Refused(MembershipChangeStatus status, string? error) => new(status, default, default, error);

    /// <summary>Checks the conditions that only the leader knows: which members are active, and which have caught up.</summary>
    private MembershipChangeStatus CheckProgress(MembershipChange change, Membership next, out string? error)
    {
        error = null;
        if (!next.IsJoint) return MembershipChangeStatus.Accepted;
        foreach (MemberId id in change.Promote)
        {
            Progress peer = _peers[id];
            if (IsCaughtUp(peer)) continue;
            string learner = $"Learner {id} on {peer.Member.Node}";
            if (peer.Match == LogIndex.Zero)
            {
                // This applies even with Force. The learner may have no replica yet, and only a leader creates one; that leader's election might need the learner's vote.
                error = $"{learner} has no log yet, so it cannot be promoted. Start its node, and wait until it has caught up.";
                return MembershipChangeStatus.Invalid;
            }

            error = IsActive(id)
                ? $"{learner} has {peer.Match} of {Log.LastIndex} entries, too few for a voter. Promote it when it has caught up. If the change is forced, the group may be unable to commit until then."
                : $"{learner} does not answer. If the change is forced, the group may be unable to commit until it does.";
            return MembershipChangeStatus.NotCaughtUp;
        }

        if (Quorum.Has(next, IsActive)) return MembershipChangeStatus.Accepted;
        string missing = "";
        foreach (Member member in next.All())
            if (!IsActive(member.Id)) missing += $"{(missing.Length == 0 ? "" : ", ")}{member.Node} (member {member.Id})";
        error = $"No answer from {missing}. Without them the group would have no majority after this change. Start them again, or replace them first. "
            + "If the change is forced, the group cannot commit until enough of them are back. If they never return, the group and its data are lost.";
        return MembershipChangeStatus.NoQuorum;
    }

    private bool IsActive(MemberId id) => id == Self || (_peers.TryGetValue(id, out Progress? peer) && peer.QuietTicks < _options.ElectionTicks);

    /// <summary>Whether one round trip can bring it up to date (dissertation §4.2.1).</summary>
    private bool IsCaughtUp(Progress peer)
    {
        if (!IsActive(peer.Id) || peer.Probing || peer.Snapshot is not null || peer.Match < Log.BaseIndex) return false;
        // An empty log matches at index zero, so the answer to a heartbeat ends its probe before it has stored any entry.
        if (peer.Match == LogIndex.Zero) return false;
        long lacks = 0;
        for (LogIndex index = Log.LastIndex; index > peer.Match; index = index.Previous)
            if ((lacks += Log[index].Size) > _options.MaxAppendBytes) return false;
        return true;
    }

    /// <summary>Continues after a configuration was committed: the leader leaves a joint one, and members that are not in it stop.</summary>
    private void AdvanceMembership()
    {
        if (IsRemoved || Membership.Index > Commit) return;
        if (Membership.IsGone(Self)) StepDownIfRemoved();
        else if (Role == RaftRole.Leader && Membership.IsJoint && Log.TryTermAt(Commit, out Term term) && term == Term)
            AppendAsLeader(EntryKind.Configuration, MembershipCodec.Encode(Membership.Leave(Log.LastIndex.Next)));
    }

    /// <summary>
    /// Ends the leadership of a leader that removed itself. It leads until the change is committed (paper §6), and until it has applied and answered
    /// all accepted proposals. Then it tells the voter with the longest log to campaign at once. A hung disk delays this by an election timeout at
    /// most.
    /// </summary>
    private void StepDownIfRemoved()
    {
        if (Role == RaftRole.Leader)
        {
            if (Durable < Commit && _leavingTicks < _options.ElectionTicks) return;
            Progress? heir = null;
            foreach (Progress peer in _peers.Values)
                if (Membership.IsVoter(peer.Id) && (heir is null || peer.Match > heir.Match)) heir = peer;
            if (heir is not null) SendTimeoutNow(heir.Id);
        }

        BecomeRemoved();
    }

    private void BecomeRemoved()
    {
        BecomeFollower(Term, MemberId.None);
        (IsRemoved, _roleChanged) = (true, true);
    }

    /// <summary>
    /// Whether this member has a vote in a configuration that may still turn out to be in force: the latest one, or an earlier one while the latest is not committed. A member that is
    /// no voter in the latest configuration may be the only one whose log is long enough to lead (dissertation §4.2.2; transcript joint-left-behind). Example: 1 and 2 agree to
    /// remove 1, and only 1 has the entry that completes the change. 2 still needs the vote of 1, which 1 must refuse because its log is longer.
    /// </summary>
    private bool MayCampaign
    {
        get
        {
            for (int i = _configurations.Count - 1; i >= 0; i--)
            {
                if (_configurations[i].IsVoter(Self)) return true;
                if (_configurations[i].Index <= Commit) return false;
            }

            return false;
        }
    }

    /// <summary>A voter campaigns. A member without a vote sends a pre-vote, whose answer tells it whether it was removed.</summary>
    private void OnElectionTimeout()
    {
        if (!Leader.IsNone || Role == RaftRole.Candidate) Suspect(_electionElapsed);
        // The leader is silent. A member that cannot campaign itself must not stay loyal to it, or it would refuse its vote to those that can.
        if (!Leader.IsNone) ChangeRole(Role, MemberId.None);
        // A leader with a full disk soon transfers its leadership, and each election uses space in the log. So let another member campaign first.
        _letsOthersCampaign = _storageFull && !_letsOthersCampaign;
        if (_letsOthersCampaign)
        {
            ResetElectionTimer();
            return;
        }

        if (MayCampaign)
        {
            Campaign(forced: false);
            return;
        }

        ResetElectionTimer();
        if (IsRemoved) return;
        foreach (Member member in Membership.All())
        {
            // The pre-vote carries the current term, so nobody grants it and no term changes.
            if (member.Id == Self) continue;
            SendNow(new RaftMessage
            {
                Kind = MessageKind.RequestVote, From = Self, To = member.Id, Term = Term, PreVote = true, Index = Log.LastIndex, IndexTerm = Log.LastTerm,
                Sequence = ++_sequence,
            });
        }
    }

    /// <summary>
    /// Tells removed members of their removal, whatever their term, so that they cannot disturb the group (paper §6). Ids are never reused, so an id that is older than a committed
    /// configuration and not in it belongs to a removed member. A member that a lagging voter does not know yet has a newer id and is answered normally (etcd#3699).
    /// </summary>
    private bool AnswerIfRemoved(RaftMessage message)
    {
        if (message.Kind == MessageKind.RequestVoteReply && message.Removed)
        {
            BecomeRemoved();
            return true;
        }

        if (AnswerToRemoved(message) is not { } answer) return false;
        SendNow(answer);
        return true;
    }

    /// <summary>
    /// The answer to a removed member that asks for votes; null for other requests, and if this member does not know of a removal. The request may be addressed to a former
    /// member on this disk, because the removed member may know no other one.
    /// </summary>
    public RaftMessage? AnswerToRemoved(RaftMessage question)
    {
        ArgumentNullException.ThrowIfNull(question);
        if (question.Kind != MessageKind.RequestVote || !ConfigurationAt(Commit).IsGone(question.From)) return null;
        return new RaftMessage
        {
            Kind = MessageKind.RequestVoteReply, From = question.To, To = question.From, Term = Term, Sequence = question.Sequence, Context = question.Context,
            PreVote = question.PreVote, Removed = true,
        };
    }
}
