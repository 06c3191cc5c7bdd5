using System.Numerics;

namespace Quorleans;

/// <summary>Assigns numbers to the buckets of a histogram. Every power of two has the same number of buckets, which limits the relative error.</summary>
/// <param name="bits">The binary logarithm of that number. Numbers below it have a bucket each.</param>
internal readonly struct LogLinearBuckets(int bits)
{
    /// <summary>The bucket of a number that is not negative.</summary>
    public int IndexOf(long number)
    {
        int shift = Math.Max(0, BitOperations.Log2((ulong)number | 1) - bits);
        return (shift << bits) + (int)(number >> shift);
    }

    /// <summary>The largest number in a bucket.</summary>
    public long LastOf(int bucket)
    {
        int shift = Math.Max(0, (bucket >> bits) - 1);
        return ((bucket - ((long)shift << bits) + 1) << shift) - 1;
    }
}
