using System.Buffers.Binary;
using System.Numerics;

namespace Quorleans.KeyValue.Runs;

/// <summary>The content of a block. The numbers are stored.</summary>
internal enum BlockKind
{
    Data = 1,
    Index = 2,
    Value = 3,
}

/// <summary>A block's offset in its run, and its length with the frame.</summary>
internal readonly record struct BlockPointer(long Offset, int Length);

/// <summary>The bytes around each block: its kind and length before it, and a checksum after it.</summary>
internal static class BlockFrame
{
    public const int HeaderBytes = sizeof(uint);
    public const int Overhead = HeaderBytes + sizeof(uint);
    public const int MaxBytes = (1 << KindShift) - 1;
    private const int KindShift = 28;
    private const uint CompressedFlag = 1u << 31;

    public static uint Header(BlockKind kind, int length, bool isCompressed) =>
        (isCompressed ? CompressedFlag : 0) | ((uint)kind << KindShift) | (uint)length;

    public static bool IsCompressed(ReadOnlySpan<byte> block) => (BinaryPrimitives.ReadUInt32LittleEndian(block) & CompressedFlag) != 0;

    public static int LengthOf(uint header) => (int)(header & MaxBytes);

    /// <summary>The checksum's register before a block. The salt and the offset make an intact block fail in any other place.</summary>
    public static uint Seed(ulong salt, long offset) => BitOperations.Crc32C(BitOperations.Crc32C(uint.MaxValue, salt), (ulong)offset);

    public static bool IsIntact(ReadOnlySpan<byte> block, BlockKind kind, ulong salt, long offset) =>
        block.Length >= Overhead
        && BinaryPrimitives.ReadUInt32LittleEndian(block) == Header(kind, block.Length, IsCompressed(block))
        && BinaryPrimitives.ReadUInt32LittleEndian(block[^sizeof(uint)..]) == Crc32C.Update(Seed(salt, offset), block[..^sizeof(uint)]);
}
