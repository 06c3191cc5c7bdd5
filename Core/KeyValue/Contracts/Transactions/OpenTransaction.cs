using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A transaction over several shards that one shard still has a record of.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="Shard">The shard with the record.</param>
/// <param name="Primary">The shard that decides.</param>
/// <param name="Others">At the primary, which has committed it: the other shards. Null in a shard that is prepared.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OpenTransaction(TransactionId Id, ShardId Shard, ShardId Primary, IReadOnlyList<ShardId>? Others);
