namespace Quorleans.Raft.Node;

/// <summary>Carries Raft's requests to other nodes and their answers back: grain calls, TCP, or a simulator's network.</summary>
public interface IRaftTransport
{
    /// <summary>Sends a request and waits for its answer. Must return at once. It may lose, delay, repeat or reorder requests.</summary>
    /// <param name="to">The receiving member and its node.</param>
    /// <param name="kind">The request's kind, which the frame contains, too: for transports with a method for each kind.</param>
    /// <param name="frame">The encoded request. It must not change any more.</param>
    /// <returns>The encoded answer. The task fails if the receiver cannot be reached or refuses the request.</returns>
    Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame);

    /// <summary>
    /// Whether a group's requests may be in a batch with those of other groups. A batch is answered as a whole, so a group with a network
    /// path of its own must stay out: one path would delay the other. Default: true.
    /// </summary>
    bool CanBatch(GroupId group) => true;

    /// <summary>
    /// Sends AppendEntries requests of several groups to one node, in one message if the transport supports it, because the cost of a message hardly
    /// depends on its size. Otherwise like <see cref="SendAsync"/>. The receiving node passes them to <see cref="RaftNode.HandleBatchAsync"/>.
    /// Without an implementation, the node sends each request with <see cref="SendAsync"/>.
    /// </summary>
    /// <param name="node">The receiving node.</param>
    /// <param name="frames">The encoded requests: from two to <see cref="RaftNode.MaximumBatchFrames"/>.</param>
    /// <returns>The encoded answers, in the requests' order; empty for a refused request. The task fails for all of them if the node cannot be
    /// reached.</returns>
#pragma warning disable CS0618 // Earlier transports implement the old name.
    Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => SendTogetherAsync(node, frames);
#pragma warning restore CS0618

    /// <summary>
    /// Sends a node's sign of life to another node, which passes it to <see cref="RaftNode.Handle"/>. Idle groups send no heartbeats to a
    /// node that answers these. Must return at once.
    /// </summary>
    /// <param name="node">The receiving node.</param>
    /// <param name="frame">The encoded pulse.</param>
    /// <returns>The encoded answer; null if there is no link for pulses, which is the default.</returns>
    Task<byte[]>? TrySendPulse(string node, byte[] frame) => null;

    /// <summary>The earlier name of <see cref="SendBatchAsync"/>.</summary>
    /// <param name="node">The receiving node.</param>
    /// <param name="frames">The encoded requests.</param>
    [Obsolete($"Implement {nameof(SendBatchAsync)}.")]
    Task<byte[][]> SendTogetherAsync(string node, GroupFrame[] frames) =>
        Task.FromException<byte[][]>(new NoBatchesException(GetType()));
}
