using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Quorleans.KeyValue;

/// <summary>
/// The hash of an item, and the steps from which the store builds its other hashes. Snapshots and archives contain its results, so it
/// never changes. It detects accidental differences, and is not cryptographic.
/// </summary>
internal static class ItemHash
{
    public const ulong A0 = 0xa0761d6478bd642f, A1 = 0xe7037ed1a0b428db, A2 = 0x8ebc6af09c88c6e3, A3 = 0x589965cc75374cc3;

    /// <summary>The hash of a key with its value and version.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version)
    {
        ulong low = A0, high = A2;
        Fold(ref low, ref high, (ulong)version, 1 | (ulong)key.Length << 8);
        Absorb(ref low, ref high, key);
        Absorb(ref low, ref high, value);
        return Finish(low, high, (ulong)value.Length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Absorb(ref ulong low, ref ulong high, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= 16)
        {
            Fold(ref low, ref high, BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
            bytes = bytes[16..];
        }

        if (bytes.IsEmpty) return;
        ulong first = 0, second = 0;
        for (int i = 0; i < bytes.Length; i++)
        {
            if (i < 8) first |= (ulong)bytes[i] << (8 * i);
            else second |= (ulong)bytes[i] << (8 * (i - 8));
        }

        Fold(ref low, ref high, first, second);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Fold(ref ulong low, ref ulong high, ulong first, ulong second)
    {
        // Add the rotated old lane, so that it is not lost if a product is zero.
        ulong nextLow = BitOperations.RotateLeft(low, 29) + Multiply(first ^ A1, second ^ low);
        ulong nextHigh = BitOperations.RotateLeft(high, 31) + Multiply(first ^ high, second ^ A3);
        low = nextLow;
        high = nextHigh;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static UInt128 Finish(ulong low, ulong high, ulong length)
    {
        ulong first = Multiply(low ^ A1, high ^ length ^ A0);
        ulong second = Multiply(high ^ A3, low + length ^ A2);
        return new UInt128(Multiply(second ^ A0, first ^ A3) + low, first ^ high);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Multiply(ulong left, ulong right)
    {
        // On x64, BigMul passes the low half through memory, which takes longer than a second multiplication.
        if (Bmi2.X64.IsSupported) return Bmi2.X64.MultiplyNoFlags(left, right) ^ (left * right);
        ulong high = Math.BigMul(left, right, out ulong low);
        return high ^ low;
    }
}
