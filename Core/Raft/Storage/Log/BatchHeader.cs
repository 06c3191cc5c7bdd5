using System.Buffers.Binary;

namespace Quorleans.Raft.Storage;

/// <summary>The kind of a batch. The numbers are part of log files.</summary>
internal enum BatchKind : byte
{
    /// <summary>Records of groups.</summary>
    Data = 1,

    /// <summary>
    /// The first batch of a segment. It contains the state of all groups before the data batch with the same sequence number, and is synced together
    /// with that batch.
    /// </summary>
    Opening = 2,

    /// <summary>An empty batch, which only records that the previous batch is durable.</summary>
    Seal = 3,
}

/// <summary>The start value of every checksum of a log. It is different for each log, so that bytes of another log do not match.</summary>
internal readonly record struct LogSalt(ulong Value, uint Seed)
{
    internal static LogSalt From(Guid nodeId)
    {
        Span<byte> bytes = stackalloc byte[16];
        nodeId.TryWriteBytes(bytes);
        return new LogSalt(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes) ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            Crc32C.Update(uint.MaxValue, bytes));
    }
}

/// <summary>The result of reading a page as a header.</summary>
internal enum HeaderReading { None, Valid, Foreign, Newer }

/// <summary>
/// The first 64 bytes of a batch, little-endian: magic 4, format 2, kind 1, zero 1, salt 8, generation 8, sequence 8, durable mark 8,
/// body length 4, zero 4, previous batch's checksum 4, body's checksum 4, this header's checksum 4 (at 56), zero 4. A batch is
/// chained to the previous one by that one's header checksum, which covers the checksum of its body.
/// </summary>
/// <param name="Kind">The kind of batch.</param>
/// <param name="Generation">The segment's generation. It grows with each reuse of a file, so that old bytes can be recognized.</param>
/// <param name="Sequence">The batch's number. An opening has the number of the batch after it.</param>
/// <param name="DurableMark">The last number that was known to be durable when the batch was written.</param>
/// <param name="Length">The bytes of records after the header.</param>
/// <param name="PreviousCrc">The header checksum of the previous batch, 0 for the first.</param>
/// <param name="BodyCrc">The checksum of the records.</param>
internal readonly record struct BatchHeader(
    BatchKind Kind, long Generation, long Sequence, long DurableMark, int Length, uint PreviousCrc, uint BodyCrc)
{
    internal const int Bytes = 64;
    internal const ushort Format = 1;
    private const uint Magic = 0x474F_4C51; // "QLOG"
    private const int CrcAt = 56;

    /// <summary>The format number in a header.</summary>
    internal static int FormatOf(ReadOnlySpan<byte> at) => BinaryPrimitives.ReadUInt16LittleEndian(at[4..]);

    /// <summary>Writes the header.</summary>
    /// <returns>Its checksum, for the next batch.</returns>
    internal uint Write(Span<byte> at, LogSalt salt)
    {
        at[..Bytes].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(at, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(at[4..], Format);
        at[6] = (byte)Kind;
        BinaryPrimitives.WriteUInt64LittleEndian(at[8..], salt.Value);
        BinaryPrimitives.WriteInt64LittleEndian(at[16..], Generation);
        BinaryPrimitives.WriteInt64LittleEndian(at[24..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(at[32..], DurableMark);
        BinaryPrimitives.WriteInt32LittleEndian(at[40..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(at[48..], PreviousCrc);
        BinaryPrimitives.WriteUInt32LittleEndian(at[52..], BodyCrc);
        uint crc = Crc32C.Update(salt.Seed, at[..CrcAt]);
        BinaryPrimitives.WriteUInt32LittleEndian(at[CrcAt..], crc);
        return crc;
    }

    /// <summary>Reads a header from the beginning of a page. Any bytes are allowed.</summary>
    internal static HeaderReading Read(ReadOnlySpan<byte> at, LogSalt salt, out BatchHeader header, out uint crc)
    {
        header = default;
        crc = 0;
        if (at.Length < Bytes || BinaryPrimitives.ReadUInt32LittleEndian(at) != Magic) return HeaderReading.None;
        if (BinaryPrimitives.ReadUInt64LittleEndian(at[8..]) != salt.Value) return HeaderReading.Foreign;
        crc = Crc32C.Update(salt.Seed, at[..CrcAt]);
        if (crc != BinaryPrimitives.ReadUInt32LittleEndian(at[CrcAt..])) return HeaderReading.None;
        if (FormatOf(at) > Format) return HeaderReading.Newer;
        header = new BatchHeader(
            (BatchKind)at[6],
            BinaryPrimitives.ReadInt64LittleEndian(at[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(at[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(at[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(at[40..]),
            BinaryPrimitives.ReadUInt32LittleEndian(at[48..]),
            BinaryPrimitives.ReadUInt32LittleEndian(at[52..]));
        return header.Kind is BatchKind.Data or BatchKind.Opening or BatchKind.Seal && header.Generation > 0 && header.Sequence > 0
            && header.DurableMark >= 0 && header.DurableMark < header.Sequence && header.Length >= 0
            ? HeaderReading.Valid
            : HeaderReading.None;
    }
}
