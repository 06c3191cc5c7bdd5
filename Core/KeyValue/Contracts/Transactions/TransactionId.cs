using System.Buffers.Binary;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The id of one attempt of a transaction over several shards. Encoded as 32 bytes, big-endian, so that byte order is the order of the deadlines.
/// </summary>
/// <param name="DeadlineMs">The last log time of the primary shard at which the attempt may be committed. Without a decision it is aborted afterwards.</param>
/// <param name="Client">The client that coordinates it.</param>
/// <param name="Number">The client's number for the attempt, never used again.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TransactionId(long DeadlineMs, ClientId Client, long Number)
{
    /// <summary>Bytes of the encoding.</summary>
    public const int Size = sizeof(long) + ClientId.Size + sizeof(long);

    /// <summary>Reads the first <see cref="Size"/> bytes.</summary>
    /// <param name="source">At least <see cref="Size"/> bytes.</param>
    public static TransactionId Read(ReadOnlySpan<byte> source) =>
        new(BinaryPrimitives.ReadInt64BigEndian(source), ClientId.Read(source[sizeof(long)..]), BinaryPrimitives.ReadInt64BigEndian(source[(sizeof(long) + ClientId.Size)..]));

    /// <summary>Writes <see cref="Size"/> bytes.</summary>
    /// <param name="destination">At least <see cref="Size"/> bytes.</param>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteInt64BigEndian(destination, DeadlineMs);
        Client.Write(destination[sizeof(long)..]);
        BinaryPrimitives.WriteInt64BigEndian(destination[(sizeof(long) + ClientId.Size)..], Number);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Client}/{Number}";
}
