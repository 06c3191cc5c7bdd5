using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Describes the transaction that has locked an operation's key. It is the value of a result with <see cref="OperationStatus.Busy"/>: <c>id(32 bytes)  u primary  u shard</c>. Older clients ignore it
/// and try again.
/// </summary>
/// <param name="Transaction">The transaction.</param>
/// <param name="Primary">The shard that decides whether it is committed.</param>
/// <param name="Shard">The shard of the key.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HeldKey(TransactionId Transaction, ShardId Primary, ShardId Shard)
{
    /// <summary>Encodes it.</summary>
    public byte[] Encode()
    {
        PayloadWriter writer = new(TransactionId.Size + 10);
        Transaction.Write(writer.Reserve(TransactionId.Size));
        writer.Varint((long)Primary.Value);
        writer.Varint((long)Shard.Value);
        return writer.ToArray();
    }

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    /// <param name="encoded">The bytes.</param>
    /// <param name="held">The description.</param>
    /// <returns>False if it is malformed.</returns>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out HeldKey held)
    {
        held = default;
        PayloadReader reader = new(encoded);
        ReadOnlySpan<byte> id = reader.Raw(TransactionId.Size);
        int primary = (int)reader.Varint(ShardFunction.MaxShards - 1), shard = (int)reader.Varint(ShardFunction.MaxShards - 1);
        if (!reader.AtEnd) return false;
        held = new HeldKey(TransactionId.Read(id), new ShardId(primary), new ShardId(shard));
        return true;
    }
}
