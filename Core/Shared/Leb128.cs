using System.Numerics;
using System.Runtime.CompilerServices;

namespace Quorleans;

/// <summary>Unsigned numbers in the minimum number of bytes: seven bits a byte, the lowest first.</summary>
internal static class Leb128
{
    /// <summary>The maximum length of a number.</summary>
    public const int MaxBytes = 10;

    /// <summary>The length of a number in bytes.</summary>
    public static int SizeOf(ulong value) => ((63 - BitOperations.LeadingZeroCount(value | 1)) / 7) + 1;

    /// <summary>Writes a number.</summary>
    /// <param name="to">Space for it.</param>
    /// <param name="value">The number.</param>
    /// <returns>Its length.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> to, ulong value)
    {
        int i = 0;
        for (; value >= 0x80; value >>= 7) to[i++] = (byte)(value | 0x80);
        to[i++] = (byte)value;
        return i;
    }

    /// <summary>Reads a number from bytes that a checksum has proved to be intact.</summary>
    /// <param name="from">The bytes.</param>
    /// <param name="at">The position; advanced.</param>
    /// <exception cref="IndexOutOfRangeException">The bytes end within the number.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Read(ReadOnlySpan<byte> from, ref int at)
    {
        byte b = from[at++];
        if (b < 0x80) return b;
        ulong value = b & 0x7Fu;
        for (int shift = 7; ; shift += 7)
        {
            b = from[at++];
            value |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80) return value;
        }
    }

    /// <summary>Reads a number from bytes that may be malformed.</summary>
    /// <param name="from">The bytes.</param>
    /// <param name="at">The position; advanced.</param>
    /// <param name="value">The number.</param>
    /// <returns>False if the number is cut off, above <see cref="long.MaxValue"/>, or not in its shortest form.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(ReadOnlySpan<byte> from, ref int at, out long value)
    {
        value = 0;
        for (int shift = 0; shift < 63 && (uint)at < (uint)from.Length; shift += 7)
        {
            byte b = from[at++];
            value |= (long)(b & 0x7F) << shift;
            if (b < 0x80) return b != 0 || shift == 0;
        }

        return false;
    }

    /// <summary>Maps a signed number to an unsigned one, small ones to small ones.</summary>
    public static ulong ZigZag(long value) => (ulong)((value << 1) ^ (value >> 63));

    /// <summary>The inverse of <see cref="ZigZag"/>.</summary>
    public static long UnZigZag(ulong value) => (long)(value >> 1) ^ -(long)(value & 1);
}
