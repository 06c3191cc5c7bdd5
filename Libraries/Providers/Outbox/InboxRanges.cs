using System.Buffers.Binary;

namespace Quorleans.Providers.Outbox;

/// <summary>The events of one stream that a state has handled. Immutable; <c>docs/internals/streams.md</c> has the format.</summary>
/// <remarks>Orleans delivers a subscription's events in order, so they form one range. A rewind to earlier events begins another.</remarks>
/// <param name="queue">The hash of the stream's queue.</param>
/// <param name="ranges">The ranges, the oldest first.</param>
internal sealed class InboxRanges(long queue, HandledRange[] ranges)
{
    /// <summary>The first byte of the value.</summary>
    public const byte Format = 2;

    private const int HeaderBytes = 1 + sizeof(long), RangeBytes = 16 + (2 * EventPosition.Bytes), MostRanges = 1024;

    /// <summary>The hash of the stream's queue.</summary>
    public long Queue => queue;

    /// <summary>The ranges.</summary>
    public IReadOnlyList<HandledRange> All => ranges;

    /// <exception cref="QuorleansStorageException">The value has an unknown format.</exception>
    public static InboxRanges Decode(ReadOnlySpan<byte> value)
    {
        if (value is not [Format, ..] || value.Length % RangeBytes != HeaderBytes) throw InboxMarks.UnknownFormat();
        HandledRange[] ranges = new HandledRange[value.Length / RangeBytes];
        for (int i = 0; i < ranges.Length; i++)
        {
            ReadOnlySpan<byte> range = value.Slice(HeaderBytes + (i * RangeBytes), RangeBytes);
            ranges[i] = new(new Guid(range[..16]), EventPosition.Read(range[16..]), EventPosition.Read(range[^EventPosition.Bytes..]));
        }

        return new(BinaryPrimitives.ReadInt64LittleEndian(value[1..]), ranges);
    }

    public byte[] Encode()
    {
        byte[] value = new byte[HeaderBytes + (ranges.Length * RangeBytes)];
        value[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(1), queue);
        foreach ((int i, (Guid subscription, EventPosition first, EventPosition last)) in ranges.Index())
        {
            Span<byte> range = value.AsSpan(HeaderBytes + (i * RangeBytes), RangeBytes);
            subscription.TryWriteBytes(range);
            first.Write(range[16..]);
            last.Write(range[^EventPosition.Bytes..]);
        }

        return value;
    }

    /// <summary>The subscriptions that have handled an event.</summary>
    public IEnumerable<Guid> HandlersOf(EventPosition position) => ranges
        .Where(range => !range.First.IsAfter(position) && !position.IsAfter(range.Last)).Select(static range => range.Subscription);

    /// <summary>The last event that a subscription has handled; null if there is none.</summary>
    public EventPosition? LastOf(Guid subscription) =>
        Latest(subscription, new(long.MaxValue, 0)) is >= 0 and var at ? ranges[at].Last : null;

    /// <summary>Adds an event to the subscription's nearest range before it.</summary>
    /// <returns>Null if the subscription has no such range.</returns>
    public InboxRanges? Extend(Guid subscription, EventPosition position)
    {
        if (Latest(subscription, position) is not (>= 0 and var at)) return null;
        HandledRange[] extended = [.. ranges];
        extended[at] = ranges[at] with { Last = position };
        return new(queue, extended);
    }

    /// <summary>Adds a range.</summary>
    /// <param name="range">The range.</param>
    /// <param name="trimmed">The sequence number up to which the queue has deleted its events. Their ranges are dropped.</param>
    public InboxRanges Add(HandledRange range, long trimmed) =>
        new(queue, [.. ranges.Where(old => old.Last.Sequence > trimmed).TakeLast(MostRanges - 1), range]);

    private int Latest(Guid subscription, EventPosition before)
    {
        int latest = -1;
        foreach ((int i, HandledRange range) in ranges.Index())
        {
            if (range.Subscription == subscription && before.IsAfter(range.Last) && (latest < 0 || range.Last.IsAfter(ranges[latest].Last)))
                latest = i;
        }

        return latest;
    }
}

/// <summary>A subscription has handled, or set aside, all events of its stream from one position through another.</summary>
internal readonly record struct HandledRange(Guid Subscription, EventPosition First, EventPosition Last);
