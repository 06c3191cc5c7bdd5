using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// A question for the changes of some shards. Any node that has a replica of a shard's group can answer for it. Layout, with <c>u</c> and <c>bytes</c> as in
/// <see cref="KeyValueCodec"/>:
/// <code>
/// request  = 0x01 (format)  u maxBytes  ranges  u count  position*
/// ranges   = u count  (bytes from  bytes to)*          in order, without overlaps; an empty end: no end
/// position = u shard  kind(1 byte)  u revision  [bytes lastKey]          by shard; the last key only with State
///   kind: 0 After, 1 Begin, 2 Now, 3 State; 0x10 is added for any replica
/// </code>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ChangesRequest
{
    /// <summary>The format.</summary>
    public const byte Format = 1;

    /// <summary>Bytes of changes after which an answer ends, by default. The first change always fits.</summary>
    public const int DefaultBytes = 256 << 10;

    private const byte AnyReplica = 0x10;
    private const int MostBytes = 4 << 20;

    private ChangesRequest(ReadOnlyMemory<byte> encoded, int maxBytes, KeyRanges ranges, ShardPosition[] positions) =>
        (Encoded, MaxBytes, Ranges, Positions) = (encoded, maxBytes, ranges, positions);

    /// <summary>The encoded request. Requests with the same bytes have the same answer.</summary>
    public ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>Bytes of changes after which the answer ends.</summary>
    public int MaxBytes { get; }

    /// <summary>The wanted keys.</summary>
    public KeyRanges Ranges { get; }

    /// <summary>The positions, by shard.</summary>
    public IReadOnlyList<ShardPosition> Positions { get; }

    /// <summary>
    /// Whether puts are answered with the lifetimes of their keys. It is not encoded, so such answers must not be shared.
    /// </summary>
    internal bool WantsLifetimes { get; set; }

    /// <summary>Encodes a request.</summary>
    /// <param name="maxBytes">See <see cref="MaxBytes"/>.</param>
    /// <param name="ranges">The wanted keys.</param>
    /// <param name="positions">The positions, by shard.</param>
    public static byte[] Encode(int maxBytes, KeyRanges ranges, ReadOnlySpan<ShardPosition> positions)
    {
        ArgumentNullException.ThrowIfNull(ranges);
        var writer = new PayloadWriter(64 + (8 * positions.Length));
        writer.Byte(Format);
        writer.Varint((long)maxBytes);
        ranges.Write(writer);
        writer.Varint((long)positions.Length);
        foreach (ShardPosition position in positions)
        {
            writer.Varint((long)position.Shard.Value);
            writer.Byte((byte)((byte)position.Kind | (position.AnyReplica ? AnyReplica : 0)));
            writer.Varint(position.Revision);
            if (position.Kind == PositionKind.State) writer.Bytes(position.LastKey.Span);
        }

        return writer.ToArray();
    }

    /// <summary>Reads a request from untrusted bytes.</summary>
    /// <param name="payload">The encoded request. The result refers to it.</param>
    /// <param name="shardCount">The cluster's number of shards.</param>
    /// <param name="request">The request; null if it is malformed.</param>
    /// <returns>The error, if there is one.</returns>
    public static ValidationError Read(ReadOnlyMemory<byte> payload, int shardCount, out ChangesRequest? request)
    {
        request = null;
        var reader = new PayloadReader(payload.Span);
        byte format = reader.Byte();
        if (format > Format) return new ValidationError(ValidationReason.NewerVersion, $"{FileFormat.Newer("The request for changes", format, Format)} Upgrade it.");
        int maxBytes = (int)reader.Varint(MostBytes);
        KeyRanges? ranges = KeyRanges.Read(payload, ref reader);
        int count = (int)reader.Varint(shardCount);
        if (format == 0 || ranges is null || reader.Failed) return Malformed;
        ShardPosition[] positions = new ShardPosition[count];
        for (int i = 0; i < count; i++)
        {
            int shard = (int)reader.Varint(shardCount - 1);
            byte kind = reader.Byte();
            long revision = reader.Varint();
            int length = (kind & ~AnyReplica) == (byte)PositionKind.State ? reader.Bytes().Length : 0;
            if (reader.Failed || (kind & ~AnyReplica) > (byte)PositionKind.State || (i > 0 && shard <= positions[i - 1].Shard.Value)) return Malformed;
            positions[i] = new ShardPosition(new ShardId(shard), (PositionKind)(kind & ~AnyReplica), revision)
            {
                AnyReplica = (kind & AnyReplica) != 0, LastKey = payload.Slice(reader.Position - length, length),
            };
        }

        if (!reader.AtEnd) return Malformed;
        request = new ChangesRequest(payload, maxBytes, ranges, positions);
        return default;
    }

    /// <summary>The same request with later positions. Its answer is not that of the encoded request.</summary>
    /// <param name="positions">The positions, by shard.</param>
    public ChangesRequest Continue(ShardPosition[] positions) => new(default, MaxBytes, Ranges, positions);

    private static ValidationError Malformed => KeyValueCodec.Malformed("The request for changes ends too early or too late, or a number is out of range.");
}
