namespace Quorleans.Raft;

// Leader election: paper §5.2 and §5.4.1. PreVote and loyalty to a live leader: dissertation §9.6 and §4.2.3.
public sealed partial class RaftCore
{
    private readonly SortedList<MemberId, bool> _votes = [];
    private int _electionElapsed;
    private int _ticksAhead; // the future calls of Tick that _electionElapsed already includes
    private int _electionTimeout;
    private long _ownVoteVersion;
    private bool _campaignForced;
    private (Term Term, MemberId Leader) _termLeader;

    /// <summary>Starts an election at once, without waiting for the timeout: for the start of a group with one member, and for tests.</summary>
    public void StartElection() => Campaign(forced: false);

    /// <summary>Whether a leader was active within the last election timeout. This member then grants no votes to others.</summary>
    private bool IsLoyal => HasPromised || (!Leader.IsNone && (Role == RaftRole.Leader || _electionElapsed < _options.ElectionTicks));

    /// <summary>
    /// Whether a leader's lease may rest on this member. It then neither votes nor campaigns, in any term, unless a leader orders the
    /// election. The driver sets this by its clock.
    /// </summary>
    internal bool HasPromised { get; set; }

    /// <summary>The ticks for which the previous leader had been silent when this member gave it up. Only reports use it.</summary>
    internal int LeaderSilenceTicks { get; private set; }

    /// <summary>Handles a message of a later term.</summary>
    /// <returns>Whether the message needs further handling.</returns>
    private bool AdoptTerm(RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.RequestVote when !message.Forced && IsLoyal:
                SendNow(VoteReply(message, granted: false, Term));
                return false;
            case MessageKind.RequestVote when message.PreVote:
            case MessageKind.RequestVoteReply when message.PreVote && message.Accepted:
                // A pre-vote carries the term that the election would have. It changes nobody's term (dissertation §9.6).
                if (message.Kind == MessageKind.RequestVote) StepRequestVote(message);
                else StepRequestVoteReply(message);
                return false;
            case MessageKind.AppendEntries:
            case MessageKind.InstallSnapshot:
                BecomeFollower(message.Term, message.From);
                return true;
            default:
                BecomeFollower(message.Term, MemberId.None);
                return true;
        }
    }

    /// <summary>Answers a message of an earlier term, so that its sender learns the later one. Stale replies are ignored.</summary>
    private void AnswerStale(RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.RequestVote:
                SendWhenTermIsDurable(VoteReply(message, granted: false, Term));
                break;
            case MessageKind.AppendEntries:
                SendWhenTermIsDurable(Reply(message, MessageKind.AppendEntriesReply));
                break;
            case MessageKind.InstallSnapshot:
                SendWhenTermIsDurable(Reply(message, MessageKind.InstallSnapshotReply));
                break;
            case MessageKind.TimeoutNow:
                SendWhenTermIsDurable(Reply(message, MessageKind.TimeoutNowReply));
                break;
            case MessageKind.ReadIndex:
                SendWhenTermIsDurable(Reply(message, MessageKind.ReadIndexReply));
                break;
            default:
                break;
        }
    }

    private void Campaign(bool forced)
    {
        ResetElectionTimer();
        if (Role == RaftRole.Leader || IsRemoved || !MayCampaign || _storageStalled) return;
        if (HasPromised && !forced) return;
        _campaignForced = forced;
        // The leader ordered this election to transfer its leadership, so no pre-vote is needed.
        if (forced) BecomeCandidate();
        else BecomePreCandidate();
    }

    private void BecomePreCandidate()
    {
        ChangeRole(RaftRole.PreCandidate, MemberId.None);
        _votes.Clear();
        _votes[Self] = true;
        if (HasElectionQuorum())
        {
            BecomeCandidate();
            return;
        }

        AskForVotes(Term.Next, preVote: true);
    }

    private void BecomeCandidate()
    {
        SetHardState(Term.Next, Self);
        ChangeRole(RaftRole.Candidate, MemberId.None);
        ResetElectionTimer();
        _votes.Clear();
        // Its own vote counts when it is durable, like every other vote.
        _ownVoteVersion = _version + 1;
        AskForVotes(Term, preVote: false);
    }

    private void AskForVotes(Term term, bool preVote)
    {
        foreach (Member member in Membership.All())
        {
            // A learner's answer does not count. It is asked because it may be the only member left that knows of this member's removal.
            if (member.Id == Self || (!preVote && !Membership.IsVoter(member.Id))) continue;
            RaftMessage request = new()
            {
                Kind = MessageKind.RequestVote, From = Self, To = member.Id, Term = term, PreVote = preVote, Forced = _campaignForced,
                Index = Log.LastIndex, IndexTerm = Log.LastTerm, Sequence = ++_sequence,
            };
            // Send a real vote request only when the own vote is durable. After a crash, a candidate must not vote for another one in the same term.
            if (preVote) SendNow(request);
            else SendWhenDurable(request);
        }
    }

    private void CountOwnVote()
    {
        _votes[Self] = true;
        if (HasElectionQuorum()) BecomeLeader();
    }

    private void StepRequestVote(RaftMessage message)
    {
        if (!message.Forced && IsLoyal)
        {
            SendNow(VoteReply(message, granted: false, Term));
            return;
        }

        // Election restriction (paper §5.4.1): the candidate's log is at least as up to date as the voter's.
        bool upToDate = message.IndexTerm > Log.LastTerm || (message.IndexTerm == Log.LastTerm && message.Index >= Log.LastIndex);
        if (message.PreVote)
        {
            bool wouldGrant = message.Term > Term && upToDate;
            SendNow(VoteReply(message, wouldGrant, wouldGrant ? message.Term : Term));
            return;
        }

        bool grant = upToDate && (Vote.IsNone || Vote == message.From);
        if (grant)
        {
            SetHardState(Term, message.From);
            ResetElectionTimer();
        }

        SendWhenDurable(VoteReply(message, grant, Term));
    }

    private void StepRequestVoteReply(RaftMessage message)
    {
        bool expected = message.PreVote
            ? Role == RaftRole.PreCandidate && (!message.Accepted || message.Term == Term.Next)
            : Role == RaftRole.Candidate && message.Term == Term;
        if (!expected) return;
        _votes[message.From] = message.Accepted;
        if (HasElectionQuorum())
        {
            if (Role == RaftRole.PreCandidate) BecomeCandidate();
            else BecomeLeader();
        }
        else if (Quorum.Has(Membership, id => _votes.TryGetValue(id, out bool granted) && !granted))
        {
            BecomeFollower(Term, MemberId.None);
        }
    }

    private bool HasElectionQuorum() => Quorum.Has(Membership, id => _votes.TryGetValue(id, out bool granted) && granted);

    private void BecomeFollower(Term term, MemberId leader)
    {
        if (term > Term)
        {
            if (Role == RaftRole.Follower && !Leader.IsNone) Suspect(_electionElapsed);
            SetHardState(term, MemberId.None);
            // The same member may lead again. Its answers of the earlier term are ignored as stale, so these reads would wait forever.
            FailForwardedReads();
        }

        if (Role == RaftRole.Leader)
        {
            FailReads();
            _transferTarget = MemberId.None;
        }

        if (!leader.IsNone) _letsOthersCampaign = false;
        ChangeRole(RaftRole.Follower, leader);
        ResetElectionTimer();
    }

    private void BecomeLeader()
    {
        Invariant.Check(Role == RaftRole.Candidate, $"A {Role} cannot become leader.");
        _leaderTimeBase = Now;
        _leaderTicks = -_ticksAhead;
        ChangeRole(RaftRole.Leader, Self);
        _electionElapsed = 0;
        _heartbeatElapsed = 0;
        _failedQuorumChecks = 0;
        ResetReads();
        _peers.Clear();
        SyncPeers();
        // This entry lets the leader commit, and with it all earlier entries (paper §8).
        AppendAsLeader(EntryKind.Noop, default);
    }

    private void ChangeRole(RaftRole role, MemberId leader)
    {
        // The rules for votes exclude a second leader in a term. If there is one, stop.
        Invariant.Check(
            leader.IsNone || _termLeader.Term != Term || _termLeader.Leader == leader, $"Two leaders in term {Term}: {_termLeader.Leader} and {leader}.");
        if (!leader.IsNone) _termLeader = (Term, leader);
        if (role == Role && leader == Leader) return;
        if (!Leader.IsNone) LeaderSilenceTicks = Role == RaftRole.Leader ? 0 : _electionElapsed;
        if (leader != Leader) FailForwardedReads();
        (Role, Leader, _roleChanged) = (role, leader, true);
    }

    private void ResetElectionTimer()
    {
        _electionElapsed = 0;
        int leastTicks = Leader.IsNone ? CurrentElectionTicks : CurrentSilenceTicks;
        _electionTimeout = leastTicks + _random.Next(CurrentElectionTicks);
    }

    private RaftMessage VoteReply(RaftMessage request, bool granted, Term term) => new()
    {
        Kind = MessageKind.RequestVoteReply, From = Self, To = request.From, Term = term, Sequence = request.Sequence, Context = request.Context,
        PreVote = request.PreVote, Accepted = granted,
    };

    /// <summary>A refusal that contains only this member's term.</summary>
    private RaftMessage Reply(RaftMessage request, MessageKind kind) => new()
    {
        Kind = kind, From = Self, To = request.From, Term = Term, Sequence = request.Sequence, Context = request.Context,
    };
}
