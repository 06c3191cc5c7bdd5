namespace Quorleans.Raft.Node;

// Earlier names of members, for programs that use them.
public sealed partial class RaftNode
{
    /// <summary>The earlier name of <see cref="MaximumBatchFrames"/>.</summary>
    [Obsolete($"Use {nameof(MaximumBatchFrames)}.")]
    public const int MaximumFramesTogether = MaximumBatchFrames;

    /// <summary>The earlier name of <see cref="ProposeBatchesAsync"/>.</summary>
    /// <param name="patience">The timeout for all outcomes.</param>
    [Obsolete($"Use {nameof(ProposeBatchesAsync)}.")]
    public Task<Task<Outcome>[]> ProposeTogetherAsync(IReadOnlyList<GroupBatch> batches, TimeSpan patience) => ProposeBatchesAsync(batches, patience);

    /// <summary>The earlier name of <see cref="HandleBatchAsync"/>.</summary>
    /// <param name="frames">The encoded requests, which the node copies.</param>
    [Obsolete($"Use {nameof(HandleBatchAsync)}.")]
    public Task<byte[][]> HandleTogetherAsync(byte[][] frames) => HandleBatchAsync(frames);
}
