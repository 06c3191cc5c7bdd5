using System.ComponentModel;
using Orleans.Dashboard;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>
/// The address of a replica. It forwards every call to the <see cref="NodeService"/>, which does not use this activation's scheduler. It has no
/// state, so a second activation is harmless.
/// </summary>
/// <param name="service">This silo's node.</param>
/// <param name="sharding">Drives the hand-offs of shards on this node.</param>
/// <param name="silos">Finds the silos of nodes.</param>
/// <param name="silo">This silo.</param>
[NodePlacement]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftReplicaGrain(NodeService service, ShardingService sharding, SiloLocator silos, ILocalSiloDetails silo) : NodeBoundGrain(silos, silo), IRaftReplicaGrain
{
    /// <inheritdoc/>
    public Task<RaftFrame> RequestVote(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public Task<RaftFrame> AppendEntries(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public Task<RaftFrame> InstallSnapshot(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public Task<RaftFrame> TimeoutNow(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public Task<RaftFrame> ReadIndex(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public Task<RaftFrame> Join(RaftFrame request) => HandleAsync(request);

    /// <inheritdoc/>
    public async Task<MembershipReply> ChangeMembership(MembershipRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (IManualChanges.OfCall(ServiceProvider) is { } manual) await manual.OnMembersAsync(Key.Group, request);
        return await service.ChangeMembershipAsync(Key.Group, request);
    }

    /// <inheritdoc/>
    [NoProfiling]
    public Task<SubmitReply> Submit(SubmitRequest request)
    {
        Task<SubmitReply> reply = service.SubmitAsync(Key.Group, request);
        return request?.Payload is [KeyValueCodec.HandoffRequest, ..] ? sharding.WithStrainAsync(reply) : reply;
    }

    /// <inheritdoc/>
    [NoProfiling]
    public Task HandoffAdvanced(int shard, long move)
    {
        sharding.Poke(Key.Group, shard, move);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task<string?> TransferLeadership(string node)
    {
        if (IManualChanges.OfCall(ServiceProvider) is { } manual) await manual.OnLeaderAsync(Key.Group, node);
        return await service.TransferLeadershipAsync(Key.Group, node);
    }

    /// <inheritdoc/>
    public Task<ShardReport[]> GetShards() => service.DescribeShardsAsync(Key.Group);

    /// <inheritdoc/>
    public Task<ReplicaStatus> GetState() => service.DescribeAsync(Key.Group);

    /// <inheritdoc/>
    public Task<HoldReply> HoldWrites() => service.HoldWritesAsync(Key.Group);

    /// <inheritdoc/>
    public Task<CaptureReply> Capture(long hold) => service.CaptureAsync(Key.Group, hold);

    /// <inheritdoc/>
    public Task<CapturePage> ReadCapture(long ticket, int shard, byte[] after) => service.ReadCaptureAsync(ticket, shard, after);

    /// <inheritdoc/>
    public Task<CaptureRangePage> ReadCaptureRange(CaptureRange request) => service.ReadCaptureAsync(request);

    /// <inheritdoc/>
    public Task<bool> CommitCapture(long ticket, byte[][] transactions) => service.CommitCaptureAsync(ticket, transactions);

    /// <inheritdoc/>
    public Task EndCapture(long ticket)
    {
        service.EndCapture(ticket);
        return Task.CompletedTask;
    }

    // The loop may complete the task, because Orleans continues on the activation's scheduler. That saves waking a thread in between.
    private Task<RaftFrame> HandleAsync(RaftFrame request) =>
        RaftNode.AnswerOnLoop(static call => call.service.HandleAsync(call.Group, call.request), (service, Key.Group, request));
}
