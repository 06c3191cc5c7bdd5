namespace Quorleans.Raft;

// Lets a driver skip idle groups, because thousands of them may share a node.
public sealed partial class RaftCore
{
    /// <summary>Whether <see cref="TakeOutput"/> would return any work. A driver need not call it otherwise.</summary>
    public bool HasOutput =>
        _outbox.Count > 0 || HasUnhandedWrites || _chunks.Count > 0 || _readStates.Count > 0 || _roleChanged || LogIndex.Min(Commit, Durable) > _applyHanded
        || (Role == RaftRole.Leader && (_readsWaiting.Count > 0 || Membership.IsJoint || !Membership.IsMember(Self) || HasEntriesToSend));

    private bool HasEntriesToSend
    {
        get
        {
            foreach (Progress peer in _peers.Values)
                if (peer.IsReady && (peer.Probing || peer.Snapshot is not null || peer.Next <= Log.LastIndex)) return true;
            return false;
        }
    }

    /// <summary>
    /// The number of ticks, at least 1, until <see cref="Tick"/> has work, unless a message arrives earlier. A driver may sleep that long and then
    /// make up for the ticks.
    /// </summary>
    public int IdleTicks
    {
        get
        {
            if (Role != RaftRole.Leader) return Math.Max(1, _electionTimeout - _electionElapsed);
            if (!_transferTarget.IsNone || _leavingTicks > 0 || AwaitsNarrowRound) return 1;
            int idle = Math.Min(_options.HeartbeatTicks - _heartbeatElapsed, _options.ElectionTicks - _electionElapsed);
            foreach (Progress peer in _peers.Values)
            {
                if (peer.PauseTicks > 0) idle = Math.Min(idle, peer.PauseTicks);
                if (peer.InFlight != 0) idle = Math.Min(idle, (CurrentRetransmitTicks << peer.BackOff) - peer.InFlightTicks);
            }

            return Math.Max(1, idle);
        }
    }

    /// <summary>
    /// Advances the election timer and a leader's log time before the messages of the last ticks are handled. Otherwise a member whose driver slept would refuse its
    /// vote although the leader is silent, and count the time before a heartbeat as time after it. A leader would stamp entries too early, and keys would expire early. After
    /// the messages, the driver must call <see cref="Tick"/> once for each of these ticks.
    /// </summary>
    /// <param name="ticks">The ticks since the last call of this method or <see cref="Tick"/>.</param>
    internal void Elapse(int ticks)
    {
        _electionElapsed += ticks;
        _ticksAhead += ticks;
    }

    /// <summary>
    /// Sends this leader's heartbeats now if they are due soon. A driver calls this when another group sends heartbeats, so that all groups share one
    /// message to each node.
    /// </summary>
    public void SendHeartbeatsEarly()
    {
        if (Role != RaftRole.Leader || _heartbeatElapsed * 2 < _options.HeartbeatTicks) return;
        _heartbeatElapsed = 0;
        SendHeartbeats();
    }

    /// <summary>Whether this leader has sent heartbeats at the last tick.</summary>
    public bool HasSentHeartbeats => Role == RaftRole.Leader && _heartbeatElapsed == 0 && _outbox.Count > 0;
}
