namespace Quorleans.Raft.Node;

/// <summary>An event for a node's loop. Other threads reach the log, the cores and the state machines only through events.</summary>
internal abstract class NodeEvent
{
    /// <summary>Handles the event. The loop passes itself, so that no event holds a reference to the log.</summary>
    internal abstract void Run(NodeLoop loop);

    /// <summary>Tells callers that nothing was done, because the node has stopped.</summary>
    /// <param name="reason">The error message.</param>
    internal abstract void Abandon(string reason);
}

/// <summary>An event for one replica. An exception stops only that replica.</summary>
/// <param name="port">The replica.</param>
internal abstract class ReplicaEvent(ReplicaPort port) : NodeEvent
{
    internal ReplicaPort Port { get; } = port;

    internal sealed override void Run(NodeLoop loop) => loop.Handle(this);

    /// <summary>Handles the event on a running replica.</summary>
    internal abstract void Run(Replica replica);

    /// <summary>Called instead if the replica has failed. Releases the event's resources.</summary>
    internal virtual void Abandon(Replica replica, string reason) => Abandon(reason);
}

/// <summary>The result of a function that runs on the loop. The caller also gets its exception.</summary>
internal sealed class CallResult<T>(TaskCreationOptions completion) : TaskCompletionSource<T>(completion)
{
    internal void Run<TArgument>(Func<TArgument, T> call, TArgument argument)
    {
        try
        {
            SetResult(call(argument));
        }
        catch (Exception e)
        {
            SetException(e);
        }
    }

    internal void Abandon(string reason) => TrySetException(new RaftRefusedException(reason));
}

/// <summary>A function that runs on the loop and returns a result to its caller.</summary>
internal sealed class LoopCall<T>(Func<NodeLoop, T> call, TaskCreationOptions completion) : NodeEvent
{
    private readonly CallResult<T> _result = new(completion);

    internal Task<T> Result => _result.Task;

    internal override void Run(NodeLoop loop) => _result.Run(call, loop);

    internal override void Abandon(string reason) => _result.Abandon(reason);
}

/// <summary>A function that runs on the loop with one replica.</summary>
internal sealed class ReplicaCall<T>(ReplicaPort port, Func<Replica, T> call, TaskCreationOptions completion) : ReplicaEvent(port)
{
    private readonly CallResult<T> _result = new(completion);

    internal Task<T> Result => _result.Task;

    internal override void Run(Replica replica) => _result.Run(call, replica);

    internal override void Abandon(string reason) => _result.Abandon(reason);
}

/// <summary>A peer's answer to a request that this replica sent at a time, by the clock of leases.</summary>
internal sealed class ReplyReceived(ReplicaPort port, RaftMessage reply, TimeSpan sent) : ReplicaEvent(port)
{
    internal override void Run(Replica replica) => replica.OnReply(reply, sent);

    internal override void Abandon(string reason) { }
}

/// <summary>A request of this replica that could not be delivered, or was refused.</summary>
internal sealed class Undelivered(ReplicaPort port, RaftMessage request) : ReplicaEvent(port)
{
    internal override void Run(Replica replica) => replica.OnUndelivered(request);

    internal override void Abandon(string reason) { }
}
