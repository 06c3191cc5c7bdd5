using System.ComponentModel;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Handoff;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Sharding;

/// <summary>A node's connection to the shard controller's group.</summary>
/// <param name="caller">Calls the group's leader.</param>
/// <param name="nodes">The nodes that may host the group.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ControllerLink(GroupCaller caller, Func<IReadOnlyList<string>> nodes)
{
    /// <summary>Requests a newer map.</summary>
    /// <param name="known">The known map, or null.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The newest map, which may be <paramref name="known"/>, with the controller's log time; null if the controller did not answer.</returns>
    public Task<(ShardMap Map, long TimeMs)?> GetMapAsync(ShardMap? known, CancellationToken cancellationToken) =>
        GetMapAsync(known, asked: null, cancellationToken);

    /// <summary>The same. <paramref name="asked"/> receives each node with its last error so far, or with null after a success.</summary>
    internal async Task<(ShardMap Map, long TimeMs)?> GetMapAsync(
        ShardMap? known, Action<string, string?>? asked, CancellationToken cancellationToken)
    {
        SubmitRequest query = new(0, isQuery: true, NodeReconciler.Question(known));
        SubmitReply reply = await caller.CallAsync(GroupNames.Controller, nodes(), query, asked, cancellationToken).ConfigureAwait(false);
        return reply.Status == OutcomeStatus.Ok && NodeReconciler.Read(reply.Result.Span, known) is { } newest ? (newest, reply.LogTimeMs) : null;
    }

    /// <summary>Sends a report to the controller. Ids in the report make it idempotent.</summary>
    /// <param name="report">The report.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Whether the controller has it, from this or an earlier call.</returns>
    public async Task<bool> ReportAsync(ControllerCommand report, CancellationToken cancellationToken) =>
        (await SendAsync(isQuery: false, ControllerCodec.Encode(report), cancellationToken).ConfigureAwait(false)).Status == OutcomeStatus.Ok;

    /// <summary>Sends a command or a query.</summary>
    public Task<SubmitReply> SendAsync(bool isQuery, byte[] payload, CancellationToken cancellationToken) =>
        caller.CallAsync(GroupNames.Controller, nodes(), new SubmitRequest(0, isQuery, payload), cancellationToken);
}
