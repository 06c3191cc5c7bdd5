using System.Buffers.Binary;

namespace Quorleans.KeyValue.Runs;

/// <summary>The bytes after a key in a data block, without the value.</summary>
internal readonly struct EntryHead
{
    private const int MarkFlag = 1, LargeFlag = 2, ExpiresFlag = 4, FlagBits = 3;

    /// <summary>A large value whose block is compressed, so that the entry must give the block's length.</summary>
    private const int CompressedFlags = MarkFlag | LargeFlag;

    private const int HashBytes = 16;
    private readonly int _lengthAndFlags, _blockLength;
    private readonly long _valueOffset;

    public EntryHead(byte[] bytes, int at)
    {
        _lengthAndFlags = (int)Leb128.Read(bytes, ref at);
        Version = (long)Leb128.Read(bytes, ref at);
        if (IsLarge) _valueOffset = (long)Leb128.Read(bytes, ref at);
        bool isCompressed = (_lengthAndFlags & CompressedFlags) == CompressedFlags;
        _blockLength = isCompressed ? (int)Leb128.Read(bytes, ref at) : Length + BlockFrame.Overhead;
        RestAt = at;
    }

    public bool IsMark => (_lengthAndFlags & CompressedFlags) == MarkFlag;

    /// <summary>Whether the value is in <see cref="ValueBlock"/>.</summary>
    public bool IsLarge => (_lengthAndFlags & LargeFlag) != 0;

    public bool Expires => (_lengthAndFlags & ExpiresFlag) != 0;

    public int Length => _lengthAndFlags >>> FlagBits;

    public long Version { get; }

    /// <summary>The position of a small value, or of a large value's hash.</summary>
    public int RestAt { get; }

    public BlockPointer ValueBlock => new(_valueOffset, _blockLength);

    public static void WriteMark(ByteBuffer to, long revision)
    {
        to.AddNumber(MarkFlag);
        to.AddNumber(revision);
    }

    public static void WriteSmall(ByteBuffer to, long version, bool expires, ReadOnlySpan<byte> value)
    {
        to.AddNumber((value.Length << FlagBits) | (expires ? ExpiresFlag : 0));
        to.AddNumber(version);
        to.Add(value);
    }

    public static void WriteLarge(ByteBuffer to, long version, bool expires, int length, BlockPointer value, UInt128 hash)
    {
        bool isCompressed = value.Length != length + BlockFrame.Overhead;
        to.AddNumber((length << FlagBits) | (isCompressed ? CompressedFlags : LargeFlag) | (expires ? ExpiresFlag : 0));
        to.AddNumber(version);
        to.AddNumber(value.Offset);
        if (isCompressed) to.AddNumber(value.Length);
        BinaryPrimitives.WriteUInt128LittleEndian(to.Extend(HashBytes), hash);
    }

    /// <summary>The hash of a large value's item.</summary>
    public UInt128 HashIn(byte[] bytes) => BinaryPrimitives.ReadUInt128LittleEndian(bytes.AsSpan(RestAt));
}
