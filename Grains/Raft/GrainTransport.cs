using System.Collections.Concurrent;
using System.ComponentModel;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Sends Raft's messages as calls of the replica grains.</summary>
/// <param name="grains">Creates references to replica grains.</param>
/// <param name="silos">Finds the silos of nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GrainTransport(IGrainFactory grains, SiloLocator silos) : IRaftTransport
{
    private readonly ConcurrentDictionary<(string Group, string Node), IRaftReplicaGrain> _replicas = new();
    private readonly PoolQueue _pool = new();

    // Whether each node's last response had a checksum.
    private readonly ConcurrentDictionary<string, bool> _checks = new(StringComparer.Ordinal);

    // Nodes of earlier versions, which take batches only at their node grain. An upgrade gives the node another silo.
    private readonly ConcurrentDictionary<string, (SiloAddress Silo, INodeGrain Grain)> _earlier = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) =>
        // This check is cheap, while a call to a missing node throws an exception through all layers.
        silos.TryFind(to.Node, out _)
            ? Deliver(CallAsync(group, to.Node, kind, frame))
            : Task.FromException<byte[]>(NodeUnavailableException.NodeIsNotUp(to.Node, $"{group.Name}/{to.Node}"));

    /// <inheritdoc/>
    /// <remarks>The batch is one call of the first group's replica grain.</remarks>
    public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => silos.TryFind(node, out SiloAddress? silo)
        ? Deliver(CallAsync(node, silo, frames))
        : Task.FromException<byte[][]>(NodeUnavailableException.NodeIsNotUp(node, node));

    // The thread that receives a response runs the event loop afterwards, which saves waking another one.
    private static Task<T> Deliver<T>(Task<T> call)
    {
        TaskCompletionSource<T> response = new();
        call.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(
            () => RaftNode.Deliver(static ended => ended.response.SetFromTask(ended.call), (response, call)));
        return response.Task;
    }

    private async Task<byte[]> CallAsync(GroupId group, string node, MessageKind kind, byte[] frame)
    {
        await _pool;
        IRaftReplicaGrain replica = ReplicaOf(group, node);
        RaftFrame request = RaftFrame.Checked(frame, others: null, _checks.GetValueOrDefault(node));
        RaftFrame response = await (kind switch
        {
            MessageKind.RequestVote or MessageKind.Checkup => replica.RequestVote(request),
            MessageKind.AppendEntries => replica.AppendEntries(request),
            MessageKind.InstallSnapshot or MessageKind.Repair => replica.InstallSnapshot(request),
            MessageKind.TimeoutNow => replica.TimeoutNow(request),
            MessageKind.ReadIndex => replica.ReadIndex(request),
            MessageKind.Join => replica.Join(request),
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "Only requests are sent. Replies are the results of calls."),
        }).ConfigureAwait(false);
        Check(node, response);
        return response.Bytes;
    }

    private async Task<byte[][]> CallAsync(string node, SiloAddress silo, GroupFrame[] frames)
    {
        await _pool;
        byte[][] requests = Array.ConvertAll(frames, static frame => frame.Bytes);
        if (!_earlier.TryGetValue(node, out (SiloAddress Silo, INodeGrain Grain) earlier) || !earlier.Silo.Equals(silo))
        {
            RaftFrame request = RaftFrame.Checked(requests[0], requests[1..], _checks.GetValueOrDefault(node));
            RaftFrame response = await ReplicaOf(frames[0].Group, node).AppendEntries(request).ConfigureAwait(false);
            Check(node, response);
            if (response.Others is { } others) return [response.Bytes, .. others];
            // The node has handled only the first request. Raft tolerates that it gets this one again.
            _earlier[node] = earlier = (silo, grains.GetGrain<INodeGrain>(node));
        }

        return (await earlier.Grain.AppendEntries(new RaftFrames(requests)).ConfigureAwait(false)).Bytes;
    }

    // A node that has gone back to an earlier version refuses one request. Its refusal has no checksum, so it can read the next one.
    private void Check(string node, RaftFrame response)
    {
        if (response.IsDamaged) throw new InvalidDataException($"A response of node {node} has a wrong checksum.");
        if (_checks.GetValueOrDefault(node) != response.HasChecksum) _checks[node] = response.HasChecksum;
    }

    private IRaftReplicaGrain ReplicaOf(GroupId group, string node) => _replicas.GetOrAdd(
        (group.Name, node), static (key, factory) => factory.GetGrain<IRaftReplicaGrain>($"{key.Group}/{key.Node}"), grains);
}
