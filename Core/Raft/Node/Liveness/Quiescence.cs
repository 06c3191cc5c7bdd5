namespace Quorleans.Raft.Node;

/// <summary>
/// A replica's side of a quiet group. The leader of an idle group marks a heartbeat as its last one. A follower that has nothing to report
/// agrees. From then on, the pulses between their nodes take the place of heartbeats (<see cref="NodePulses"/>).
/// </summary>
/// <remarks>
/// No timer stops. If the two sides disagree or a pulse is lost, the leader sends heartbeats again, and if it is dead, the follower's
/// election timeout expires as usual.
/// </remarks>
internal sealed class Quiescence(RaftCore core, NodeLinks links, TurnClock clock, int tickMs)
{
    private (Term Term, MemberId Leader, LogIndex Index)? _agreed;
    private long _logTimeLeadMs; // the group's log time less the time of the leader's node
    private long _readRoundAtPulse;

    /// <summary>Whether this leader's group has been without work for an election timeout.</summary>
    private bool IsIdle => core.Role == RaftRole.Leader && core.IsSettled
        && core.Now.Milliseconds - core.Log.LastTime.Milliseconds >= clock.ElectionTicks * tickMs;

    /// <summary>Whether this follower expects no heartbeats.</summary>
    internal bool IsQuiet => _agreed == (core.Term, core.Leader, core.Log.LastIndex) && core.Role == RaftRole.Follower && core.IsSettled;

    /// <summary>
    /// Whether this leader may go on without heartbeats. Called once for each pulse. A round of reads that has lasted since the last pulse
    /// shows that Raft's own messages fail, which pulses must not hide.
    /// </summary>
    internal bool MayPulse()
    {
        bool isStuck = core.ReadRounds.Confirmed < _readRoundAtPulse;
        _readRoundAtPulse = core.ReadRounds.Begun;
        return IsIdle && !isStuck;
    }

    /// <summary>Marks a leader's heartbeat as its last one, if the follower has everything, and its node answers pulses.</summary>
    internal RaftMessage Mark(RaftMessage request) =>
        request.Kind == MessageKind.AppendEntries && request.Commit == core.Log.LastIndex && request.Entries.Length == 0 && IsIdle
        && core.Membership.TryGet(request.To, out Member to) && links.IsUp(to.Node)
            ? request.AsLastHeartbeat(clock.Ticks * tickMs)
            : request;

    /// <summary>Notes a request that the core has handled. All but a last heartbeat end the quiet.</summary>
    internal void OnRequest(RaftMessage request)
    {
        _agreed = null;
        if (request.NodeTimeMs is not { } nodeTime) return;
        (_agreed, _logTimeLeadMs) = ((request.Term, request.From, request.Index), request.Time.Milliseconds - nodeTime);
    }

    /// <summary>Notes a follower's answer that the core has handled.</summary>
    internal void OnReply(RaftMessage reply)
    {
        if (reply.Term == core.Term) core.SetQuiet(reply.From, reply.IsQuiet && reply.Match == core.Log.LastIndex);
    }

    /// <summary>Lets this follower expect heartbeats again. The next pulse tells the leader.</summary>
    internal void End() => _agreed = null;

    /// <summary>Handles a pulse of the leader's node like a heartbeat.</summary>
    internal void OnPulse(long nodeTimeMs) => core.OnLeaderAlive(new LogTime(nodeTimeMs + _logTimeLeadMs));

    /// <summary>A hash of what a leader and a quiet follower must agree on. Both get the same number.</summary>
    internal long Fingerprint(MemberId follower)
    {
        ulong hash = 0;
        foreach (char letter in core.Group.Name) Add(letter);
        ReadOnlySpan<long> numbers = [core.Group.Incarnation, core.Term.Value, core.Leader.Value, follower.Value, core.Log.LastIndex.Value];
        foreach (long number in numbers) Add(number);
        return (long)(hash >> 1);

        void Add(long number) => hash = new SplitMix64(hash ^ (ulong)number).Next();
    }
}
