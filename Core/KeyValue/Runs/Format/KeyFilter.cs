namespace Quorleans.KeyValue.Runs;

/// <summary>A Bloom filter with 10 bits for each key. It lets about 1 % of other keys pass.</summary>
internal static class KeyFilter
{
    private const int BitsPerKey = 10;
    private const int Probes = 7;

    public static uint HashOf(ReadOnlySpan<byte> key) => Crc32C.Append(0, key);

    public static int SizeOf(int keys) => ((keys * BitsPerKey) + 7) / 8;

    public static void Fill(Span<byte> filter, ReadOnlySpan<uint> hashes)
    {
        filter.Clear();
        ulong bits = (ulong)filter.Length * 8;
        foreach (uint hash in hashes)
        {
            ulong mixed = Mix(hash);
            uint probe = (uint)mixed, step = (uint)(mixed >> 32);
            for (int i = 0; i < Probes; i++, probe += step)
            {
                int bit = (int)((probe * bits) >> 32);
                filter[bit >> 3] |= (byte)(1 << (bit & 7));
            }
        }
    }

    public static bool MayContain(ReadOnlySpan<byte> filter, uint hash)
    {
        ulong bits = (ulong)filter.Length * 8;
        ulong mixed = Mix(hash);
        uint probe = (uint)mixed, step = (uint)(mixed >> 32);
        for (int i = 0; i < Probes; i++, probe += step)
        {
            int bit = (int)((probe * bits) >> 32);
            if ((filter[bit >> 3] & (1 << (bit & 7))) == 0) return false;
        }

        return true;
    }

    /// <summary>The output function of SplitMix64. Stored filters depend on it.</summary>
    public static ulong Mix(ulong x)
    {
        x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
        x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
        return x ^ (x >> 31);
    }
}
