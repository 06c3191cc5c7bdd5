using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Reaches one node by grain calls.</summary>
/// <param name="grains">Creates grain references.</param>
/// <param name="node">The node's name.</param>
/// <param name="home">The node in the caller's silo, which knows the active silos; null in a client.</param>
internal sealed class GrainCalls(IGrainFactory grains, string node, IHomeNode? home) : INodeLink
{
    private readonly ConcurrentDictionary<string, IRaftReplicaGrain> _replicas = new(StringComparer.Ordinal);

    private INodeGrain Grain => field ??= grains.GetGrain<INodeGrain>(node);

    // Orleans would fail the call with the same exception, and log it as an error.
    private bool IsDown => home?.IsUp(node) == false;

    /// <inheritdoc/>
    public async Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request)
    {
        if (IsDown) await FailAsync(request.Groups is [var group] ? $"{group}/{node}" : node).ConfigureAwait(false);
        if (request.Batches is [var batch])
        {
            // The replica's grain waits for the outcome. The node's grain would return a ticket for a slow batch, which costs a round trip.
            Task<SubmitReply> reply = ReplicaOf(request.Groups[0]).Submit(batch);
            await reply.ConfigureAwait(false);
            return [reply];
        }

        (SubmitReplies response, int late) = (await Grain.Submit(request).ConfigureAwait(false), 0);
        (SubmitReply?[] replies, long[] tickets) = (response.Replies, response.Tickets);
        if (replies.Length != request.Batches.Length || replies.Count(static reply => reply is null) != tickets.Length)
            throw new InvalidDataException($"{replies.Length} replies and {tickets.Length} tickets for {request.Batches.Length} batches.");
        return Array.ConvertAll(replies, reply => reply is null ? RequestLateAsync(tickets[late++]) : Task.FromResult(reply));
    }

    /// <inheritdoc cref="INodeGrain.Watch"/>
    public async Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request)
    {
        if (IsDown) await FailAsync(node).ConfigureAwait(false);
        return await Grain.Watch(channel, waitMs, request).ConfigureAwait(false);
    }

    // An exception must fail only this reply. The call that carried the batch was delivered.
    private async Task<SubmitReply> RequestLateAsync(long ticket) => await Grain.Await(ticket).ConfigureAwait(false);

    // The failure arrives on another thread, as that of a grain call does. The Clerk's next attempts would otherwise nest.
    private async Task FailAsync(string grain)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        throw NodeUnavailableException.NodeIsNotUp(node, grain);
    }

    private IRaftReplicaGrain ReplicaOf(string group) => _replicas.TryGetValue(group, out IRaftReplicaGrain? replica)
        ? replica
        : _replicas.GetOrAdd(group, grains.GetGrain<IRaftReplicaGrain>($"{group}/{node}"));
}
