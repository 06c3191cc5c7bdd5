using System.Buffers.Binary;
using System.Text;
using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The events of one call of a producer, as they are stored: see docs/internals/streams.md.</summary>
internal sealed class StreamRecord
{
    private const byte Format = 1;

    // It follows the list of events, which ends with another byte. Earlier versions ignore it.
    private const byte TimedMarker = (byte)'T';
    private const int TimeAt = 1, CountAt = 9, TargetAt = 13, NamespaceAt = 29, KeyAt = 33, ContextAt = 37, HeaderBytes = 41;

    private StreamRecord(long sequence, byte[] value, StreamId stream) => (Sequence, Value, Stream) = (sequence, value, stream);

    /// <summary>Its sequence number; 0 before it is stored.</summary>
    public long Sequence { get; }

    /// <summary>Its stored bytes.</summary>
    public byte[] Value { get; }

    /// <summary>Its stream.</summary>
    public StreamId Stream { get; }

    /// <summary>The time at which it was sent, by the producer's clock. A timed event counts as sent when it is due.</summary>
    public DateTimeOffset SentAt => DateTimeOffset.FromUnixTimeMilliseconds(BinaryPrimitives.ReadInt64LittleEndian(Value.AsSpan(TimeAt)));

    /// <summary>The number of its events; 0 if it only announces a subscriber.</summary>
    public int Count => Read(Value, CountAt);

    /// <summary>The only subscription that gets it; empty for all.</summary>
    public Guid Target => new(Value.AsSpan(TargetAt, 16));

    /// <summary>The producer's serialized request context; empty if there was none.</summary>
    public ReadOnlyMemory<byte> Context => Value.AsMemory(ContextStart, Read(Value, ContextAt));

    /// <summary>The serialized list of events, which an <see cref="EventSelection"/> may follow.</summary>
    public ReadOnlyMemory<byte> Events => Value.AsMemory(ContextStart + Read(Value, ContextAt));

    /// <summary>Whether it was sent for a set time. It then becomes a dead letter if no subscriber takes it.</summary>
    public bool IsTimed => AreTimed(Events.Span);

    /// <summary>The number of cursors in whose queues it waits. A cache counts its memory once.</summary>
    public int Readers { get; set; }

    private int ContextStart => HeaderBytes + Read(Value, NamespaceAt) + Read(Value, KeyAt);

    /// <summary>Creates a record for all subscribers of a stream.</summary>
    public static StreamRecord Create(StreamId stream, DateTimeOffset now, int count, ReadOnlySpan<byte> context, ReadOnlySpan<byte> events)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header.Clear();
        header[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(header[TimeAt..], now.ToUnixTimeMilliseconds());
        BinaryPrimitives.WriteInt32LittleEndian(header[CountAt..], count);
        BinaryPrimitives.WriteInt32LittleEndian(header[NamespaceAt..], stream.Namespace.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[KeyAt..], stream.Key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[ContextAt..], context.Length);
        return new StreamRecord(0, [.. header, .. stream.FullKey.Span, .. context, .. events], stream);
    }

    /// <summary>Reads a stored record. It is copied, so that it does not keep a whole response in memory.</summary>
    /// <exception cref="QuorleansStorageException">The bytes are not a record of a known format.</exception>
    public static StreamRecord Decode(long sequence, ReadOnlySpan<byte> value)
    {
        if (value.Length < HeaderBytes || value[0] != Format
            || (Read(value, CountAt) | Read(value, NamespaceAt) | Read(value, KeyAt) | Read(value, ContextAt)) < 0
            || (long)HeaderBytes + Read(value, NamespaceAt) + Read(value, KeyAt) + Read(value, ContextAt) > value.Length)
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
                $"The record {sequence:X16} has an unknown format. Upgrade this program to the version of the record's producer.");
        }

        ReadOnlySpan<byte> space = value.Slice(HeaderBytes, Read(value, NamespaceAt));
        ReadOnlySpan<byte> key = value.Slice(HeaderBytes + space.Length, Read(value, KeyAt));
        // Orleans accepts an empty key only as a string.
        StreamId stream = key.IsEmpty ? StreamId.Create(Encoding.UTF8.GetString(space), "") : StreamId.Create(space, key);
        return new StreamRecord(sequence, value.ToArray(), stream);
    }

    /// <summary>The <see cref="Count"/> of a well-formed record.</summary>
    public static int CountOf(ReadOnlySpan<byte> value) => Read(value, CountAt);

    /// <summary>The namespace and the key of a well-formed record's stream.</summary>
    public static ReadOnlySpan<byte> StreamOf(ReadOnlySpan<byte> value) =>
        value.Slice(HeaderBytes, Read(value, NamespaceAt) + Read(value, KeyAt));

    /// <summary>Sets <see cref="SentAt"/> of a new record to a later time, from which its age and its retention count.</summary>
    public void Postpone(long dueMs) =>
        BinaryPrimitives.WriteInt64LittleEndian(Value.AsSpan(TimeAt), Math.Max(dueMs, SentAt.ToUnixTimeMilliseconds()));

    /// <summary>Whether the <see cref="Events"/> of a record are timed.</summary>
    public static bool AreTimed(ReadOnlySpan<byte> events) => events is [.., TimedMarker];

    /// <summary>The bytes of a record without its mark as timed, which one of version 0.9 gets only when it enters its queue.</summary>
    public static ReadOnlyMemory<byte> Unmarked(ReadOnlyMemory<byte> value) => AreTimed(value.Span) ? value[..^1] : value;

    /// <summary>The same record of a single event, marked as timed.</summary>
    public StreamRecord AsTimed() => IsTimed || Events.IsEmpty ? this : new StreamRecord(Sequence, [.. Value, TimedMarker], Stream);

    /// <summary>A copy that is sent again.</summary>
    /// <param name="target">The only subscription that gets it; empty for all.</param>
    /// <param name="now">The time, from which its retention counts.</param>
    public StreamRecord Resend(Guid target, DateTimeOffset now)
    {
        StreamRecord copy = Create(Stream, now, Count, Context.Span, Events.Span);
        target.TryWriteBytes(copy.Value.AsSpan(TargetAt));
        return copy;
    }

    private static int Read(ReadOnlySpan<byte> value, int at) => BinaryPrimitives.ReadInt32LittleEndian(value[at..]);
}
