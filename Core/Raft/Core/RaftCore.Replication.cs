namespace Quorleans.Raft;

// Log replication: paper §5.3 and §5.4.2. Fast back-up after a conflict: end of §5.3.
public sealed partial class RaftCore
{
    private int _heartbeatElapsed;
    private long _leaderTicks;
    private LogTime _leaderTimeBase;
    private LogTime _heardTime;

    /// <summary>The commit index that a leader sends. Followers can then tell if the leader returns without these entries.</summary>
    private LogIndex StoredCommit => LogIndex.Min(Commit, Durable);

    /// <summary>Records that a request was not delivered. Its content is sent again after a pause.</summary>
    /// <param name="member">The receiver.</param>
    /// <param name="sequence">The request's <see cref="RaftMessage.Sequence"/>.</param>
    public void OnUnreachable(MemberId member, long sequence)
    {
        if (Role != RaftRole.Leader || !_peers.TryGetValue(member, out Progress? peer)) return;
        if (peer.InFlight == sequence) peer.Lost(_options.HeartbeatTicks);
    }

    private void TickLeader()
    {
        _leaderTicks++;
        _leavingTicks = Membership.IsMember(Self) ? 0 : _leavingTicks + 1;
        // A transfer that takes longer than an election timeout has failed (dissertation §3.10).
        if (!_transferTarget.IsNone && ++_transferTicks >= CurrentElectionTicks) _transferTarget = MemberId.None;
        if (_electionElapsed >= _options.ElectionTicks)
        {
            _electionElapsed = 0;
            if (HasLostQuorum())
            {
                BecomeFollower(Term, MemberId.None);
                return;
            }
        }

        foreach (Progress peer in _peers.Values)
        {
            if (peer.QuietTicks != Progress.NeverHeard) peer.QuietTicks++;
            if (peer.PauseTicks > 0) peer.PauseTicks--;
            if (peer.InFlight != 0 && ++peer.InFlightTicks >= CurrentRetransmitTicks << peer.BackOff) peer.Unanswered();
        }

        TickReads();
        if (++_heartbeatElapsed < _options.HeartbeatTicks) return;
        _heartbeatElapsed = 0;
        SendHeartbeats();
    }

    private bool HasActiveQuorum()
    {
        bool active = Quorum.Has(Membership, id => id == Self || (_peers.TryGetValue(id, out Progress? peer) && peer.RecentlyActive));
        foreach (Progress peer in _peers.Values)
        {
            // The follower may never return, and its snapshot's file would be kept as long. If it returns, it gets the newest snapshot.
            // This check runs once in each configured timeout, so a node with a lengthened timeout must skip the first ones.
            if (!peer.RecentlyActive && peer.QuietTicks >= AddedElectionTicks) peer.EndSnapshot();
            peer.RecentlyActive = false;
        }

        return active;
    }

    private LogIndex AppendAsLeader(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        LogTime time = Now > Log.LastTime ? Now : Log.LastTime;
        LogEntry entry = new(Log.LastIndex.Next, Term, kind, time, payload);
        AppendToLog(entry);
        return entry.Index;
    }

    private void SendEntries()
    {
        foreach (Progress peer in _peers.Values)
        {
            if (!peer.IsReady) continue;
            if (peer.Next <= Log.BaseIndex || peer.Snapshot is not null)
            {
                SendSnapshotChunk(peer);
                continue;
            }

            if (peer.Next > Log.LastIndex && !peer.Probing) continue;
            SendAppend(peer, peer.Next.Previous, Log.Copy(peer.Next, peer.Shortfalls > 0 ? 1 : _options.MaxAppendBytes));
        }
    }

    private void SendAppend(Progress peer, LogIndex previous, LogEntry[] entries)
    {
        bool held = Log.TryTermAt(previous, out Term previousTerm);
        Invariant.Check(held, $"Entry {previous} before what is sent to {peer.Id} is not in the log ({Log.BaseIndex}..{Log.LastIndex}).");
        peer.Sent(++_sequence);
        peer.AppendedAt = _leaderTicks;
        PostponeHeartbeats();
        SendNow(new RaftMessage
        {
            Kind = MessageKind.AppendEntries, From = Self, To = peer.Id, Term = Term, Sequence = _sequence,
            Index = previous, IndexTerm = previousTerm, Entries = entries, Commit = StoredCommit, ReadRound = _readRound, Time = Now,
        });
        if (!peer.Probing && entries.Length > 0) peer.SentUpTo(entries[^1].Index);
    }

    // Entries reset a follower's timer, too. So heartbeats are due only when one of them has had none for an interval.
    private void PostponeHeartbeats()
    {
        long longestPause = 0;
        foreach (Progress peer in _peers.Values) longestPause = Math.Max(longestPause, _leaderTicks - peer.AppendedAt);
        _heartbeatElapsed = (int)Math.Min(_heartbeatElapsed, longestPause);
    }

    /// <summary>Sends an empty AppendEntries to all members, in addition to requests in flight.</summary>
    /// <param name="toQuiet">Whether followers that expect no heartbeats get one, too.</param>
    private void SendHeartbeats(bool toQuiet = false)
    {
        foreach (Progress peer in _peers.Values)
            if (toQuiet || !peer.Quiesced) SendHeartbeat(peer);
    }

    private void SendHeartbeat(Progress peer)
    {
        // Begin where the logs are known to match, so that the follower never refuses. It handles a heartbeat like any AppendEntries.
        bool known = Log.TryTermAt(peer.Match, out Term term);
        SendNow(new RaftMessage
        {
            Kind = MessageKind.AppendEntries, From = Self, To = peer.Id, Term = Term, Sequence = ++_sequence,
            Index = known ? peer.Match : LogIndex.Zero, IndexTerm = known ? term : Term.Zero,
            Commit = known ? LogIndex.Min(StoredCommit, peer.Match) : LogIndex.Zero, ReadRound = _readRound, Time = Now,
        });
    }

    private void StepAppendEntries(RaftMessage message)
    {
        Invariant.Check(Role != RaftRole.Leader, $"Two leaders in term {Term}: {Self} and {message.From}.");
        BecomeFollower(Term, message.From);
        if (message.Time > _heardTime) _heardTime = message.Time;
        bool heartbeat = message.Entries.Length == 0;
        LogIndex last = message.Index + message.Entries.Length;
        if (last < Commit)
        {
            // The message ends before the commit index. Every leader has the committed entries (paper §5.4), so they match.
            Acknowledge(message, LogIndex.Min(Commit, Durable), gated: false);
            return;
        }

        if (message.Index >= Commit && (!Log.TryTermAt(message.Index, out Term term) || term != message.IndexTerm))
        {
            RefuseAppend(message);
            return;
        }

        foreach (LogEntry entry in message.Entries)
        {
            bool held = Log.TryTermAt(entry.Index, out Term existing);
            if (entry.Index <= Commit)
            {
                // The entry may be part of a snapshot by now, but never a different one.
                Invariant.Check(!held || existing == entry.Term, $"Entry {entry.Index} of term {existing} is committed here, but {message.From} leads with {entry}.");
                continue;
            }

            if (held)
            {
                // Truncate only at a real conflict: an old, delayed message must not remove newer entries.
                if (existing == entry.Term) continue;
                TruncateLog(entry.Index);
            }

            AppendToLog(entry);
        }

        // Commit only up to the last entry that this message confirms, not to the end of the log.
        AdvanceCommitTo(LogIndex.Min(message.Commit, last));
        Acknowledge(message, heartbeat ? LogIndex.Min(last, Durable) : last, gated: !heartbeat);
    }

    private void Acknowledge(RaftMessage request, LogIndex match, bool gated)
    {
        RaftMessage reply = new()
        {
            Kind = MessageKind.AppendEntriesReply, From = Self, To = request.From, Term = Term, Sequence = request.Sequence, Context = request.Context,
            Accepted = true, Match = match, ReadRound = request.ReadRound,
        };
        if (gated && match > Durable) SendWhenDurable(reply);
        else SendWhenTermIsDurable(reply);
    }

    private void RefuseAppend(RaftMessage message)
    {
        LogIndex conflict = LogIndex.Min(message.Index, Log.LastIndex.Next);
        Term conflictTerm = Term.Zero;
        if (message.Index <= Log.LastIndex && Log.TryTermAt(message.Index, out conflictTerm))
            conflict = LogIndex.Max(Log.FirstOfTerm(message.Index, conflictTerm), Commit.Next);

        SendWhenTermIsDurable(new RaftMessage
        {
            Kind = MessageKind.AppendEntriesReply, From = Self, To = message.From, Term = Term, Sequence = message.Sequence, Context = message.Context,
            Index = message.Index, ConflictIndex = conflict, ConflictTerm = conflictTerm, ReadRound = message.ReadRound,
        });
    }

    private void StepAppendEntriesReply(RaftMessage message)
    {
        if (Role != RaftRole.Leader || !_peers.TryGetValue(message.From, out Progress? peer)) return;
        bool answersNewest = peer.Answered(message.Sequence);
        peer.ConfirmRound(message.ReadRound);
        if (message.Accepted)
        {
            Invariant.Check(message.Match <= Log.LastIndex, $"Member {peer.Id} acknowledges {message.Match}, beyond the leader's {Log.LastIndex}.");
            Matched(peer, message.Match, answersNewest);
        }
        else
        {
            // Only a request that was sent after the acknowledgement proves a loss. The pause lets the driver tell the follower first.
            if (message.Sequence > peer.MatchedAt && message.Index <= peer.Match) peer.HasLost(message.Index, _options.RetransmitTicks);
            peer.Refused(message.Index, BackUp(message));
        }

        ConfirmReads();
    }

    private void Matched(Progress peer, LogIndex match, bool answersNewest)
    {
        if (match > peer.Match) peer.MatchedAt = _sequence;
        if (peer.Matched(match, answersNewest)) AdvanceCommit();
        // The follower's disk is full. Single entries are enough to detect that it has space again.
        if (answersNewest && peer.TookFewer()) peer.PauseTicks = _options.RetransmitTicks << Math.Min(peer.Shortfalls, 3);
        if (_transferTarget == peer.Id && peer.Match == Log.LastIndex) SendTimeoutNow(peer.Id);
    }

    /// <summary>
    /// The next index to try after a refusal (paper, end of §5.3): if the leader has the conflicting term, after its last entry of that term;
    /// otherwise the follower's first entry of it. Each step skips a whole term.
    /// </summary>
    private LogIndex BackUp(RaftMessage refusal)
    {
        if (refusal.ConflictTerm == Term.Zero) return refusal.ConflictIndex;
        LogIndex mine = Log.LastAtMostTerm(refusal.Index, refusal.ConflictTerm);
        bool haveTerm = Log.TryTermAt(mine, out Term term) && term == refusal.ConflictTerm && mine > Log.BaseIndex;
        return haveTerm ? LogIndex.Max(mine.Next, refusal.ConflictIndex) : refusal.ConflictIndex;
    }

    private void AdvanceCommit()
    {
        long reached = Quorum.Reached(Membership, id => id == Self ? Durable.Value : _peers.TryGetValue(id, out Progress? peer) ? peer.Match.Value : 0);
        LogIndex index = new(Math.Min(reached, Log.LastIndex.Value));
        // Only entries of the current term are committed by counting replicas; earlier ones are committed with them (paper §5.4.2, figure 8).
        if (index <= Commit || !Log.TryTermAt(index, out Term term) || term != Term) return;
        AdvanceCommitTo(index);
    }

    private void AdvanceCommitTo(LogIndex index)
    {
        if (index <= Commit) return;
        Invariant.Check(index <= Log.LastIndex, $"Committing {index}, beyond the log's end {Log.LastIndex}.");
        Commit = index;
    }
}
