using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>The first eight bytes of a key as a number: most comparisons end there, without touching the key.</summary>
internal static class KeyPrefix
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Of(ReadOnlySpan<byte> key) => key.Length >= 8 ? BinaryPrimitives.ReadUInt64BigEndian(key) : OfShort(key);

    private static ulong OfShort(ReadOnlySpan<byte> key)
    {
        ulong prefix = 0;
        for (int i = 0; i < key.Length; i++) prefix |= (ulong)key[i] << (56 - (8 * i));
        return prefix;
    }
}
