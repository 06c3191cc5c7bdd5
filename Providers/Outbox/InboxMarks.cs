using System.Buffers.Binary;
using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>The last handled event of each subscription of a state. Immutable; <c>docs/internals/streams.md</c> has the format.</summary>
/// <remarks>
/// A queue's delivered position says that every earlier event has reached all its subscribers. So marks up to that position can be folded
/// into one floor for the queue, and an event at or below the floor is a repetition.
/// </remarks>
internal sealed class InboxMarks
{
    /// <summary>The marks of one queue from which on old ones are folded.</summary>
    public const int MarksOfQueue = 32;

    /// <summary>The marks of a state, at most. Only those of events that a queue may still repeat come near it.</summary>
    public const int MostMarks = 4096;

    private const byte Format = 1;
    private const int MarkBytes = 36;
    private readonly (MarkId Id, EventPosition Last)[] _marks;

    private InboxMarks((MarkId, EventPosition)[] marks) => _marks = marks;

    /// <summary>The marks of a state that has handled nothing.</summary>
    public static InboxMarks None { get; } = new([]);

    public bool IsEmpty => _marks.Length == 0;

    /// <exception cref="QuorleansStorageException">The value has an unknown format.</exception>
    public static InboxMarks Decode(StateKey key, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) return None;
        if (value[0] != Format || value.Length % MarkBytes != 1)
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
                $"The inbox of {key} has an unknown format. Update the package on this silo.");
        }

        (MarkId, EventPosition)[] marks = new (MarkId, EventPosition)[value.Length / MarkBytes];
        for (int i = 0; i < marks.Length; i++)
        {
            ReadOnlySpan<byte> mark = value.Slice(1 + (i * MarkBytes), MarkBytes);
            marks[i] = (new(BinaryPrimitives.ReadInt64LittleEndian(mark), new Guid(mark[8..24])),
                new(BinaryPrimitives.ReadInt64LittleEndian(mark[24..]), BinaryPrimitives.ReadInt32LittleEndian(mark[32..])));
        }

        return new(marks);
    }

    public byte[] Encode()
    {
        byte[] value = new byte[1 + (_marks.Length * MarkBytes)];
        value[0] = Format;
        foreach ((int i, (MarkId id, EventPosition last)) in _marks.Index())
        {
            Span<byte> mark = value.AsSpan(1 + (i * MarkBytes), MarkBytes);
            BinaryPrimitives.WriteInt64LittleEndian(mark, id.Queue);
            id.Subscription.TryWriteBytes(mark[8..]);
            BinaryPrimitives.WriteInt64LittleEndian(mark[24..], last.Sequence);
            BinaryPrimitives.WriteInt32LittleEndian(mark[32..], last.Index);
        }

        return value;
    }

    /// <summary>Whether an event is handled.</summary>
    public bool Has(MarkId id, EventPosition position) => (Find(id) ?? Find(id.Floor)) is { } last && !position.IsAfter(last);

    /// <summary>Whether a subscription would add a mark to a queue that has many.</summary>
    public bool IsCrowdedBy(MarkId id) => Find(id) is null && _marks.Count(mark => mark.Id.Queue == id.Queue) >= MarksOfQueue;

    /// <summary>Replaces the oldest marks of a queue by its floor, as far as the queue has delivered.</summary>
    public InboxMarks Fold(long queue, long delivered)
    {
        MarkId floor = new(queue, Guid.Empty);
        (MarkId Id, EventPosition Last)[] old =
        [
            .. _marks.Where(mark => mark.Id.Queue == queue && mark.Id != floor).OrderBy(static mark => mark.Last.Sequence)
                .SkipLast(MarksOfQueue / 2).Where(mark => mark.Last.Sequence <= delivered),
        ];
        if (old.Length == 0) return this;
        long sequence = Math.Max(old[^1].Last.Sequence, Find(floor)?.Sequence ?? 0);
        return new InboxMarks([.. _marks.Except(old)]).With(floor, new EventPosition(sequence, int.MaxValue));
    }

    /// <summary>Marks an event as handled.</summary>
    /// <exception cref="ClerkException">There are too many marks.</exception>
    public InboxMarks With(MarkId id, EventPosition position)
    {
        (MarkId, EventPosition)[] marks = [.. _marks.Where(mark => mark.Id != id), (id, position)];
        return marks.Length <= MostMarks ? new(marks) : throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen,
            $"It has {MostMarks} subscriptions whose events may still be repeated. 'quorleans streams' shows the queue with the backlog.");
    }

    private EventPosition? Find(MarkId id) => Array.FindIndex(_marks, mark => mark.Id == id) is >= 0 and var at ? _marks[at].Last : null;
}

/// <summary>Hashes of a queue and of a subscription to one of its streams.</summary>
internal readonly record struct MarkId(long Queue, Guid Subscription)
{
    /// <summary>The id of the queue's floor.</summary>
    public MarkId Floor => new(Queue, Guid.Empty);

    public static MarkId Of(ReadOnlySpan<byte> queue, ReadOnlySpan<byte> subscription) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(queue)), new Guid(SHA256.HashData(subscription).AsSpan(0, 16)));
}

/// <summary>An event's record in its queue, and its index in that record.</summary>
internal readonly record struct EventPosition(long Sequence, int Index)
{
    public bool IsAfter(EventPosition other) => Sequence != other.Sequence ? Sequence > other.Sequence : Index > other.Index;
}
