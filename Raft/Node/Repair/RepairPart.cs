namespace Quorleans.Raft.Node;

/// <summary>A part of a replica whose jobs are short series of steps on other threads.</summary>
internal abstract class RepairPart(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private int _steps;

    /// <summary>Whether another thread works for it.</summary>
    internal bool IsBusy => _steps > 0;

    /// <summary>Runs a step on another thread, and then its sequel on the loop, also if the replica has failed meanwhile.</summary>
    protected void RunAside(Action<CancellationToken> work, Action<Exception?> sequel, bool writes = true)
    {
        _steps++;
        Node.RunAside(
            cancel =>
            {
                work(cancel);
                return new Stepped(this, sequel, null);
            },
            failure => new Stepped(this, sequel, failure),
            writes);
    }

    private sealed class Stepped(RepairPart owner, Action<Exception?> sequel, Exception? failure) : ReplicaEvent(owner.Replica)
    {
        internal override void Run(Replica replica) => End(failure);

        internal override void Abandon(Replica replica, string reason) => End(new OperationCanceledException(reason));

        internal override void Abandon(string reason)
        {
        }

        private void End(Exception? reason)
        {
            owner._steps--;
            sequel(reason);
        }
    }
}
