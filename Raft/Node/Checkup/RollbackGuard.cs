namespace Quorleans.Raft.Node;

/// <summary>
/// Finds out whether a member is an older copy of itself. Each replica remembers what the others have stored for good: their terms, and
/// committed entries. It tells them in a <see cref="MessageKind.Checkup"/>, and the receiver compares that with its own log. These facts
/// stay true, so a late or repeated message causes no false alarm.
/// </summary>
/// <remarks>
/// After a start, a replica asks the voters first, and holds back all their requests. It stops waiting for silent voters an election
/// timeout after it has heard any member, because it may be needed for a majority.
/// </remarks>
internal sealed class RollbackGuard(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private const int MostHeld = 16, MostPeers = 64, ElectionsBetweenGreetings = 32;

    private readonly Dictionary<MemberId, Peer> _peers = [];
    private readonly List<MemberId> _awaited = [];
    private readonly Queue<InboundRequest> _held = new();
    private long _askAt, _giveUpAt = long.MaxValue;

    /// <summary>Whether the replica waits for the voters' checkups. It neither votes, nor wins an election, nor acknowledges.</summary>
    internal bool IsWaiting => _awaited.Count > 0;

    /// <summary>The node's tick at which <see cref="Tick"/> has work.</summary>
    internal long DueAt => IsWaiting ? Math.Min(_askAt, _giveUpAt) : long.MaxValue;

    private bool HasContact => _giveUpAt != long.MaxValue;

    /// <summary>The highest term, and the last committed entry, that a member is known to have stored.</summary>
    internal (Term Term, LogIndex Index) StoredBy(MemberId id) =>
        _peers.TryGetValue(id, out Peer? peer) ? (peer.Term, peer.Index) : default;

    /// <summary>Begins to wait. Called for a replica that was loaded from the disk.</summary>
    internal void BeginWait()
    {
        foreach (Member member in Core.Membership.All())
            if (member.Id != Core.Self && Core.Membership.IsVoter(member.Id)) _awaited.Add(member.Id);
    }

    internal void Tick()
    {
        if (Node.Ticks < DueAt) return;
        if (Node.Ticks >= _giveUpAt) EndWait();
        else Ask();
    }

    /// <summary>Keeps a request until the wait ends. Otherwise it notes what the request proves.</summary>
    internal bool TryHold(InboundRequest request)
    {
        if (!IsWaiting)
        {
            if (request.Message.Kind == MessageKind.AppendEntries) NoteLeader(request.Message);
            return false;
        }

        if (_held.Count == MostHeld) _held.Dequeue().Abandon($"Replica {Group} on {Node.Options.Node} is starting.");
        _held.Enqueue(request);
        OnContact();
        return true;
    }

    /// <summary>Whether the core must not have a reply, because it would win an election with it.</summary>
    internal bool Withholds(RaftMessage reply) => IsWaiting && reply is { Kind: MessageKind.RequestVoteReply, Accepted: true };

    /// <summary>Notes what a reply proves. Called after the core has handled it.</summary>
    internal void OnReply(RaftMessage reply)
    {
        OnContact();
        if (reply.Kind == MessageKind.AppendEntriesReply) NoteFollower(reply);
        if (reply is { Kind: MessageKind.RequestVoteReply, Accepted: true, PreVote: false }) PeerOf(reply.From).Note(reply.Term, default);
    }

    internal void OnCheckup(RaftMessage checkup)
    {
        PeerOf(checkup.From).KnowsCheckups = true;
        if (FindLoss(checkup) is { } loss) Node.OnOlderCopy(loss);
        if (Replica.Failure is not null) return;
        // Only a reply is certain to be newer than this start.
        if (checkup.Kind == MessageKind.CheckupReply && _awaited.Remove(checkup.From) && !IsWaiting) EndWait();
        OnContact();
    }

    internal void AbandonAll(string reason)
    {
        _awaited.Clear();
        while (_held.TryDequeue(out InboundRequest? request)) request.Abandon(reason);
    }

    private string? FindLoss(RaftMessage checkup)
    {
        bool hasEntry = checkup.Index <= Core.Commit
            || (Core.Log.TryTermAt(checkup.Index, out Term term) && (term == checkup.IndexTerm || checkup.IndexTerm == Term.Zero));
        if (hasEntry && checkup.Term <= Core.Term) return null;
        string witness = Core.Membership.TryGet(checkup.From, out Member member) ? member.Node : $"member {checkup.From}";
        return $"{witness} knows that it had stored {(hasEntry ? $"term {checkup.Term}" : $"entry {checkup.Index}")} of {Group.Name}";
    }

    // Earlier programs send a commit index that their own disk may lack. They refuse checkups, which tells them apart.
    private void NoteLeader(RaftMessage request)
    {
        Peer leader = PeerOf(request.From);
        leader.Note(request.Term, leader.KnowsCheckups ? request.Commit : LogIndex.Zero);
        if (leader.KnowsCheckups || Node.Ticks < leader.GreetAt) return;
        leader.GreetAt = Node.Ticks + (ElectionsBetweenGreetings * Node.Options.Raft.ElectionTicks);
        Replica.SendCheckup(request.From);
    }

    private void NoteFollower(RaftMessage reply)
    {
        Peer follower = PeerOf(reply.From);
        bool isOurs = Core.Role == RaftRole.Leader && reply.Term == Core.Term;
        // A later leader may replace entries that are not committed.
        follower.Note(reply.Term, isOurs && reply.Accepted ? LogIndex.Min(reply.Match, Core.Commit) : LogIndex.Zero);
        if (isOurs && !reply.Accepted && reply.Index > LogIndex.Zero && reply.ConflictIndex <= follower.Index)
            Replica.SendCheckup(reply.From);
    }

    // Until the first contact, the node's transport may not work yet.
    private void OnContact()
    {
        if (!IsWaiting || HasContact) return;
        _giveUpAt = Node.Ticks + Node.Options.Raft.ElectionTicks;
        Ask();
    }

    private void Ask()
    {
        _askAt = Node.Ticks + (HasContact ? Node.Options.Raft.HeartbeatTicks : Node.Options.Raft.ElectionTicks);
        foreach (MemberId voter in _awaited) Replica.SendCheckup(voter);
    }

    private void EndWait()
    {
        _awaited.Clear();
        while (_held.TryDequeue(out InboundRequest? request)) Replica.Receive(request);
    }

    private Peer PeerOf(MemberId id)
    {
        if (_peers.TryGetValue(id, out Peer? peer)) return peer;
        if (_peers.Count >= MostPeers)
            foreach (MemberId former in _peers.Keys)
                if (!Core.Membership.IsMember(former)) _peers.Remove(former);
        return _peers[id] = new Peer();
    }

    private sealed class Peer
    {
        public Term Term { get; private set; }

        public LogIndex Index { get; private set; }

        public bool KnowsCheckups { get; set; }

        public long GreetAt { get; set; }

        public void Note(Term term, LogIndex index) => (Term, Index) = (term > Term ? term : Term, LogIndex.Max(Index, index));
    }
}
