namespace Quorleans.KeyValue;

/// <summary>Ties a captured shard to its tail: <c>u clock  digest(8 bytes)</c>.</summary>
/// <param name="ClockMs">The shard's own time, from which the captured lifetimes count.</param>
/// <param name="Digest">The sum of the archived items' hashes at the tail's start, to which <see cref="TailCut.Digest"/> adds.</param>
internal readonly record struct TailOrigin(long ClockMs, ulong Digest)
{
    public static TailOrigin Read(ReadOnlySpan<byte> encoded)
    {
        PayloadReader reader = new(encoded);
        return new(reader.Varint(), reader.Fixed());
    }

    public byte[] Encode()
    {
        PayloadWriter writer = new();
        writer.Varint(ClockMs);
        writer.Fixed(Digest);
        return writer.ToArray();
    }
}
