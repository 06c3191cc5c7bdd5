namespace Quorleans.KeyValue;

/// <summary>
/// Lets the store append the records of an outbox entry to their queue, instead of putting the entry. The put then has version 0.
/// <code>
/// route = u time  bytes queue  bytes previous  (u gap  u length  u events  bytes stream)*
/// </code>
/// Each record is a slice of the entry's value, which begins a gap after the previous slice.
/// </summary>
internal ref struct QueueRoute
{
    /// <summary>The limit of times and sequence numbers, far from an overflow.</summary>
    public const long MostSequence = 1L << 62;

    /// <summary>The length of a sequence number in keys and in the tail.</summary>
    public const int Digits = 16;

    private PayloadReader _reader;
    private long _end;

    public QueueRoute(ReadOnlySpan<byte> encoded)
    {
        _reader = new PayloadReader(encoded);
        Time = _reader.Varint(MostSequence);
        Queue = _reader.Bytes();
        Previous = _reader.Bytes();
    }

    /// <summary>The writer's time, in microseconds since 1970.</summary>
    public long Time { get; }

    /// <summary>The prefix of the queue's keys.</summary>
    public ReadOnlySpan<byte> Queue { get; }

    /// <summary>Replaces the end of the entry's key, and so names an entry that the records must not overtake; empty for none.</summary>
    public ReadOnlySpan<byte> Previous { get; }

    /// <summary>The current record's length.</summary>
    public int Length { get; private set; }

    /// <summary>The current record's position in the entry's value.</summary>
    public readonly int Start => (int)_end - Length;

    /// <summary>The number of the current record's events.</summary>
    public int Events { get; private set; }

    /// <summary>The name of the current record's stream in the queue's index.</summary>
    public ReadOnlySpan<byte> Stream { get; private set; }

    /// <summary>Begins to encode a route.</summary>
    public static PayloadWriter Begin(long time, ReadOnlySpan<byte> queue, ReadOnlySpan<byte> previous)
    {
        PayloadWriter writer = new(256);
        writer.Varint(Math.Max(0, time));
        writer.Bytes(queue);
        writer.Bytes(previous);
        return writer;
    }

    /// <summary>Encodes the next record.</summary>
    public static void Add(PayloadWriter route, long gap, long length, long events, ReadOnlySpan<byte> stream)
    {
        route.Varint(gap);
        route.Varint(length);
        route.Varint(events);
        route.Bytes(stream);
    }

    /// <summary>Whether a route is well-formed, and fits its step and the limits.</summary>
    public static bool IsValid(QueueRoute route, scoped in OperationView step, KeyValueLimits limits)
    {
        int records = 0;
        for (; route.MoveNext(); records++)
            if (route.Events == 0 || route.Queue.Length + route.Stream.Length + "s//".Length + Digits > limits.MaxKeyBytes) return false;
        return route._reader.AtEnd && records > 0 && records <= limits.MaxTransactionOperations && route._end <= step.Value.Length
            && step.Kind == OperationKind.Put && route.Previous.Length <= step.Key.Length;
    }

    /// <summary>Reads the next record.</summary>
    public bool MoveNext()
    {
        if (_reader.AtEnd) return false;
        _end += _reader.Varint(int.MaxValue);
        _end += Length = (int)_reader.Varint(int.MaxValue);
        Events = (int)_reader.Varint(int.MaxValue);
        Stream = _reader.Bytes();
        return !_reader.Failed;
    }
}
