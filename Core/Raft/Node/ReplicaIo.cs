namespace Quorleans.Raft.Node;

/// <summary>
/// Connects a replica's parts and its state machine to the node's threads and transport. Every result returns as an event of the replica,
/// so no part has to know the replica or the loop.
/// </summary>
internal sealed class ReplicaIo(Replica replica, NodeLoop node) : IBackgroundIo, IFetchScheduler, IPeerSender, IDiskHost
{
    public void RunAside(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed, bool writes = true) =>
        node.RunAside(cancel => new Completed(replica, work(cancel)), failure => new Completed(replica, failed(failure)), writes);

    public void RunMerge(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed) =>
        node.RunMerge(cancel => new Completed(replica, work(cancel)), failure => new Completed(replica, failed(failure)));

    public void DeleteAside(Action delete) => node.DeleteAside(delete);

    public void Start(PendingFetch fetch)
    {
        for (int i = 0; i < fetch.Parts; i++)
        {
            int part = i;
            node.RunFetch(() =>
            {
                if (fetch.Read(part)) node.Post(new Fetched(replica, fetch));
            });
        }
    }

    public void Send(RaftMessage request) => node.Requests.Add(replica, request);

    public void OnDamaged(Exception reason) => node.Post(new DiskDamaged(replica, reason));

    private sealed class Completed(ReplicaPort port, Completion completion) : ReplicaEvent(port)
    {
        internal override void Run(Replica replica) => completion.Run();

        internal override void Abandon(Replica replica, string reason) => completion.Cancel(reason);

        internal override void Abandon(string reason) { } // the next start deletes the files
    }

    /// <summary>The last part of a fetch was read.</summary>
    private sealed class Fetched(ReplicaPort port, PendingFetch fetch) : ReplicaEvent(port)
    {
        internal override void Run(Replica replica) => replica.OnFetched(fetch);

        internal override void Abandon(Replica replica, string reason)
        {
            fetch.Discard();
            Abandon(reason);
        }

        internal override void Abandon(string reason) => fetch.Proposal?.Abandon(reason);
    }

    /// <summary>A block cannot be read.</summary>
    private sealed class DiskDamaged(ReplicaPort port, Exception damage) : ReplicaEvent(port)
    {
        internal override void Run(Replica replica) => replica.Repairer.OnDamaged(damage);

        internal override void Abandon(string reason) { }
    }
}
