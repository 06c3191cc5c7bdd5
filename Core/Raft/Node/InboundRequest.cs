namespace Quorleans.Raft.Node;

/// <summary>A request of another member, until the core answers it.</summary>
internal abstract class InboundRequest(ReplicaPort port, RaftMessage message) : ReplicaEvent(port)
{
    internal RaftMessage Message { get; } = message;

    /// <summary>The bytes of entries, or of a snapshot's chunk, in the request.</summary>
    internal int Bytes { get; } = LogEntries.SizeOf(message.Entries) + message.Data.Length;

    /// <summary>The key under which the request waits in <see cref="InboundRequests"/>.</summary>
    internal long Context { get; set; }

    internal InboundRequest? Older { get; set; }

    internal InboundRequest? Newer { get; set; }

    internal abstract void SetAnswer(RaftMessage answer);

    internal override void Run(Replica replica) => replica.Receive(this);
}

/// <summary>A request that arrived by itself.</summary>
internal sealed class SingleRequest(ReplicaPort port, RaftMessage message, TaskCreationOptions completion) : InboundRequest(port, message)
{
    private readonly TaskCompletionSource<RaftMessage> _answer = new(completion);

    internal Task<RaftMessage> Answer => _answer.Task;

    internal override void SetAnswer(RaftMessage answer) => _answer.TrySetResult(answer);

    internal override void Abandon(string reason) => _answer.TrySetException(new RaftRefusedException(reason));
}

/// <summary>A request whose answer the loop passes directly to a connection.</summary>
internal sealed class LinkedRequest(ReplicaPort port, RaftMessage message, Guid cluster, long number, IAnswerSink answers) : InboundRequest(port, message)
{
    private bool _ended;

    internal override void SetAnswer(RaftMessage answer) => End(MessageCodec.Encode(cluster, Port.Group, answer));

    internal override void Abandon(string reason) => End([]);

    private void End(byte[] answer)
    {
        if (_ended) return;
        _ended = true;
        answers.Answer(number, answer);
    }
}
