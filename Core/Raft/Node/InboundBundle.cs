namespace Quorleans.Raft.Node;

/// <summary>
/// Requests of several groups that arrived in one message, until all are answered. They reach the loop as one event, so their entries share one batch
/// of the log.
/// </summary>
internal sealed class InboundBundle(int count, TaskCreationOptions completion) : NodeEvent
{
    private readonly TaskCompletionSource _answered = new(completion);
    private readonly Request?[] _requests = new Request?[count];
    private int _left;
    private bool _hasEntries;

    /// <summary>Completes when each request is answered or refused, or by <see cref="Close"/>.</summary>
    internal Task Answered => _answered.Task;

    internal bool IsEmpty => _left == 0;

    /// <summary>The request at a position, or null if it was not accepted.</summary>
    internal Request? this[int index] => _requests[index];

    /// <summary>The loop's tick at which the requests were handled.</summary>
    internal long TakenAt { get; private set; }

    internal void Add(int index, ReplicaPort port, RaftMessage message)
    {
        _requests[index] = new Request(this, port, message);
        _hasEntries |= message.Entries.Length > 0;
        _left++;
    }

    internal override void Run(NodeLoop loop)
    {
        TakenAt = loop.Ticks;
        foreach (Request? request in _requests) request?.Run(loop);
        if (!_hasEntries && _left > 0) loop.CloseLater(this);
    }

    internal override void Abandon(string reason)
    {
        foreach (Request? request in _requests) request?.Abandon(reason);
    }

    /// <summary>
    /// Sends the answers that are complete. A group whose vote is not durable yet cannot answer a heartbeat. The other groups' answers must not wait
    /// for it, or their leaders would consider this node dead.
    /// </summary>
    internal void Close()
    {
        _left = 0;
        _answered.TrySetResult();
    }

    /// <summary>One of the requests.</summary>
    internal sealed class Request(InboundBundle bundle, ReplicaPort port, RaftMessage message) : InboundRequest(port, message)
    {
        private RaftMessage? _answer;
        private bool _ended;

        /// <summary>Null if the request was refused, or not answered in time.</summary>
        internal RaftMessage? Answer => Volatile.Read(ref _answer);

        internal override void SetAnswer(RaftMessage answer)
        {
            Volatile.Write(ref _answer, answer);
            End();
        }

        internal override void Abandon(string reason) => End();

        private void End()
        {
            if (_ended) return;
            _ended = true;
            if (--bundle._left == 0) bundle._answered.TrySetResult();
        }
    }
}
