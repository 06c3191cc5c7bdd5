namespace Quorleans.Raft;

// Linearizable reads that are not logged: ReadIndex (dissertation §6.4), in rounds that many reads share.
public sealed partial class RaftCore
{
    private readonly List<PendingRead> _readsWaiting = [];
    private readonly Queue<ReadBatch> _readBatches = new();
    private readonly List<ReadState> _readStates = [];
    private readonly List<long> _forwarded = [];
    private readonly List<long> _forwardNext = [];
    private long _readRound;
    private long _confirmedRound;
    private long _forwardSequence;
    private int _readCount;

    // The last round that all followers were sent, and whether a round has begun since the last tick.
    private long _broadcastRound;
    private bool _hasRoundInTick;

    /// <summary>A read of this node's driver, or a follower's request for a read index.</summary>
    private readonly record struct PendingRead(long Context, RaftMessage? Request);

    /// <summary>The reads of one round. The leader numbers the rounds, because numbers chosen by callers can repeat (etcd#20418).</summary>
    private readonly record struct ReadBatch(long Round, LogIndex Index, PendingRead[] Reads);

    /// <summary>Whether this leader needs neither a round nor a promise for a read, because it is its own majority.</summary>
    internal bool LeadsAlone => MayHoldLease && !Membership.IsJoint && Membership.Voters is [var only] && only.Id == Self;

    /// <summary>Requests a read index. The result is a <see cref="ReadState"/> with the same context.</summary>
    /// <param name="context">The driver's number for the read; never reused.</param>
    /// <param name="isUrgent">Whether the cluster itself needs the read. Twice as many of these may wait.</param>
    /// <returns>False if too many reads wait; then there is no result.</returns>
    public bool RequestRead(long context, bool isUrgent = false)
    {
        if (_readCount >= (isUrgent ? 2L : 1) * _options.MaxPendingReads) return false;
        if (Role == RaftRole.Leader)
        {
            _readCount++;
            _readsWaiting.Add(new PendingRead(context, null));
        }
        else if (Leader.IsNone)
        {
            _readStates.Add(new ReadState(context, false, default));
        }
        else
        {
            _readCount++;
            _forwardNext.Add(context);
            ForwardReads();
        }

        return true;
    }

    /// <summary>Records that this member's ReadIndex request was not delivered, or not answered in time.</summary>
    /// <param name="sequence">The request's <see cref="RaftMessage.Sequence"/>.</param>
    public void OnReadIndexLost(long sequence)
    {
        if (_forwardSequence == sequence) FailForwardedReads();
    }

    /// <summary>Whether reads wait for a round.</summary>
    internal bool HasWaitingReads => _readsWaiting.Count > 0;

    /// <summary>
    /// Whether this member may rely on its followers' promises. Its commit index must be the group's. After it has told a member to
    /// campaign, the promises of this term are void for good, because that message may arrive at any time.
    /// </summary>
    internal bool MayHoldLease => Role == RaftRole.Leader && _abdicatedIn != Term && Log.TryTermAt(Commit, out Term own) && own == Term;

    /// <summary>
    /// Confirms this node's waiting reads without a round (dissertation §6.4.1). The driver has seen the lease hold after they arrived.
    /// A follower's read keeps its round, whose heartbeat brings it the commit index.
    /// </summary>
    internal void ConfirmReadsByLease()
    {
        foreach (PendingRead waiting in _readsWaiting)
            if (waiting.Request is null) EndRead(waiting, confirmed: true, Commit);
        _readsWaiting.RemoveAll(static waiting => waiting.Request is null);
    }

    /// <summary>
    /// Whether <see cref="Commit"/> is a read index without a round. The driver has seen a follower in a term after the read had begun.
    /// If that is this leader's term, and the two are a majority, no later leader had been elected by then.
    /// </summary>
    internal bool IsConfirmedBy(MemberId witness, Term witnessed) =>
        Role == RaftRole.Leader && witnessed == Term && Log.TryTermAt(Commit, out Term committed) && committed == Term
        && Quorum.Has(Membership, member => member == Self || member == witness);

    /// <summary>Whether a round waits that only some followers were sent. The next tick sends it to all.</summary>
    private bool AwaitsNarrowRound => _readRound > Math.Max(_confirmedRound, _broadcastRound);

    /// <summary>Starts a round for the waiting reads, if the leader has committed an entry of its own term (dissertation §6.4).</summary>
    private void StartReadRound()
    {
        if (_readsWaiting.Count == 0 || _readRound - _confirmedRound >= _options.MaxReadRounds) return;
        if (!Log.TryTermAt(Commit, out Term term) || term != Term) return;
        _readBatches.Enqueue(new ReadBatch(++_readRound, Commit, [.. _readsWaiting]));

        // The first round of a tick finds the fastest majority, and the further ones go only to that. A follower's read needs the
        // heartbeat, which brings it the commit index.
        bool isNarrow = _hasRoundInTick && _readsWaiting.TrueForAll(static read => read.Request is null)
            && Quorum.Has(Membership, member => member == Self || _peers.GetValueOrDefault(member) is { ConfirmedInTime: true });
        _readsWaiting.Clear();
        _hasRoundInTick = true;
        if (isNarrow) SendNarrowRound();
        else BroadcastRound();
        ConfirmReads(); // a single voter is its own majority
    }

    private void SendNarrowRound()
    {
        foreach (Progress peer in _peers.Values)
            if (peer.ConfirmedInTime) SendHeartbeat(peer);
    }

    private void BroadcastRound()
    {
        (_broadcastRound, _heartbeatElapsed) = (_readRound, 0);
        SendHeartbeats(toQuiet: true);
    }

    private void TickReads()
    {
        _hasRoundInTick = AwaitsNarrowRound;
        if (AwaitsNarrowRound) BroadcastRound();
    }

    private void ConfirmReads()
    {
        if (_readBatches.Count == 0) return;
        long reached = Quorum.Reached(Membership, id => id == Self ? long.MaxValue : _peers.TryGetValue(id, out Progress? peer) ? peer.ReadRound : 0);
        while (_readBatches.TryPeek(out ReadBatch batch) && batch.Round <= reached)
        {
            _readBatches.Dequeue();
            _confirmedRound = batch.Round;
            foreach (Progress follower in _peers.Values) follower.ConfirmedInTime = follower.ReadRound >= batch.Round;
            foreach (PendingRead read in batch.Reads) EndRead(read, confirmed: true, batch.Index);
        }
    }

    private void EndRead(PendingRead read, bool confirmed, LogIndex index)
    {
        _readCount--;
        if (read.Request is not { } request) _readStates.Add(new ReadState(read.Context, confirmed, index));
        else SendNow(ReadReply(request, confirmed, index));
    }

    private void FailReads()
    {
        foreach (PendingRead read in _readsWaiting) EndRead(read, confirmed: false, default);
        _readsWaiting.Clear();
        while (_readBatches.TryDequeue(out ReadBatch batch))
            foreach (PendingRead read in batch.Reads) EndRead(read, confirmed: false, default);
    }

    private void ResetReads() => (_readRound, _confirmedRound, _broadcastRound) = (0, 0, 0);

    private void StepReadIndex(RaftMessage message)
    {
        if (Role != RaftRole.Leader || _readCount >= _options.MaxPendingReads)
        {
            SendNow(ReadReply(message, confirmed: false, default));
            return;
        }

        _readCount++;
        _readsWaiting.Add(new PendingRead(0, message));
    }

    /// <summary>Sends a follower's reads to the leader, one request at a time. Reads that arrive meanwhile share the next request.</summary>
    private void ForwardReads()
    {
        if (_forwarded.Count > 0 || _forwardNext.Count == 0) return;
        Move(_forwardNext, _forwarded);
        _forwardSequence = ++_sequence;
        SendNow(new RaftMessage { Kind = MessageKind.ReadIndex, From = Self, To = Leader, Term = Term, Sequence = _forwardSequence });
    }

    private void StepReadIndexReply(RaftMessage message)
    {
        if (message.Sequence != _forwardSequence || _forwarded.Count == 0) return;
        foreach (long context in _forwarded) _readStates.Add(new ReadState(context, message.Accepted, message.Index));
        _readCount -= _forwarded.Count;
        _forwarded.Clear();
        ForwardReads();
    }

    private void FailForwardedReads()
    {
        Move(_forwardNext, _forwarded);
        foreach (long context in _forwarded) _readStates.Add(new ReadState(context, false, default));
        _readCount -= _forwarded.Count;
        _forwarded.Clear();
        _forwardSequence = 0;
    }

    private RaftMessage ReadReply(RaftMessage request, bool confirmed, LogIndex index) => new()
    {
        Kind = MessageKind.ReadIndexReply, From = Self, To = request.From, Term = Term, Sequence = request.Sequence, Context = request.Context,
        Accepted = confirmed, Index = index,
    };
}
