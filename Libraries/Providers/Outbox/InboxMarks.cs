using System.Buffers.Binary;
using System.Security.Cryptography;
using Quorleans.Clerk;

namespace Quorleans.Providers.Outbox;

/// <summary>The inbox of version 0.5: one key with the last handled event of each subscription. Immutable.</summary>
/// <remarks>
/// A grain can move between both versions during an upgrade. So the latest marks are copied to this key, before a separator. Version 0.5
/// puts each mark that it writes at the end, so those after the separator are its own, and are missing in <see cref="InboxRanges"/>.
/// </remarks>
internal sealed class InboxMarks
{
    /// <summary>The copied marks, at most.</summary>
    public const int MostCopies = 256;

    /// <summary>The first byte of the value.</summary>
    public const byte Format = 1;

    private const int MarkBytes = 36;
    private readonly (MarkId Id, EventPosition Last)[] _copies, _own;

    private InboxMarks((MarkId, EventPosition)[] copies, (MarkId, EventPosition)[] own) => (_copies, _own) = (copies, own);

    /// <summary>All marks.</summary>
    public IEnumerable<(MarkId Id, EventPosition Last)> All => _copies.Concat(_own);

    /// <exception cref="QuorleansStorageException">The value has an unknown format.</exception>
    public static InboxMarks Decode(ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty && (value[0] != Format || value.Length % MarkBytes != 1)) throw UnknownFormat();
        (MarkId Id, EventPosition)[] marks = new (MarkId, EventPosition)[value.Length / MarkBytes];
        for (int i = 0; i < marks.Length; i++)
        {
            ReadOnlySpan<byte> mark = value.Slice(1 + (i * MarkBytes), MarkBytes);
            marks[i] = (new(BinaryPrimitives.ReadInt64LittleEndian(mark), new Guid(mark[8..24])), EventPosition.Read(mark[24..]));
        }

        int separator = Array.FindIndex(marks, static mark => mark.Id == default);
        return new(marks[..Math.Max(0, separator)], marks[(separator + 1)..]);
    }

    /// <summary>The error for a value that a later version has written.</summary>
    public static QuorleansStorageException UnknownFormat() => new(
        ClerkError.Invalid, OperationOutcome.DidNotHappen, "An inbox has an unknown format. Update the package on this silo.");

    public byte[] Encode()
    {
        (MarkId, EventPosition)[] marks = [.. _copies, default, .. _own];
        byte[] value = new byte[1 + (marks.Length * MarkBytes)];
        value[0] = Format;
        foreach ((int i, (MarkId id, EventPosition last)) in marks.Index())
        {
            Span<byte> mark = value.AsSpan(1 + (i * MarkBytes), MarkBytes);
            BinaryPrimitives.WriteInt64LittleEndian(mark, id.Queue);
            id.Subscription.TryWriteBytes(mark[8..]);
            last.Write(mark[24..]);
        }

        return value;
    }

    /// <summary>The position up to which version 0.5 has handled a subscription's events. Its queue's floor stands for old marks.</summary>
    public EventPosition? HandledByEarlierVersion(MarkId id) => Find(id) ?? Find(id with { Subscription = Guid.Empty });

    /// <summary>Copies a mark.</summary>
    public InboxMarks With(MarkId id, EventPosition last) =>
        new([(id, last), .. _copies.Where(mark => mark.Id != id).Take(MostCopies - 1)], [.. _own.Where(mark => mark.Id != id)]);

    /// <summary>Drops a mark that the ranges have taken over, and all copies.</summary>
    public InboxMarks Without(MarkId id) => new([], [.. _own.Where(mark => mark.Id != id)]);

    private EventPosition? Find(MarkId id) => Array.FindIndex(_own, mark => mark.Id == id) is >= 0 and var at ? _own[at].Last : null;
}

/// <summary>Hashes of a queue and of a subscription to one of its streams.</summary>
internal readonly record struct MarkId(long Queue, Guid Subscription)
{
    public static long OfQueue(ReadOnlySpan<byte> outbox) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(outbox));

    public static MarkId Of(ReadOnlySpan<byte> outbox, ReadOnlySpan<byte> subscription) =>
        new(OfQueue(outbox), new Guid(SHA256.HashData(subscription).AsSpan(0, 16)));
}

/// <summary>An event's record in its queue, and its index in that record.</summary>
internal readonly record struct EventPosition(long Sequence, int Index)
{
    /// <summary>The bytes of a stored position.</summary>
    public const int Bytes = 12;

    public static EventPosition Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[sizeof(long)..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Sequence);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[sizeof(long)..], Index);
    }

    public bool IsAfter(EventPosition other) => Sequence != other.Sequence ? Sequence > other.Sequence : Index > other.Index;
}
