using System.Buffers.Binary;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>A stored value with its version. In a partial shard it may also be a head, whose value is on disk, or a mark.</summary>
internal struct Item
{
    /// <summary>The size of a head's buffer, which contains the item's hash.</summary>
    public const int HashBytes = 16;

    private const int OffsetMask = (1 << 28) - 1, MarkFlag = 1 << 28, HeadFlag = 1 << 29, UsedFlag = 1 << 30;

    /// <summary>The array that contains the value. Either it belongs to the value, begins with it, and has free space for appends; or it is a page (<see cref="ItemPages"/>).</summary>
    public byte[] Buffer;

    /// <summary>The value's length.</summary>
    public int Length;

    // The offset, and flags in the bits above it.
    private int _place;

    // The sign bit contains Expires, because a separate field would add 8 bytes to every key.
    private long _version;

    /// <summary>The value's position in the array: above 0 in a page, which begins with a key.</summary>
    public int Offset
    {
        readonly get => _place & OffsetMask;
        set => _place = (_place & UsedFlag) | value;
    }

    /// <summary>The shard's revision at the last write.</summary>
    public long Version
    {
        readonly get => _version & long.MaxValue;
        set => _version = (_version & long.MinValue) | value;
    }

    /// <summary>Whether the shard's <see cref="ExpiryTable"/> contains the key.</summary>
    public bool Expires
    {
        readonly get => _version < 0;
        set => _version = value ? _version | long.MinValue : Version;
    }

    /// <summary>Whether the key was used recently. The loop changes this flag even in nodes that clones share, which ignore it.</summary>
    public bool IsUsed
    {
        readonly get => (_place & UsedFlag) != 0;
        set => _place = value ? _place | UsedFlag : _place & ~UsedFlag;
    }

    /// <summary>Whether the key has no value, whatever the disk says. Setting <see cref="Offset"/> clears it.</summary>
    public readonly bool IsMark => (_place & MarkFlag) != 0;

    /// <summary>Whether only the version, the length and the hash are in memory. Setting <see cref="Offset"/> clears it.</summary>
    public readonly bool IsHead => (_place & HeadFlag) != 0;

    /// <summary>Whether it is neither a mark nor a head.</summary>
    public readonly bool HasValue => (_place & (MarkFlag | HeadFlag)) == 0;

    /// <summary>Whether the buffer is a page, which is never written to.</summary>
    public readonly bool IsPaged => Offset > 0;

    /// <summary>The bytes of its buffer, or its part of a page.</summary>
    public readonly int MemoryBytes => IsPaged ? Length : Buffer.Length;

    /// <summary>The value.</summary>
    public readonly ReadOnlySpan<byte> Value
    {
        get
        {
            Invariant.Check(!IsHead, "the value of a key is used, but only its head was fetched");
            return new(Buffer, Offset, Length);
        }
    }

    /// <summary>Creates a mark.</summary>
    /// <param name="revision">A revision at or after the removal; 0 if the disk lacks the key, too.</param>
    public static Item Mark(long revision) => new() { Buffer = [], _place = MarkFlag, _version = revision };

    /// <summary>Creates a head.</summary>
    public static Item Head(long version, int length, UInt128 hash)
    {
        byte[] buffer = new byte[HashBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(buffer, hash);
        return new Item { Buffer = buffer, Length = length, _place = HeadFlag, _version = version };
    }

    /// <summary>The item's part of the shard's digest.</summary>
    public readonly UInt128 HashOf(ReadOnlySpan<byte> key) =>
        IsHead ? BinaryPrimitives.ReadUInt128LittleEndian(Buffer) : StrongHash.OfItem(key, Value, Version);
}
