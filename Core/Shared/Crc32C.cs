using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Quorleans;

/// <summary>
/// CRC-32C (Castagnoli), with the processor's instruction if it has one. Each instruction waits for the previous one. So long inputs are split into three
/// lanes that are computed in parallel, and their checksums are combined.
/// </summary>
internal static class Crc32C
{
    private const int LaneBytes = 1024;
    private static readonly uint[] OverOneLane = Shifts(LaneBytes);
    private static readonly uint[] OverTwoLanes = Shifts(2 * LaneBytes);

    /// <summary>Continues a checksum over more bytes.</summary>
    /// <param name="crc">The checksum of the bytes before; 0 at the beginning.</param>
    /// <param name="bytes">The bytes.</param>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes) => ~Update(~crc, bytes);

    /// <summary>
    /// Continues the register, without the inversions at the beginning and at the end. Raft's files are defined in this way
    /// (docs/internals/on-disk-log.md).
    /// </summary>
    /// <param name="crc">A salt or <see cref="uint.MaxValue"/> at the beginning; afterwards the previous result.</param>
    /// <param name="bytes">The bytes.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint Update(uint crc, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length >= 3 * LaneBytes)
        {
            uint[] overOne = OverOneLane;
            uint[] overTwo = OverTwoLanes;
            for (; bytes.Length >= 3 * LaneBytes; bytes = bytes[(3 * LaneBytes)..])
            {
                ref byte lane = ref MemoryMarshal.GetReference(bytes);
                uint second = 0;
                uint third = 0;
                for (int i = 0; i < LaneBytes; i += sizeof(ulong))
                {
                    crc = BitOperations.Crc32C(crc, Word(ref lane, i));
                    second = BitOperations.Crc32C(second, Word(ref lane, i + LaneBytes));
                    third = BitOperations.Crc32C(third, Word(ref lane, i + (2 * LaneBytes)));
                }

                crc = Shift(overTwo, crc) ^ Shift(overOne, second) ^ third;
            }
        }

        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..]) crc = BitOperations.Crc32C(crc, Word(ref MemoryMarshal.GetReference(bytes), 0));
        foreach (byte b in bytes) crc = BitOperations.Crc32C(crc, b);
        return crc;
    }

    private static ulong Word(ref byte from, int at)
    {
        ulong word = Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref from, at));
        return BitConverter.IsLittleEndian ? word : System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(word);
    }

    // The effect of appended zeros on a checksum is linear, so a table for each of its four bytes is enough.
    private static uint Shift(uint[] shifts, uint crc) =>
        shifts[crc & 0xFF] ^ shifts[256 + ((crc >> 8) & 0xFF)] ^ shifts[512 + ((crc >> 16) & 0xFF)] ^ shifts[768 + (crc >> 24)];

    private static uint[] Shifts(int zeros)
    {
        uint[] shifts = new uint[4 * 256];
        for (int bit = 0; bit < 32; bit++)
        {
            uint crc = 1u << bit;
            for (int i = 0; i < zeros; i++) crc = BitOperations.Crc32C(crc, (byte)0);
            shifts[((bit / 8) * 256) + (1 << (bit % 8))] = crc;
        }

        for (int i = 0; i < shifts.Length; i++)
        {
            int lowest = i & 0xFF & -(i & 0xFF);
            int rest = (i & 0xFF) ^ lowest;
            if (rest != 0) shifts[i] = shifts[(i & ~0xFF) + lowest] ^ shifts[(i & ~0xFF) + rest];
        }

        return shifts;
    }
}
