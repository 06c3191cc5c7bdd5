using System.ComponentModel;
using Orleans.Dashboard;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Sharding;

/// <summary>Implements <see cref="IShardControllerGrain"/>.</summary>
/// <param name="link">The silo's connection to the controller's group.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShardControllerGrain(ControllerLink link) : Grain, IShardControllerGrain, IGuardedGrain
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5), Pause = TimeSpan.FromMilliseconds(50);

    /// <inheritdoc/>
    [NoProfiling]
    public async Task<SubmitReply> Submit(SubmitRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        using CancellationTokenSource limit = new(Timeout);
        while (true)
        {
            // The request may be repeated, because each command has a session or ids that make it idempotent.
            SubmitReply reply = await link.SendAsync(request.IsQuery, request.Payload, CancellationToken.None);
            bool again = reply.Status is OutcomeStatus.NotLeader or OutcomeStatus.Unavailable or OutcomeStatus.Unknown or OutcomeStatus.Busy;
            if (!request.IsQuery && reply.Status == OutcomeStatus.Ok && IManualChanges.OfCall(ServiceProvider) is { } manual)
                await manual.OnShardsAsync(request.Payload, reply.Result);
            if (!again || limit.IsCancellationRequested) return reply;
            await Task.Delay(Pause);
        }
    }

    /// <inheritdoc/>
    public async Task<ShardControllerStatus> GetState()
    {
        if (await link.GetMapAsync(null, CancellationToken.None) is not { } seen) return new ShardControllerStatus { Problem = "The controller's group has no leader that can be reached." };
        ShardMap map = seen.Map;
        return new ShardControllerStatus
        {
            Number = map.Number,
            Groups = [.. map.Groups.Select(group =>
                $"{GroupNames.Of(group.Gid)} on {string.Join(", ", group.Nodes.Select(static node => node.Name))} ({group.Phase}): {map.Shards.Count(shard => shard.Owner == group.Gid)} shards")],
            Moves = [.. map.ToView().Moves.Select(static order => order.Move.ToString())],
        };
    }
}
