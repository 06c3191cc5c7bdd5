namespace Quorleans.Clerk;

/// <summary>The hash in the tokens of scans and watches (FNV-1a). It detects a token of another request.</summary>
internal static class TokenHash
{
    /// <summary>The hash of empty input.</summary>
    public const ulong Start = 14695981039346656037;

    /// <summary>Adds the length and the bytes, so that ("a", "bc") and ("ab", "c") differ.</summary>
    public static ulong Add(ulong hash, ReadOnlySpan<byte> bytes)
    {
        const ulong Prime = 1099511628211;
        for (int shift = 0; shift < 32; shift += 8) hash = (hash ^ (byte)(bytes.Length >> shift)) * Prime;
        foreach (byte value in bytes) hash = (hash ^ value) * Prime;
        return hash;
    }
}
