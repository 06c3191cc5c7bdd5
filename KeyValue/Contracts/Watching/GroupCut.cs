namespace Quorleans.KeyValue;

/// <summary>A group's position at one moment, for a restore point of the archive.</summary>
/// <param name="Shards">The shards that it serves.</param>
/// <param name="Prepared">The transactions that are prepared in them.</param>
/// <param name="Committed">The encoded ids of transactions that they have decided, and that other shards may not have executed.</param>
internal sealed record GroupCut(ShardCut[] Shards, PreparedTransaction[] Prepared, byte[][] Committed)
{
    /// <summary>The group before the first write through this process; null if there was none.</summary>
    public EarlierRevisions? Start { get; init; }
}

/// <summary>A group's revisions at an earlier moment. No later change had been acknowledged by then.</summary>
/// <param name="Revisions">The revisions, by shard; -1 for a shard that the group did not serve.</param>
/// <param name="AgeMs">The time since that moment.</param>
internal sealed record EarlierRevisions(long[] Revisions, long AgeMs);

/// <summary>A shard with its epoch and its revision.</summary>
internal readonly record struct ShardCut(int Shard, long Epoch, long Revision);

/// <summary>A shard's part of a transaction, with the encoded id and the encoded operations.</summary>
internal sealed record PreparedTransaction(int Shard, byte[] Id, byte[] Transaction);
