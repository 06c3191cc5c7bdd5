using System.Buffers.Binary;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Storage;

/// <summary>The value under a state's key.</summary>
/// <remarks>
/// <code>
/// byte  format: 2 with Indexed, otherwise 1
/// byte  flags
/// 16    id of the write
/// 4 + n identity, with HasIdentity: the key without hashes
/// rest  the serialized state; or, with InParts, 4 bytes number of parts and 8 bytes length of the state
/// </code>
/// Numbers are little-endian.
/// </remarks>
internal readonly record struct StateRecord(StateFlags Flags, WriteId Write, ReadOnlyMemory<byte> Identity, ReadOnlyMemory<byte> Content)
{
    // Earlier versions refuse format 2, because they would write the record without its index entries.
    private const byte PlainFormat = 1, IndexedFormat = 2;
    private const int FixedBytes = 2 + WriteId.Size;
    private const int PartsBytes = sizeof(int) + sizeof(long);

    /// <summary>Whether the state exists; otherwise it was cleared, and the record only keeps its ETag.</summary>
    public bool Exists => (Flags & StateFlags.Exists) != 0;

    /// <summary>Whether the state is in parts, which have keys of their own.</summary>
    public bool IsInParts => (Flags & StateFlags.InParts) != 0;

    /// <summary>Whether the store may hold parts of this state, its own or those of earlier writes.</summary>
    public bool MayHaveParts => (Flags & StateFlags.MayHaveParts) != 0;

    /// <summary>Whether the state belongs to an index, or expires.</summary>
    public bool IsIndexed => (Flags & StateFlags.Indexed) != 0;

    /// <summary>Whether readers treat the record as missing.</summary>
    public bool IsDeleted => (Flags & StateFlags.Deleted) != 0;

    /// <summary>With <see cref="IsInParts"/>: how many parts there are.</summary>
    public int PartCount => BinaryPrimitives.ReadInt32LittleEndian(Content.Span);

    /// <summary>With <see cref="IsInParts"/>: bytes of the serialized state.</summary>
    public long StateBytes => BinaryPrimitives.ReadInt64LittleEndian(Content.Span[sizeof(int)..]);

    /// <summary>The ETag that a reader of this record gets.</summary>
    /// <param name="version">The record's version.</param>
    public StateETag ETag(long version) => IsDeleted ? default : new(version, MayHaveParts) { Write = IsIndexed ? Write : null };

    /// <summary>Makes this record again.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="indexed"><see cref="StateFlags.Indexed"/> or no flag.</param>
    public byte[] Encode(StateKey key, StateFlags indexed) => Encode(key, (Flags & ~StateFlags.Indexed) | indexed, Write, Content.Span);

    /// <summary>Bytes of a record without the serialized state.</summary>
    /// <param name="key">The state's key.</param>
    public static int Overhead(StateKey key) => FixedBytes + (key.Identity is { } identity ? sizeof(int) + identity.Length : 0);

    /// <summary>Makes a record.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="flags">The flags; <see cref="StateFlags.HasIdentity"/> is added when the key needs it.</param>
    /// <param name="write">The write's id.</param>
    /// <param name="content">The serialized state, or nothing.</param>
    public static byte[] Encode(StateKey key, StateFlags flags, WriteId write, ReadOnlySpan<byte> content)
    {
        byte[] record = GC.AllocateUninitializedArray<byte>(Overhead(key) + content.Length);
        Span<byte> rest = record;
        rest[0] = (flags & StateFlags.Indexed) == 0 ? PlainFormat : IndexedFormat;
        rest[1] = (byte)(key.Identity is null ? flags : flags | StateFlags.HasIdentity);
        write.Write(rest[2..]);
        rest = rest[FixedBytes..];
        if (key.Identity is { } identity)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, identity.Length);
            identity.CopyTo(rest[sizeof(int)..]);
            rest = rest[(sizeof(int) + identity.Length)..];
        }

        content.CopyTo(rest);
        return record;
    }

    /// <summary>Makes the record of a state in parts.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="write">The id of the write that made the parts.</param>
    /// <param name="parts">How many there are.</param>
    /// <param name="stateBytes">Bytes of the serialized state.</param>
    /// <param name="indexed"><see cref="StateFlags.Indexed"/> or no flag.</param>
    public static byte[] EncodeParts(StateKey key, WriteId write, int parts, long stateBytes, StateFlags indexed)
    {
        Span<byte> content = stackalloc byte[PartsBytes];
        BinaryPrimitives.WriteInt32LittleEndian(content, parts);
        BinaryPrimitives.WriteInt64LittleEndian(content[sizeof(int)..], stateBytes);
        return Encode(key, StateFlags.Exists | StateFlags.InParts | StateFlags.MayHaveParts | indexed, write, content);
    }

    /// <summary>Reads a record.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="value">The value in the store.</param>
    /// <exception cref="QuorleansStorageException">The value is no record of this state, or of a newer version of this package.</exception>
    public static StateRecord Decode(StateKey key, ReadOnlyMemory<byte> value)
    {
        ReadOnlySpan<byte> bytes = value.Span;
        if (bytes.Length < FixedBytes || bytes[0] == 0) throw Damaged(key, "it is not a grain state's record");
        if (bytes[0] > IndexedFormat)
        {
            throw Damaged(key, $"it has format {bytes[0]}, and this version of Quorleans knows formats up to {IndexedFormat} only; "
                + "update the package on this silo");
        }

        StateFlags flags = (StateFlags)bytes[1];
        ReadOnlyMemory<byte> identity = default, content = value[FixedBytes..];
        if ((flags & StateFlags.HasIdentity) != 0)
        {
            int length = content.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(content.Span);
            if (length < 0 || length > content.Length - sizeof(int)) throw Damaged(key, "its identity is cut off");
            identity = content.Slice(sizeof(int), length);
            content = content[(sizeof(int) + length)..];
        }

        // A hash stands for the identity in the key. Compare, or two grains with equal hashes would share a state.
        if (!identity.Span.SequenceEqual(key.Identity)) throw Damaged(key, "it belongs to another grain");
        StateRecord record = new(flags, WriteId.Read(bytes[2..]), identity, content);
        if (record.IsInParts && (content.Length != PartsBytes || record.PartCount < 1 || record.StateBytes < 0))
            throw Damaged(key, "its list of parts is not valid");
        return record;
    }

    /// <summary>
    /// The identity that a record repeats, for a reader that knows only its hashed key. <see cref="Decode"/> checks the rest.
    /// </summary>
    /// <param name="value">The value in the store.</param>
    /// <returns>Null if the record has none.</returns>
    public static byte[]? IdentityOf(ReadOnlySpan<byte> value)
    {
        if (value.Length < FixedBytes + sizeof(int) || ((StateFlags)value[1] & StateFlags.HasIdentity) == 0) return null;
        int length = BinaryPrimitives.ReadInt32LittleEndian(value[FixedBytes..]);
        ReadOnlySpan<byte> rest = value[(FixedBytes + sizeof(int))..];
        return (uint)length <= (uint)rest.Length ? rest[..length].ToArray() : null;
    }

    private static QuorleansStorageException Damaged(StateKey key, string why) =>
        new(ClerkError.Invalid, OperationOutcome.DidNotHappen, $"Cannot read the value of key {key}: {why}.");
}

/// <summary>The kind of a record's state. The numbers are stored and never change.</summary>
[Flags]
internal enum StateFlags : byte
{
    /// <summary>The state was cleared.</summary>
    None = 0,

    /// <summary>The state exists.</summary>
    Exists = FreedSpace.StateExists,

    /// <summary>The serialized state is in parts.</summary>
    InParts = 2,

    /// <summary>The key holds a hash, and the record the full identity.</summary>
    HasIdentity = 4,

    /// <summary>The store may hold parts of this state.</summary>
    MayHaveParts = 8,

    /// <summary>Each change of the record must also change its index entries.</summary>
    Indexed = 16,

    /// <summary>The record stands for a deleted one until it expires. It refuses every ETag, and accepts a write without one.</summary>
    Deleted = 32,
}
