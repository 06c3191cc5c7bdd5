namespace Quorleans.KeyValue.Store;

/// <summary>A transaction that was prepared in a shard when the shard was captured.</summary>
/// <param name="shard">The shard.</param>
/// <param name="id">The transaction's encoded id.</param>
internal sealed class AwaitedCommit(ShardId shard, byte[] id)
{
    /// <summary>The shard.</summary>
    public ShardId Shard { get; } = shard;

    /// <summary>The transaction's encoded id.</summary>
    public byte[] Id { get; } = id;

    /// <summary>The encoded results of its operations; null until the live shard has executed them.</summary>
    public byte[]? Results { get; set; }
}
