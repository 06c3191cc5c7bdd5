using System.Collections.Concurrent;
using System.ComponentModel;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.KeyValue.Handoff;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Sharding;

/// <summary>Calls the leader of a group from inside the cluster. Thread-safe.</summary>
/// <param name="grains">Creates references to replica grains.</param>
/// <param name="silos">Finds the silos of nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GroupCaller(IGrainFactory grains, SiloLocator silos)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private readonly ConcurrentDictionary<string, string> _leaders = new(StringComparer.Ordinal);

    /// <summary>Returns whether a node may serve although grain calls to it fail, as during a stop; null if none does.</summary>
    internal Func<string, bool>? LacksGrainCalls { get; set; }

    /// <summary>Finds a link to such a node for a request of some bytes; null if there is none now.</summary>
    internal Func<string, int, INodeLink?>? FindLink { get; set; }

    /// <summary>Asks the replicas in turn, beginning with the last known leader, until one answers for the group.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="nodes">The nodes of its replicas.</param>
    /// <param name="request">The request. A command must be idempotent.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The leader's answer, or the refusal of the last replica asked.</returns>
    public Task<SubmitReply> CallAsync(
        string group, IReadOnlyList<string> nodes, SubmitRequest request, CancellationToken cancellationToken) =>
        CallAsync(group, nodes, request, asked: null, cancellationToken);

    /// <summary>The same. <paramref name="asked"/> receives each node with its last error so far, or with null after a success.</summary>
    internal async Task<SubmitReply> CallAsync(
        string group, IReadOnlyList<string> nodes, SubmitRequest request, Action<string, string?>? asked,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        SubmitReply last = new(OutcomeStatus.Unavailable, default) { Error = $"No node is known to have a replica of {group}." };
        LeaderSearch search = new(_leaders.GetValueOrDefault(group), nodes);
        while (search.Next() is { } node)
        {
            // The caller may give up before this node answers.
            asked?.Invoke(node, "no answer in time");
            last = await AskAsync(group, node, request, cancellationToken).ConfigureAwait(false);
            asked?.Invoke(node, ErrorOf(last));
            if (last.Status is not (OutcomeStatus.NotLeader or OutcomeStatus.Unavailable))
            {
                _leaders[group] = node;
                return last;
            }

            search.Refused(last.LeaderHint);
        }

        _leaders.TryRemove(group, out _);
        return last;
    }

    /// <summary>
    /// Notifies the leader of a move's destination that the source has made progress. The notification only saves time, so it is not repeated.
    /// </summary>
    /// <param name="group">The destination's name.</param>
    /// <param name="nodes">The nodes of its replicas.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="move">The move's id.</param>
    public async Task PokeAsync(string group, IReadOnlyList<string> nodes, int shard, long move)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        foreach (string node in _leaders.TryGetValue(group, out string? leader) ? [leader] : nodes)
        {
            if (!silos.TryFind(node, out _) || LacksGrainCalls?.Invoke(node) == true) continue;
            try
            {
                await grains.GetGrain<IRaftReplicaGrain>($"{group}/{node}").HandoffAdvanced(shard, move).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The destination polls, so a lost notification does not matter.
            }
        }
    }

    private static string? ErrorOf(SubmitReply reply) => reply.Status switch
    {
        OutcomeStatus.Ok => null,
        OutcomeStatus.NotLeader => reply.LeaderHint is { Length: > 0 } leader ? $"it names {leader} as the leader" : "it knows no leader",
        _ => reply.Error ?? reply.Status.ToString(),
    };

    // A link may answer on the node's event loop or on the thread of a connection, where the caller must not continue.
    private static async Task<SubmitReply> SubmitAsync(INodeLink link, string group, SubmitRequest request)
    {
        Task<SubmitReply>[] replies = await link.SubmitAsync(new SubmitRequests([group], [request])).ConfigureAwait(false);
        return await replies[0].ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }

    private Task<SubmitReply>? TrySubmit(string group, string node, SubmitRequest request)
    {
        if (LacksGrainCalls?.Invoke(node) == true)
            return FindLink?.Invoke(node, request.Payload.Length) is { } link ? SubmitAsync(link, group, request) : null;
        return silos.TryFind(node, out _) ? grains.GetGrain<IRaftReplicaGrain>($"{group}/{node}").Submit(request) : null;
    }

    private async Task<SubmitReply> AskAsync(string group, string node, SubmitRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return TrySubmit(group, node, request) is { } reply
                ? await reply.WaitAsync(Timeout, cancellationToken).ConfigureAwait(false)
                : new SubmitReply(OutcomeStatus.Unavailable, default) { Error = $"Node {node} is not up." };
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            return new SubmitReply(OutcomeStatus.Unavailable, default) { Error = $"{group}/{node}: {Clerk.CallFailure.Describe(e)}" };
        }
    }
}
