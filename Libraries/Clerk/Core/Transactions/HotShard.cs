namespace Quorleans.Clerk;

/// <summary>
/// The shard of keys that many transactions change, such as the tail of a queue. It becomes their primary, so none of them locks those
/// keys, and the transactions can overlap (decision 0084).
/// </summary>
/// <remarks>
/// All transactions over several shards that use those keys must name it, because they then take their locks in another order. A deadlock
/// with one that does not lasts until a lock times out.
/// </remarks>
/// <param name="Key">One of its keys.</param>
/// <param name="Renew">
/// Returns the transaction again, just before the decision. Only the keys and values in this shard may differ, and no step may be added.
/// The Clerk's loop calls it, so it must not block.
/// </param>
internal sealed record HotShard(ReadOnlyMemory<byte> Key, Func<Txn> Renew);
