namespace Quorleans.KeyValue;

/// <summary>Asks a node for the records of some tails: <c>0x15  u mostBytes  (u shard  u after)*</c>.</summary>
/// <param name="MostBytes">The size after which the answer ends. The first positions come first.</param>
/// <param name="Positions">The shards, each with the revision up to which the caller has read.</param>
internal sealed record TailRequest(int MostBytes, List<(int Shard, long After)> Positions)
{
    public const byte FirstByte = 0x15;

    /// <summary>Reads a request; null if the bytes are none.</summary>
    public static TailRequest? Read(ReadOnlySpan<byte> payload, int shardCount)
    {
        PayloadReader reader = new(payload);
        if (reader.Byte() != FirstByte) return null;
        TailRequest request = new((int)reader.Varint(64 << 20), []);
        while (reader is { Failed: false, Remaining: > 0 } && request.Positions.Count < shardCount)
            request.Positions.Add(((int)reader.Varint(shardCount - 1), reader.Varint()));
        return reader.AtEnd ? request : null;
    }

    public byte[] Encode()
    {
        PayloadWriter writer = new();
        writer.Byte(FirstByte);
        writer.Varint((long)MostBytes);
        foreach ((int shard, long after) in Positions)
        {
            writer.Varint((long)shard);
            writer.Varint(after);
        }

        return writer.ToArray();
    }
}

/// <summary>A part of the answer: <c>u shard  u after  u through  chain(8 bytes)  bytes records</c>. A shard may have several.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="After">The revision after which the part has all records; <see cref="NoTail"/> if the shard has no tail.</param>
/// <param name="Through">The revision up to which it has them.</param>
/// <param name="Chain">The tail's chain before the records.</param>
/// <param name="Records">Encoded instances of <see cref="TailRecord"/>.</param>
internal readonly record struct TailPart(int Shard, long After, long Through, ulong Chain, ReadOnlyMemory<byte> Records)
{
    public const long NoTail = long.MaxValue;

    /// <summary>Reads the first part of an answer, and leaves the others.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static TailPart Take(ref ReadOnlyMemory<byte> answer)
    {
        PayloadReader reader = new(answer.Span);
        TailPart part = new((int)reader.Varint(), reader.Varint(), reader.Varint(), reader.Fixed(), TailRecord.Slice(answer, ref reader));
        answer = answer[reader.Position..];
        return reader.Failed ? throw new InvalidDataException("A node's answer with tails is malformed.") : part;
    }

    /// <summary>Leaves out the records up to a revision.</summary>
    public TailPart Skip(long revision)
    {
        TailPart part = this;
        for (ReadOnlyMemory<byte> rest = Records; !rest.IsEmpty && TailRecord.Take(ref rest) is var next && next.Revision <= revision;)
            part = part with { After = next.Revision, Chain = next.Chain, Records = rest };
        return part;
    }

    public void WriteTo(PayloadWriter answer)
    {
        answer.Varint((long)Shard);
        answer.Varint(After);
        answer.Varint(Through);
        answer.Fixed(Chain);
        answer.Bytes(Records.Span);
    }
}
