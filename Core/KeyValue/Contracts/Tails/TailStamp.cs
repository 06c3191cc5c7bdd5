namespace Quorleans.KeyValue;

/// <summary>
/// A group's position at a calendar time. If the group serves all shards, it is a restore point.
/// <code>
/// stamp = u time  u count  (u shard  u revision  u clock  u changed  digest(8 bytes))*  (u shard  bytes transaction)*
/// </code>
/// </summary>
/// <param name="TimeMs">The time at which the leader proposed it.</param>
/// <param name="Shards">The group's shards that have a tail, without their epochs.</param>
/// <param name="Pending">The prepared parts of the transactions that the group has decided, without their ids.</param>
internal sealed record TailStamp(long TimeMs, ShardCut[] Shards, List<PreparedTransaction> Pending)
{
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static TailStamp Read(ReadOnlySpan<byte> encoded)
    {
        PayloadReader reader = new(encoded);
        TailStamp stamp = new(reader.Varint(), new ShardCut[reader.Varint(ShardFunction.MaxShards)], []);
        for (int i = 0; i < stamp.Shards.Length; i++)
        {
            stamp.Shards[i] = new((int)reader.Varint(), 0, reader.Varint())
            {
                ClockMs = reader.Varint(), Tail = new(reader.Varint(), reader.Fixed(), IsEmpty: false),
            };
        }

        while (reader is { Failed: false, Remaining: > 0 }) stamp.Pending.Add(new((int)reader.Varint(), [], reader.Bytes().ToArray()));
        return reader.AtEnd ? stamp : throw new InvalidDataException("A stamp in a shard's tail is malformed.");
    }

    public byte[] Encode()
    {
        PayloadWriter writer = new();
        writer.Varint(TimeMs);
        writer.Varint((long)Shards.Length);
        foreach (ShardCut shard in Shards)
        {
            writer.Varint((long)shard.Shard);
            writer.Varint(shard.Revision);
            writer.Varint(shard.ClockMs!.Value);
            writer.Varint(shard.Tail!.Value.Changed);
            writer.Fixed(shard.Tail.Value.Digest);
        }

        foreach (PreparedTransaction part in Pending)
        {
            writer.Varint((long)part.Shard);
            writer.Bytes(part.Transaction);
        }

        return writer.ToArray();
    }
}
