using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A destination's progress with a move. The numbers are part of the message format.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ImportStage : byte
{
    /// <summary>The destination has no data of it.</summary>
    None = 0,

    /// <summary>The copy is in progress.</summary>
    Copying = 1,

    /// <summary>The copy is complete; operations follow.</summary>
    CatchingUp = 2,

    /// <summary>The received data was wrong and was dropped. The source must begin a new attempt.</summary>
    Failed = 3,
}

/// <summary>
/// The query by which the destination of a move asks the source for the next part. It contains the destination's progress. The answer is a
/// <see cref="PullAnswer"/>. Layout, version 1 (<c>move</c> as in <see cref="HandoffCommand"/>):
/// <code>
/// request = 0x12  version(1 byte)  move  stage(1 byte)  u attempt  u start  u next  bytes position
/// </code>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PullRequest
{
    /// <summary>The move.</summary>
    public required ShardMove Move { get; init; }

    /// <summary>The destination's progress.</summary>
    public ImportStage Stage { get; init; }

    /// <summary>The attempt of which it has data; 0: none.</summary>
    public int Attempt { get; init; }

    /// <summary>That attempt's start.</summary>
    public long Start { get; init; }

    /// <summary>Copying: the number of the next chunk. CatchingUp: how many operations since the start it has.</summary>
    public long Next { get; init; }

    /// <summary>Copying: where the next chunk starts, as the source said with the one before; empty for the first.</summary>
    public ReadOnlyMemory<byte> Position { get; init; }

    /// <summary>Encodes it.</summary>
    public byte[] ToArray()
    {
        var writer = new PayloadWriter(64 + Position.Length);
        writer.Byte(KeyValueCodec.HandoffRequest);
        writer.Byte(KeyValueCodec.FirstVersion);
        HandoffCodec.Write(writer, Move);
        writer.Byte((byte)Stage);
        writer.Varint((long)Attempt);
        writer.Varint(Start);
        writer.Varint(Next);
        writer.Bytes(Position.Span);
        return writer.ToArray();
    }

    /// <summary>Reads what <see cref="ToArray"/> wrote; the position is a slice of it.</summary>
    /// <param name="payload">The encoded request.</param>
    /// <param name="request">The request.</param>
    /// <returns>The reason why it is malformed, or null.</returns>
    public static ValidationError Read(ReadOnlyMemory<byte> payload, out PullRequest request)
    {
        request = default;
        var reader = new PayloadReader(payload.Span);
        ValidationError error = KeyValueCodec.ReadHeader(ref reader, KeyValueCodec.HandoffRequest, "hand-off request", out _);
        if (error.IsError) return error;
        ShardMove move = HandoffCodec.ReadMove(ref reader);
        var stage = (ImportStage)reader.Byte();
        request = new PullRequest
        {
            Move = move, Stage = stage, Attempt = (int)reader.Varint(int.MaxValue), Start = reader.Varint(), Next = reader.Varint(),
        };
        int length = reader.Bytes().Length;
        if (!reader.AtEnd || stage > ImportStage.Failed)
            return KeyValueCodec.Malformed("The hand-off request ends too early or too late, or a number is out of range.");
        request = request with { Position = payload.Slice(reader.Position - length, length) };
        return default;
    }
}
