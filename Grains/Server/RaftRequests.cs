using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Passes the requests of other nodes to the local replicas.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="logger">Receives the refusals of a newer format and of damaged messages.</param>
internal sealed partial class RaftRequests(LocalReplicas replicas, ILogger logger)
{
    // A response without bytes is a refusal. It is cheaper than an exception, and the caller's Raft treats both alike.
    private static readonly RaftFrames AllRefused = new([]);
    private int _hasLoggedNewer;

    /// <summary>Handles another member's request, and those of further groups that it carries.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="request">The request.</param>
    /// <returns>The response; without bytes if the request is refused.</returns>
    public async Task<RaftFrame> HandleAsync(string group, RaftFrame request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.IsDamaged)
        {
            LogDamaged(logger, group);
            return RaftFrame.Checked([], others: [], receiverChecks: false);
        }

        if (request.Others is null)
        {
            byte[] response = await RespondAsync(group, request.Bytes).ConfigureAwait(false);
            return RaftFrame.Checked(response, others: null, request.HasChecksum);
        }

        RaftFrames responses = await HandleBatchAsync(new RaftFrames([request.Bytes, .. request.Others])).ConfigureAwait(false);
        return responses.Bytes is [var first, .. var others]
            ? RaftFrame.Checked(first, others, request.HasChecksum)
            : RaftFrame.Checked([], others: [], request.HasChecksum);
    }

    /// <summary>Handles requests for several groups.</summary>
    /// <param name="request">The requests.</param>
    /// <returns>Their responses, in order, without bytes if a request is refused; empty if the node does not serve.</returns>
    public async Task<RaftFrames> HandleBatchAsync(RaftFrames request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (replicas.Raft is not { } raft) return AllRefused;
        try
        {
            return new RaftFrames(await raft.HandleBatchAsync(request.Bytes).ConfigureAwait(false));
        }
        catch (RaftRefusedException)
        {
            return AllRefused;
        }
    }

    private async Task<byte[]> RespondAsync(string group, byte[] message)
    {
        if (replicas.Raft is not { } raft) return [];
        try
        {
            return await raft.HandleAsync(group, message).ConfigureAwait(false);
        }
        catch (RaftRefusedException refusal)
        {
            // Only once, because a peer with an unsupported version repeats its requests.
            if (refusal.Error == MessageError.NewerVersion && Interlocked.Exchange(ref _hasLoggedNewer, 1) == 0)
                LogNewer(logger, refusal.Message);
            return [];
        }
    }

    [LoggerMessage(15, LogLevel.Warning, "A message for {Group} has a wrong checksum, and is dropped. Its sender will repeat it.")]
    private static partial void LogDamaged(ILogger logger, string group);

    [LoggerMessage(12, LogLevel.Error, "{Refusal}")]
    private static partial void LogNewer(ILogger logger, string refusal);
}
