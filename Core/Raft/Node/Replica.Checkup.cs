namespace Quorleans.Raft.Node;

// Members exchange checkups for two purposes: to find an older copy (RollbackGuard), and to find a faster disk (SlowDiskHandover).
internal sealed partial class Replica
{
    /// <summary>Whether the replica has stopped because its node runs on an older copy of its data.</summary>
    internal bool IsOlderCopy { get; private set; }

    /// <summary>Stops the replica like one whose disk is lost. Only a new member may take its place.</summary>
    internal void StopAsOutdated(string finding)
    {
        IsOlderCopy = true;
        Fail($"Replica {Group} on {_node.Options.Node} has no vote until it is rebuilt. {finding}");
    }

    private void OnCheckup(RaftMessage checkup)
    {
        _slowDiskHandover.OnCheckup(checkup);
        if (!Survives(checkup)) return;
        Guard.OnCheckup(checkup);
        ReceiveHeldRequests();
    }

    /// <summary>Looks for proof of an older copy in a message, and returns whether the replica still runs.</summary>
    private bool Survives(RaftMessage message)
    {
        if (Guard.FindLoss(message) is { } loss) _node.OnOlderCopy(loss, mustStop: Guard.MayCatchUp(message) ? null : this);
        return Failure is null;
    }

    private void ReceiveHeldRequests()
    {
        while (Guard.TryRelease(out InboundRequest? request)) Receive(request);
    }
}
