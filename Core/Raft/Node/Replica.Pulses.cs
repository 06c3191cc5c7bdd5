namespace Quorleans.Raft.Node;

// What the pulses of two nodes mean for a replica of a quiet group.
internal sealed partial class Replica
{
    // A follower reports a shortage in its answers to heartbeats, so it needs them.
    private bool IsQuiet => Quiet.IsQuiet && !_node.Memory.IsFull && !Health.IsBlocked && _diskQuota.Room == DiskRoom.Enough;

    /// <summary>Whether this is a quiet follower of a node. One that waits for a read index may have lost its leader.</summary>
    internal bool ExpectsPulsesOf(string node) => Failure is null && IsQuiet && !Core.AwaitsLeader && LeaderNode == node;

    internal void OnPulse(long nodeTimeMs)
    {
        Quiet.OnPulse(nodeTimeMs);
        Lease.Promise();
    }

    internal void OnPulseAnswered(MemberId follower, TimeSpan sent, long promiseMs)
    {
        Core.OnFollowerAlive(follower);
        Lease.OnPromise(follower, Core.Term, sent, promiseMs);
    }

    /// <summary>
    /// Sends a client to the leader. The client may have tried it already: a node can send pulses although its silo hangs. So the leader
    /// must show by a heartbeat that it works.
    /// </summary>
    private Outcome Redirect()
    {
        Quiet.End();
        return Answer(OutcomeStatus.NotLeader);
    }
}
