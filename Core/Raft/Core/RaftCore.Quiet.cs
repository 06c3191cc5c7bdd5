namespace Quorleans.Raft;

// Quiet groups: the driver learns in another way that leader and followers are alive, and the leader sends them no heartbeats.
public sealed partial class RaftCore
{
    /// <summary>Whether this member has stored and committed its whole log, and waits for nothing.</summary>
    internal bool IsSettled =>
        Commit == Log.LastIndex && Durable == Commit && !_storageStalled && !_storageFull && _transferTarget.IsNone && !IsRemoved;

    /// <summary>Whether this follower waits for a read index.</summary>
    internal bool AwaitsLeader => _forwarded.Count > 0;

    /// <summary>This leader's last round of reads that has begun, and the last one that a majority has confirmed.</summary>
    internal (long Begun, long Confirmed) ReadRounds => (_readRound, _confirmedRound);

    internal bool HasQuietFollowers
    {
        get
        {
            foreach (Progress peer in _peers.Values)
                if (peer.Quiesced) return Role == RaftRole.Leader;
            return false;
        }
    }

    internal bool IsQuiet(MemberId follower) =>
        Role == RaftRole.Leader && _peers.TryGetValue(follower, out Progress? peer) && peer.Quiesced;

    /// <summary>Stops or resumes the regular heartbeats to a follower. New entries resume them, too.</summary>
    internal void SetQuiet(MemberId follower, bool isQuiet)
    {
        if (_peers.TryGetValue(follower, out Progress? peer)) peer.Quiesced = isQuiet;
    }

    /// <summary>Resumes this leader's heartbeats, beginning now.</summary>
    internal void Wake()
    {
        foreach (Progress peer in _peers.Values) peer.Quiesced = false;
        _heartbeatElapsed = 0;
        SendHeartbeats();
    }

    /// <summary>Counts like the answer to a heartbeat, but confirms no read.</summary>
    internal void OnFollowerAlive(MemberId follower)
    {
        if (Role == RaftRole.Leader && _peers.TryGetValue(follower, out Progress? peer)) (peer.RecentlyActive, peer.QuietTicks) = (true, 0);
    }

    /// <summary>Counts like a heartbeat with the leader's log time.</summary>
    internal void OnLeaderAlive(LogTime time)
    {
        if (time > _heardTime) _heardTime = time;
        AdaptiveTimeout?.OnSilenceEnded(_electionElapsed);
        ResetElectionTimer();
    }
}
