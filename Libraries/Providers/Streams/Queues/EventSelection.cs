using System.Buffers.Binary;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Limits a record to some events of its serialized list: a bitmap, its length and a marker, after the list.</summary>
/// <remarks>
/// The list stays whole, because the silo that sets an event aside may be unable to deserialize it. Earlier versions ignore the bytes
/// after the list, and deliver all its events.
/// </remarks>
internal static class EventSelection
{
    // A serialized list ends with 0xE0.
    private const byte Marker = (byte)'S';
    private const int EndBytes = sizeof(int) + 1;

    /// <summary>Splits the events of a record into the list and the ascending indexes of the selected events; null for all.</summary>
    public static (ReadOnlyMemory<byte> List, int[]? Selected) Parse(ReadOnlyMemory<byte> events)
    {
        if (events.Length < EndBytes || events.Span[^1] != Marker) return (events, null);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(events.Span[^EndBytes..]);
        // A damaged record must still be set aside.
        if (length > events.Length - EndBytes) return (events, null);
        int start = events.Length - EndBytes - (int)length;
        ReadOnlyMemory<byte> bits = events[start..^EndBytes];
        return (events[..start], [.. Enumerable.Range(0, 8 * bits.Length).Where(i => (bits.Span[i / 8] & (1 << (i % 8))) != 0)]);
    }

    /// <summary>The list with a selection of at least one event.</summary>
    public static byte[] Append(ReadOnlySpan<byte> list, IReadOnlyCollection<int> selected)
    {
        byte[] end = new byte[(selected.Max() / 8) + 1 + EndBytes];
        foreach (int index in selected) end[index / 8] |= (byte)(1 << (index % 8));
        BinaryPrimitives.WriteInt32LittleEndian(end.AsSpan(^EndBytes), end.Length - EndBytes);
        end[^1] = Marker;
        return [.. list, .. end];
    }
}
