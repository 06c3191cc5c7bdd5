using System.Collections.Concurrent;

namespace Quorleans.Raft.Node;

/// <summary>
/// The only connection between a node's loop and other threads. It contains events, ticks and the log's completions. Any thread may use it, and it
/// gives no access to the log.
/// </summary>
internal sealed class NodeInbox(INodeScheduler scheduler)
{
    private readonly ConcurrentQueue<NodeEvent> _events = new();
    private int _scheduled;
    private int _ticksDue;
    private int _logCompleted;
    private int _stopped;
    private volatile string? _stopReason;

    /// <summary>The loop. Set before the first event.</summary>
    internal IThreadPoolWorkItem Loop { get; set; } = null!;

    /// <summary>How tasks of this node's callers are completed.</summary>
    internal TaskCreationOptions Completions => scheduler.Completions;

    /// <summary>
    /// How tasks for the answers to requests are completed. A transport whose continuations only encode a small answer and write it without waiting gets them on the loop:
    /// see <see cref="RaftNode.Deliver{T}(Action{T}, T, bool)"/>.
    /// </summary>
    internal TaskCreationOptions AnswerCompletions => LoopThread.AnswersOnLoop ? TaskCreationOptions.None : scheduler.Completions;

    /// <summary>The reason why the node has stopped for good; null while it runs.</summary>
    internal string? StopReason => _stopReason;

    internal bool IsEmpty => _events.IsEmpty && Volatile.Read(ref _logCompleted) == 0 && Volatile.Read(ref _ticksDue) == 0;

    internal void Post(NodeEvent next)
    {
        _events.Enqueue(next);
        Schedule();
    }

    /// <summary>Runs a function on the loop.</summary>
    internal Task<T> CallAsync<T>(Func<NodeLoop, T> call)
    {
        LoopCall<T> work = new(call, Completions);
        Post(work);
        return work.Result;
    }

    /// <summary>Runs a function on the loop, unless the replica has failed.</summary>
    internal Task<T> CallAsync<T>(ReplicaPort replica, Func<Replica, T> call)
    {
        ReplicaCall<T> work = new(replica, call, Completions);
        Post(work);
        return work.Result;
    }

    internal void Tick()
    {
        if (_stopReason is not null) return;
        Interlocked.Increment(ref _ticksDue);
        Schedule();
    }

    internal void SetLogCompleted() => Volatile.Write(ref _logCompleted, 1);

    /// <summary>Runs the loop soon. If it is running, it handles everything in the inbox before it ends.</summary>
    internal void Schedule()
    {
        if (TryClaim()) scheduler.Schedule(Loop);
    }

    /// <summary>Gives the caller the exclusive right to run the loop, until <see cref="Release"/>.</summary>
    internal bool TryClaim() => Interlocked.Exchange(ref _scheduled, 1) == 0;

    // A full fence: the loop looks for events afterwards, and must see one whose caller found the loop claimed.
    internal void Release() => Interlocked.Exchange(ref _scheduled, 0);

    /// <summary>Passes the right to run the loop to the loop's own thread.</summary>
    internal void HandOver() => scheduler.Schedule(Loop);

    internal bool TryTake([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out NodeEvent? next) => _events.TryDequeue(out next);

    internal bool TakeLogCompleted() => Interlocked.Exchange(ref _logCompleted, 0) != 0;

    internal int TakeTicks() => Interlocked.Exchange(ref _ticksDue, 0);

    /// <summary>Marks the node as stopped.</summary>
    /// <returns>False if it was already stopped.</returns>
    internal bool TryStop(string reason)
    {
        if (Interlocked.Exchange(ref _stopped, 1) != 0) return false;
        _stopReason = reason;
        return true;
    }
}
