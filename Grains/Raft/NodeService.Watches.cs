using System.Buffers.Binary;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Watching;
using Quorleans.KeyValue;

namespace Quorleans.Grains.Raft;

// Clients' watches.
public sealed partial class NodeService
{
    private NodeWatches? _watches;

    /// <summary>Returns a node that hosts a shard; null if none is known.</summary>
    public Func<ShardId, string?>? NodeOfShard { get; set; }

    /// <summary>Returns changes of shards on this node, and waits until there are some.</summary>
    /// <param name="channel">The client's number for a series of requests. A new request ends the previous one with the same number.</param>
    /// <param name="waitMs">The time after which the call returns without changes.</param>
    /// <param name="request">The encoded <see cref="ChangesRequest"/>.</param>
    public Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request) =>
        Problem is null && _watches is { } watches ? watches.AskAsync(channel, waitMs, request) : Task.FromResult(new WatchReply([], Problem ?? "The node does not serve."));

    /// <summary>Ends the clients' watches on this node. Orleans deactivates the node's grain only after its calls have ended, so a silo that stops would wait for them.</summary>
    internal void EndWatches() => _watches?.Dispose();

    private NodeWatches CreateWatches(NodeServiceOptions options) =>
        new(Shards.ShardCount, options.WatchWindowBytes, options.Time, shard => NodeOfShard?.Invoke(shard))
        {
            History = HistoryOf(_cluster.ClusterId),
            ClusterVersion = () => _machines.Select(machine => VersionOf(machine.Key)).DefaultIfEmpty().Max(),
        };

    // A new cluster and a recovered one have new ids. Tokens contain the result, so the formula must not change. 0 means unknown.
    private static long HistoryOf(Guid cluster)
    {
        byte[] id = cluster.ToByteArray(bigEndian: true);
        return (BinaryPrimitives.ReadInt64BigEndian(id) ^ BinaryPrimitives.ReadInt64BigEndian(id.AsSpan(sizeof(long)))) | 1;
    }
}
