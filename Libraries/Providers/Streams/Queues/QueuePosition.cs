using System.Globalization;
using System.Text;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>A place in a queue, after a record.</summary>
/// <param name="Sequence">The record's sequence number; 0 before the first one.</param>
/// <param name="Events">The number of events up to here.</param>
/// <param name="Bytes">The bytes of all records up to here.</param>
internal readonly record struct QueuePosition(long Sequence, long Events, long Bytes)
{
    /// <summary>The length of a number as text. The store compares such texts as numbers, and overwrites them in a full node.</summary>
    public const int Digits = QueueRoute.Digits;

    /// <summary>A number as hexadecimal digits.</summary>
    public static byte[] ToHex(long number) => Encoding.ASCII.GetBytes(number.ToString("X16", CultureInfo.InvariantCulture));

    /// <summary>Reads the number at the beginning of a text.</summary>
    public static long FromHex(ReadOnlySpan<byte> text) =>
        long.Parse(text[..Digits], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    /// <summary>Reads a stored position. An empty value is the beginning of the queue.</summary>
    public static QueuePosition Decode(ReadOnlySpan<byte> value) =>
        value.IsEmpty ? default : new(FromHex(value), FromHex(value[(Digits + 1)..]), FromHex(value[(2 * (Digits + 1))..]));

    /// <summary>The position as it is stored.</summary>
    public byte[] Encode() => [.. ToHex(Sequence), (byte)' ', .. ToHex(Events), (byte)' ', .. ToHex(Bytes)];

    /// <summary>The position after the next record.</summary>
    public QueuePosition After(StreamRecord record) => new(record.Sequence, Events + record.Count, Bytes + record.Value.Length);

    /// <summary>The events and bytes between an earlier position and this one.</summary>
    public (long Events, long Bytes) Since(QueuePosition earlier) => Sequence <= earlier.Sequence
        ? default
        : (Math.Max(0, Events - earlier.Events), Math.Max(0, Bytes - earlier.Bytes));
}
