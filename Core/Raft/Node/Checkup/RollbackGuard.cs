using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Raft.Node;

/// <summary>
/// Finds out whether a member is an older copy of itself. Each replica remembers what the others have stored for good: their terms, and
/// committed entries. It tells them in a <see cref="MessageKind.Checkup"/>, and the receiver compares that with its own log. These facts
/// stay true, so a late or repeated message causes no false alarm.
/// </summary>
/// <remarks>
/// After a start, a replica asks the voters first, and holds back all their requests. It stops waiting for silent voters an election
/// timeout after it has heard any member, because it may be needed for a majority. The only voter asks its learners, which may be voters by
/// now. It serves meanwhile, but sends them nothing else.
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

    internal bool IsOnlyVoter => core.Membership is { IsJoint: false, Voters: [var only] } && only.Id == core.Self;

    /// <summary>Begins to wait. Called for a replica that was loaded from the disk.</summary>
    internal void BeginWait()
    {
        foreach (Member member in core.Membership.All())
            if (member.Id != core.Self && (IsOnlyVoter || core.Membership.IsVoter(member.Id))) _awaited.Add(member.Id);
    }

    internal void Tick()
    {
        if (clock.Ticks < DueAt) return;
        _awaited.RemoveAll(IsRemoved);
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

    /// <summary>Whether a request must not be sent yet. A copy that has elected itself would spread its entries with it.</summary>
    internal bool Blocks(RaftMessage request) => IsWaiting && IsFromLeader(request) && _awaited.Contains(request.To);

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

    /// <summary>Describes the data that a request or a checkup's reply proves this replica to have lost; null if there is none.</summary>
    internal string? FindLoss(RaftMessage message)
    {
        if (IsOnlyVoter)
        {
            // No member is added and no leader is elected without the only voter's disk. These proofs need no memory of a witness.
            if (message.From >= core.Membership.NextId) return $"{core.Group.Name} has a member {message.From} that it does not know";
            if (IsFromLeader(message) && (message.Term > core.Term || (message.Term == core.Term && core.Role == RaftRole.Leader)))
                return $"{NameOf(message.From)} leads {core.Group.Name} without its vote";
        }

        return message.Kind is MessageKind.Checkup or MessageKind.CheckupReply ? Compare(message) : null;
    }

    /// <summary>
    /// Whether the replica may go on after a proven loss: the witness needs its vote, and a leader can send it the entries again. The only
    /// voter has no other leader, and no leader replaces a committed entry.
    /// </summary>
    internal bool MayCatchUp(RaftMessage proof) => !proof.IsDispensable && !IsOnlyVoter && (proof.Index > core.Commit || HasEntry(proof));

    private static bool IsFromLeader(RaftMessage message) => message.Kind is MessageKind.AppendEntries or MessageKind.InstallSnapshot;

    private string? Compare(RaftMessage checkup)
    {
        bool hasEntry = HasEntry(checkup);
        if (hasEntry && checkup.Term <= core.Term) return null;
        string lost = hasEntry ? $"term {checkup.Term}" : $"entry {checkup.Index}";
        return $"{NameOf(checkup.From)} knows that it had stored {lost} of {core.Group.Name}";
    }

    private bool HasEntry(RaftMessage checkup) => core.Log.TryTermAt(checkup.Index, out Term term)
        ? term == checkup.IndexTerm || checkup.IndexTerm == Term.Zero
        : checkup.Index <= core.Commit;

    private bool IsRemoved(MemberId id) => !core.Membership.IsMember(id);

    private string NameOf(MemberId id) => core.Membership.TryGet(id, out Member member) ? member.Node : $"member {id}";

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
