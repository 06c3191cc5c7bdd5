using System.Diagnostics.CodeAnalysis;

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
internal sealed class RollbackGuard(RaftCore core, PeerRecords records, CheckupSender checkups, TurnClock clock, string node)
{
    private const int MostHeld = 16, ElectionsBetweenGreetings = 32;

    private readonly List<MemberId> _awaited = [];
    private readonly Queue<InboundRequest> _held = new();
    private long _askAt, _giveUpAt = long.MaxValue;

    /// <summary>Whether the replica waits for the voters' checkups. It neither votes, nor wins an election, nor acknowledges.</summary>
    internal bool IsWaiting => _awaited.Count > 0;

    /// <summary>The node's tick at which <see cref="Tick"/> has work.</summary>
    internal long DueAt => IsWaiting ? Math.Min(_askAt, _giveUpAt) : long.MaxValue;

    private bool HasContact => _giveUpAt != long.MaxValue;

    /// <summary>Begins to wait. Called for a replica that was loaded from the disk.</summary>
    internal void BeginWait()
    {
        foreach (Member member in core.Membership.All())
            if (member.Id != core.Self && core.Membership.IsVoter(member.Id)) _awaited.Add(member.Id);
    }

    internal void Tick()
    {
        if (clock.Ticks < DueAt) return;
        if (clock.Ticks >= _giveUpAt) _awaited.Clear();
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

        if (_held.Count == MostHeld) _held.Dequeue().Abandon($"Replica {core.Group} on {node} is starting.");
        _held.Enqueue(request);
        OnContact();
        return true;
    }

    /// <summary>Returns the next held request once the wait is over, which <see cref="Tick"/> and a checkup may cause.</summary>
    internal bool TryRelease([NotNullWhen(true)] out InboundRequest? request)
    {
        request = null;
        return !IsWaiting && _held.TryDequeue(out request);
    }

    /// <summary>Whether the core must not have a reply, because it would win an election with it.</summary>
    internal bool Withholds(RaftMessage reply) => IsWaiting && reply is { Kind: MessageKind.RequestVoteReply, Accepted: true };

    /// <summary>Notes what a reply proves. Called after the core has handled it.</summary>
    internal void OnReply(RaftMessage reply)
    {
        OnContact();
        if (reply.Kind == MessageKind.AppendEntriesReply) NoteFollower(reply);
        if (reply is { Kind: MessageKind.RequestVoteReply, Accepted: true, PreVote: false })
            records.Of(reply.From).Note(reply.Term, default);
    }

    /// <summary>Notes a checkup. Called after <see cref="FindLoss"/>, if the replica still runs.</summary>
    internal void OnCheckup(RaftMessage checkup)
    {
        records.Of(checkup.From).KnowsCheckups = true;
        // Only a reply is certain to be newer than this start.
        if (checkup.Kind == MessageKind.CheckupReply) _awaited.Remove(checkup.From);
        OnContact();
    }

    internal void AbandonAll(string reason)
    {
        _awaited.Clear();
        while (_held.TryDequeue(out InboundRequest? request)) request.Abandon(reason);
    }

    /// <summary>Describes the data that a checkup proves this replica to have lost; null if there is none.</summary>
    internal string? FindLoss(RaftMessage checkup)
    {
        bool hasEntry = checkup.Index <= core.Commit
            || (core.Log.TryTermAt(checkup.Index, out Term term) && (term == checkup.IndexTerm || checkup.IndexTerm == Term.Zero));
        if (hasEntry && checkup.Term <= core.Term) return null;
        string witness = core.Membership.TryGet(checkup.From, out Member member) ? member.Node : $"member {checkup.From}";
        return $"{witness} knows that it had stored {(hasEntry ? $"term {checkup.Term}" : $"entry {checkup.Index}")} of {core.Group.Name}";
    }

    // Earlier programs send a commit index that their own disk may lack. They refuse checkups, which tells them apart.
    private void NoteLeader(RaftMessage request)
    {
        PeerRecords.Peer leader = records.Of(request.From);
        leader.Note(request.Term, leader.KnowsCheckups ? request.Commit : LogIndex.Zero);
        if (leader.KnowsCheckups || clock.Ticks < leader.GreetAt) return;
        leader.GreetAt = clock.Ticks + (ElectionsBetweenGreetings * clock.ElectionTicks);
        checkups.Send(request.From);
    }

    private void NoteFollower(RaftMessage reply)
    {
        PeerRecords.Peer follower = records.Of(reply.From);
        bool isOurs = core.Role == RaftRole.Leader && reply.Term == core.Term;
        // A later leader may replace entries that are not committed.
        follower.Note(reply.Term, isOurs && reply.Accepted ? LogIndex.Min(reply.Match, core.Commit) : LogIndex.Zero);
        if (isOurs && !reply.Accepted && reply.Index > LogIndex.Zero && reply.ConflictIndex <= follower.Index)
            checkups.Send(reply.From);
    }

    // Until the first contact, the node's transport may not work yet.
    private void OnContact()
    {
        if (!IsWaiting || HasContact) return;
        _giveUpAt = clock.Ticks + clock.ElectionTicks;
        Ask();
    }

    private void Ask()
    {
        _askAt = clock.Ticks + (HasContact ? clock.HeartbeatTicks : clock.ElectionTicks);
        foreach (MemberId voter in _awaited) checkups.Send(voter);
    }
}
