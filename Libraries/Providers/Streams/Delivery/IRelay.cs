using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Moves the entries of some shards into one queue. Two that share a shard do no harm.</summary>
internal interface IRelay
{
    /// <summary>Follows the queue's head. A restore writes entries in any order, so the relay waits for its end.</summary>
    void Observe(QueueHead head);

    /// <summary>Notes that an entry may have been added for a time. A step follows.</summary>
    void Notice(long dueMs);

    /// <summary>Moves one page of entries.</summary>
    /// <returns>The pause before the next step.</returns>
    Task<TimeSpan> StepAsync(CancellationToken cancellationToken);
}

/// <summary>Returns the shards that a relay reads now.</summary>
internal delegate IReadOnlyList<ShardId> RelayShards();
