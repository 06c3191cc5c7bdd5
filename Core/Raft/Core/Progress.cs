namespace Quorleans.Raft;

/// <summary>A leader's view of another member's log (paper, figure 2: nextIndex and matchIndex; states as in the dissertation §10.2).</summary>
internal sealed class Progress(Member member)
{
    internal const int NeverHeard = int.MaxValue;
    private const int MaxBackOff = 3;

    internal Member Member { get; set; } = member;

    internal MemberId Id => Member.Id;

    /// <summary>The follower's durable log equals the leader's up to this index. It decreases within a term only if the follower has lost data.</summary>
    internal LogIndex Match { get; private set; }

    /// <summary>The number of the leader's last request before <see cref="Match"/> advanced; the maximum while it is zero.</summary>
    internal long MatchedAt { get; set; } = long.MaxValue;

    /// <summary>The next entry to send; always above <see cref="Match"/>.</summary>
    internal LogIndex Next { get; private set; }

    /// <summary>Whether the leader does not know yet where the logs match. It then sends one message at a time and goes back after each refusal.</summary>
    internal bool Probing { get; private set; } = true;

    /// <summary>The number of the request with entries or a chunk that is in flight, or 0. There is one at a time, with all pending entries.</summary>
    internal long InFlight { get; private set; }

    /// <summary>Ticks since <see cref="InFlight"/> was sent.</summary>
    internal int InFlightTicks { get; set; }

    /// <summary>The leader's tick at which it last sent entries to the follower.</summary>
    internal long AppendedAt { get; set; } = int.MinValue;

    /// <summary>How often the retransmission timeout is doubled: once for each consecutive request without an answer, up to <see cref="MaxBackOff"/>.</summary>
    internal int BackOff { get; private set; }

    /// <summary>The number of consecutive answers without newly stored entries.</summary>
    internal int Shortfalls { get; private set; }

    /// <summary>Ticks before the next request after a failure.</summary>
    internal int PauseTicks { get; set; }

    /// <summary>Whether a request to the follower was lost. The leader then sends only heartbeats, until the follower answers.</summary>
    internal bool Silent { get; set; }

    /// <summary>Whether it answered since the last quorum check (dissertation §6.2).</summary>
    internal bool RecentlyActive { get; set; }

    /// <summary>Ticks since its last answer; <see cref="NeverHeard"/> if it has not answered this leader yet.</summary>
    internal int QuietTicks { get; set; } = NeverHeard;

    /// <summary>Whether it expects no heartbeats.</summary>
    internal bool Quiesced { get; set; }

    /// <summary>The newest read round that it confirmed in this term.</summary>
    internal long ReadRound { get; private set; }

    /// <summary>Whether it had answered the last confirmed read round when that reached its majority.</summary>
    internal bool ConfirmedInTime { get; set; }

    /// <summary>The snapshot that is being sent to it, or null.</summary>
    internal SnapshotMetadata? Snapshot { get; private set; }

    /// <summary>The offset of the next chunk to send.</summary>
    internal long SnapshotOffset { get; private set; }

    /// <summary>The sequence number of the first request with this chunk; 0 if the chunk was not sent.</summary>
    private long _chunkSince;

    internal bool IsReady => InFlight == 0 && PauseTicks == 0 && !Silent;

    internal void Reset(LogIndex next)
    {
        (Match, Next, Probing, InFlight, InFlightTicks, PauseTicks) = (LogIndex.Zero, next, true, 0, 0, 0);
        (Silent, RecentlyActive, QuietTicks, ReadRound, Snapshot, SnapshotOffset, BackOff, Shortfalls) = (false, false, NeverHeard, 0, null, 0, 0, 0);
    }

    internal void Sent(long sequence) => (InFlight, InFlightTicks, Quiesced) = (sequence, 0, false);

    internal void SentChunk(long sequence)
    {
        Sent(sequence);
        if (_chunkSince == 0) _chunkSince = sequence;
    }

    /// <summary>
    /// Whether the answer to an earlier request with the current chunk asks for another chunk. Such an answer must count. If each answer takes longer than
    /// the longest retransmission timeout, the newest request never has an answer.
    /// </summary>
    internal bool WantsOtherChunk(long sequence, long offset) => Snapshot is not null && _chunkSince != 0 && sequence >= _chunkSince && offset != SnapshotOffset;

    /// <summary>Sets the next chunk to send.</summary>
    internal void ContinueSnapshot(long offset) => (SnapshotOffset, _chunkSince, InFlight, InFlightTicks) = (offset, 0, 0, 0);

    /// <summary>Records that entries up to <paramref name="last"/> were sent. The next request begins after them, before they are acknowledged.</summary>
    internal void SentUpTo(LogIndex last) => Next = LogIndex.Max(Next, last.Next);

    /// <summary>Records an answer.</summary>
    /// <returns>Whether it answers the request in flight.</returns>
    internal bool Answered(long sequence)
    {
        (RecentlyActive, Silent, QuietTicks) = (true, false, 0);
        if (InFlight != sequence) return false;
        (InFlight, InFlightTicks, BackOff) = (0, 0, 0);
        return true;
    }

    internal void ConfirmRound(long round) => ReadRound = Math.Max(ReadRound, round);

    /// <summary>Records that its log matches up to <paramref name="index"/>.</summary>
    /// <param name="index">The acknowledged index.</param>
    /// <param name="answersNewest">Whether the answer is for the request in flight. The answer to a heartbeat does not end a probe at a later index.</param>
    /// <returns>Whether the match advanced.</returns>
    internal bool Matched(LogIndex index, bool answersNewest)
    {
        bool news = index > Match;
        if (news) (Match, BackOff, Shortfalls) = (index, 0, 0);
        if (answersNewest || Match.Next >= Next) Probing = false;
        Next = LogIndex.Max(Next, Match.Next);
        if (Snapshot is not null && Match >= Snapshot.Index) EndSnapshot();
        return news;
    }

    /// <summary>
    /// Returns to the first unacknowledged entry, after an answer to the newest request. A follower acknowledges all entries of a request, or none if
    /// its disk has no space for them.
    /// </summary>
    /// <returns>Whether there is such an entry.</returns>
    internal bool TookFewer()
    {
        if (Probing || Next <= Match.Next) return false;
        Next = Match.Next;
        Shortfalls++;
        return true;
    }

    /// <summary>
    /// Records that it lacks an entry that it has acknowledged, because its disk lost data or is an older copy. The leader then searches for the end of its log.
    /// </summary>
    internal void HasLost(LogIndex index, int pauseTicks) =>
        (Match, MatchedAt, Next, Probing, PauseTicks) = (LogIndex.Zero, long.MaxValue, index.Next, true, pauseTicks);

    /// <summary>Records that it refused the entry after <paramref name="previous"/>. The next request begins at <paramref name="next"/>.</summary>
    internal void Refused(LogIndex previous, LogIndex next)
    {
        // Ignore answers to anything but the newest attempt: they describe an earlier state.
        if (Probing ? previous != Next.Previous : previous <= Match) return;
        Next = LogIndex.Max(Match.Next, LogIndex.Min(next, previous));
        Probing = true;
    }

    /// <summary>
    /// Records that the request in flight timed out. It may still be in the network or in the memory of a follower whose disk hangs, which answers heartbeats. The next
    /// timeout is longer, to limit the number of copies.
    /// </summary>
    internal void Unanswered(int pauseTicks = 0)
    {
        Lost(pauseTicks);
        BackOff = Math.Min(BackOff + 1, MaxBackOff);
    }

    /// <summary>Records that the request in flight was lost. The next one begins after the last acknowledged entry.</summary>
    internal void Lost(int pauseTicks)
    {
        (InFlight, InFlightTicks, PauseTicks, Silent) = (0, 0, pauseTicks, true);
        (Next, Probing) = (Match.Next, true);
    }

    internal void EndSnapshot() => (Snapshot, SnapshotOffset, _chunkSince) = (null, 0, 0);

    internal void BeginSnapshot(SnapshotMetadata snapshot)
    {
        if (Snapshot != snapshot) (Snapshot, SnapshotOffset, _chunkSince) = (snapshot, 0, 0);
    }
}
