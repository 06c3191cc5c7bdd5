using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>The position of a pair's parts in its encoded form: the key's length + 1, the key, the value's length, the value.</summary>
internal readonly unsafe struct PairForm
{
    /// <param name="pair">The first byte of the pair.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public PairForm(byte* pair)
    {
        int at = 0;
        KeyLength = Read(pair, ref at) - 1;
        KeyStart = at;
        at += KeyLength;
        ValueLength = Read(pair, ref at);
        ValueStart = at;
    }

    public int KeyStart { get; }

    public int KeyLength { get; }

    public int ValueStart { get; }

    public int ValueLength { get; }

    /// <summary>Reads a length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Read(byte* from, ref int at)
    {
        int b = from[at++];
        return b < 0x80 ? b : ReadRest(b & 0x7F, from, ref at);
    }

    private static int ReadRest(int value, byte* from, ref int at)
    {
        for (int shift = 7; ; shift += 7)
        {
            int b = from[at++];
            value |= (b & 0x7F) << shift;
            if (b < 0x80) return value;
        }
    }
}
