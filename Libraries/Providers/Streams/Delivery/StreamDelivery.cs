using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The events of a record on their way to one subscriber. Each subscriber deserializes its own copy.</summary>
[GenerateSerializer]
[Alias("quorleans.StreamDelivery")]
internal sealed class StreamDelivery : IBatchContainer
{
    [NonSerialized]
    private readonly EventReader _reader;

    [NonSerialized]
    private readonly StreamRecord? _record;

    [NonSerialized]
    private readonly StreamCursor? _cursor;

    [NonSerialized]
    private bool _isUsed;

    [NonSerialized]
    private int _reads;

    [NonSerialized]
    private List<SkippedEvents>? _skipped;

    [Id(0)]
    private readonly StreamId _stream;

    [Id(1)]
    private readonly long _sequence;

    [Id(2)]
    private readonly int _firstIndex;

    [Id(3)]
    private readonly int _lastIndex;

    [Id(4)]
    private ReadOnlyMemory<byte> _events;

    /// <summary>Creates an instance for deserialization.</summary>
    [GeneratedActivatorConstructor]
    public StreamDelivery(EventReader reader) => _reader = reader;

    /// <summary>Creates the delivery of some events of a record.</summary>
    public StreamDelivery(EventReader reader, StreamCursor cursor, RecordPart part)
    {
        (_reader, _cursor, _record, _events) = (reader, cursor, part.Record, part.Record.Events);
        (_stream, _sequence, _firstIndex, _lastIndex) = (_record.Stream, _record.Sequence, part.First, part.First + part.Count - 1);
    }

    /// <summary>Creates a delivery without events.</summary>
    public StreamDelivery(EventReader reader, StreamCursor cursor, long sequence, int index) =>
        (_reader, _cursor, _stream, _sequence, _lastIndex) = (reader, cursor, cursor.Stream, sequence, index);

    /// <summary>The provider's number of queues, on which the keys of the subscriber's inbox depend; 0 from versions before 0.10.</summary>
    [Id(5)]
    public int Queues { get; set; }

    /// <summary>
    /// Whether the subscriber may respond with an <see cref="UntakenToken"/>. A queue's reader before version 0.11 would take that
    /// response for the subscriber's position.
    /// </summary>
    [Id(6)]
    public bool AsksForUntaken { get; set; }

    /// <inheritdoc/>
    public StreamId StreamId => _stream;

    /// <summary>The token of the last event. Orleans resumes after it, so the first event's token would repeat the others.</summary>
    public StreamSequenceToken SequenceToken => new EventSequenceTokenV2(_sequence, _lastIndex);

    /// <summary>The number of its events.</summary>
    public int Count => _events.IsEmpty ? 0 : _lastIndex - _firstIndex + 1;

    /// <inheritdoc cref="StreamRecord.IsTimed"/>
    public bool IsTimed => StreamRecord.AreTimed(_events.Span);

    /// <summary>The position of its first event.</summary>
    public EventPosition First => new(_sequence, _firstIndex);

    /// <summary>The calls of <see cref="GetEvents"/>. Orleans makes none for a subscription without a handler.</summary>
    public int Reads => _reads;

    /// <summary>The events that the last call of <see cref="GetEvents"/> has left out for their type.</summary>
    public IReadOnlyList<SkippedEvents> Skipped => _skipped ?? (IReadOnlyList<SkippedEvents>)[];

    /// <summary>The cursor that returned it; null on another silo or a client.</summary>
    public StreamCursor? Cursor => _cursor;

    /// <summary>Whether the agent has filtered it or tried to deliver it, and not only compared its token.</summary>
    public bool IsUsed => _isUsed;

    /// <summary>Drops the events if the record was sent again for another subscription. The token must still arrive.</summary>
    public void Address(Guid subscription)
    {
        if (_record is { Target: var target } && target != Guid.Empty && target != subscription) _events = default;
    }

    /// <inheritdoc/>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        _isUsed = true;
        _reads++;
        if (_events.IsEmpty) return [];
        List<SkippedEvents>? skipped = null;
        List<object?> all = _reader.ReadEvents(_events, _firstIndex, _lastIndex);
        List<Tuple<T, StreamSequenceToken>> events = new(all.Count);
        for (int i = 0; i < all.Count; i++)
        {
            // As in Orleans' own providers, a subscriber gets only the events of its type.
            if (all[i] is T || (all[i] is null && default(T) is null))
                events.Add(new((T)all[i]!, new EventSequenceTokenV2(_sequence, _firstIndex + i)));
            else if (skipped is [.., var last] && last.IsContinuedBy(_firstIndex + i, all[i]))
                skipped[^1] = last with { Count = last.Count + 1 };
            else
                (skipped ??= []).Add(new(new(_sequence, _firstIndex + i), 1, all[i]?.GetType(), typeof(T)));
        }

        _skipped = skipped;
        return events;
    }

    /// <inheritdoc/>
    public bool ImportRequestContext()
    {
        _isUsed = true;
        if (_record is not { Context.IsEmpty: false }) return false;
        try
        {
            RequestContextExtensions.Import(_reader.ReadContext(_record.Context));
            return true;
        }
        catch (Exception e)
        {
            // No call follows, so the call filter does not see this failure.
            _cursor!.Fail(FailureKind.Subscriber, e);
            throw;
        }
    }
}

/// <summary>Consecutive events that do not have their subscriber's type.</summary>
/// <param name="Actual">The type of the first one; null if that event is null.</param>
internal readonly record struct SkippedEvents(EventPosition First, int Count, Type? Actual, Type Expected)
{
    /// <summary>Whether an event follows them directly, and has no further type that the log should name.</summary>
    public bool IsContinuedBy(int index, object? item) => First.Index + Count == index && (item is null || item.GetType() == Actual);
}
