namespace Quorleans.KeyValue;

/// <summary>A record of a tail: <c>kind(1 byte)  u revision  bytes key  bytes value  u end  chain(8 bytes)</c>.</summary>
/// <param name="Kind">That of a watch, <see cref="Patch"/> or <see cref="Stamp"/>.</param>
/// <param name="Revision">The shard's revision after it.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value, the appended bytes, the patch or the stamp.</param>
/// <param name="EndMs">The shard's own time at which the key of a put expires; 0 if it does not.</param>
/// <param name="Chain">A hash of the tail's seed and of all changes up to this one.</param>
internal readonly record struct TailRecord(
    ChangeKind Kind, long Revision, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long EndMs, ulong Chain)
{
    /// <summary>The kinds whose values are a <see cref="ValuePatch"/> and a <see cref="TailStamp"/>.</summary>
    public const ChangeKind Patch = (ChangeKind)5, Stamp = (ChangeKind)6;

    /// <summary>Reads the first of some records, and leaves the others.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static TailRecord Take(ref ReadOnlyMemory<byte> records)
    {
        PayloadReader reader = new(records.Span);
        TailRecord record = new(
            (ChangeKind)reader.Byte(), reader.Varint(), Slice(records, ref reader), Slice(records, ref reader), reader.Varint(),
            reader.Fixed());
        records = records[reader.Position..];
        return reader.Failed ? throw new InvalidDataException("A record of a shard's tail is malformed.") : record;
    }

    /// <summary>Reads a length and that many bytes, without a copy.</summary>
    public static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> source, ref PayloadReader reader)
    {
        int length = reader.Bytes().Length;
        return source.Slice(reader.Position - length, length);
    }
}
