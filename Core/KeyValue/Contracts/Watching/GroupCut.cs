namespace Quorleans.KeyValue;

/// <summary>A group's position at one moment, for a restore point of the archive.</summary>
/// <param name="Shards">The shards that it serves.</param>
/// <param name="Prepared">The transactions that are prepared in them.</param>
/// <param name="Committed">The encoded ids of transactions that they have decided, and that other shards may not have executed.</param>
internal sealed record GroupCut(ShardCut[] Shards, PreparedTransaction[] Prepared, byte[][] Committed);

/// <summary>A shard with its epoch and its revision.</summary>
internal readonly record struct ShardCut(int Shard, long Epoch, long Revision)
{
    /// <summary>The shard's own time, in which its keys end; null from a program before cluster version 8.</summary>
    public long? ClockMs { get; init; }

    /// <summary>Its tail; null if it has none.</summary>
    public TailCut? Tail { get; init; }
}

/// <summary>A shard's tail at one moment.</summary>
/// <param name="Changed">The revision of the last change of an archived key, or of the tail's start.</param>
/// <param name="Digest">The change of the sum of the archived items' hashes since the start. Keys that expire do not count.</param>
/// <param name="IsEmpty">Whether there is nothing to trim.</param>
internal readonly record struct TailCut(long Changed, ulong Digest, bool IsEmpty);

/// <summary>A shard's part of a transaction, with the encoded id and the encoded operations.</summary>
internal sealed record PreparedTransaction(int Shard, byte[] Id, byte[] Transaction);
