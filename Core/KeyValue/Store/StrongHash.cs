using static Quorleans.KeyValue.ItemHash;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A 128-bit hash for digests of sets. The hashes of items are added (modulo 2^128), so the sum does not depend on their order, and an item can be
/// subtracted again. It detects accidental differences. It is not cryptographic.
/// </summary>
/// <remarks>
/// Each 16 bytes are folded into two lanes by 64×64→128-bit multiplications with different constants (wyhash does the same with one lane). Snapshots contain its
/// results, so a change of the hash is a change of their format.
/// </remarks>
internal static class StrongHash
{
    /// <summary>The hash of a key with its value and version.</summary>
    public static UInt128 OfItem(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version) => Of(key, value, version);

    /// <summary>The hash of a client's session without its results.</summary>
    public static UInt128 OfSession(ClientId client, long floor, long deadline)
    {
        ulong low = A0, high = A2;
        Fold(ref low, ref high, (ulong)(client.Value >> 64), (ulong)client.Value);
        Fold(ref low, ref high, (ulong)floor, (ulong)deadline);
        return Finish(low, high, 2);
    }

    /// <summary>The hash of one cached result.</summary>
    public static UInt128 OfResult(ClientId client, in CachedResult result)
    {
        ulong low = A0, high = A2;
        Fold(ref low, ref high, (ulong)(client.Value >> 64), (ulong)client.Value);
        Fold(ref low, ref high, (ulong)result.Sequence, (ulong)result.Version);
        Fold(ref low, ref high, (ulong)result.DeadlineMs, (ulong)result.Status);
        if (result.Body is null) return Finish(low, high, 3);
        Absorb(ref low, ref high, result.Body);
        return Finish(low, high, 5 | (ulong)result.Body.Length << 8);
    }

    /// <summary>The hash of the end of a key or a lease.</summary>
    public static UInt128 OfExpiry(ReadOnlySpan<byte> record, in Expiry expiry)
    {
        ulong low = A0, high = A2;
        Fold(ref low, ref high, (ulong)expiry.EndMs, (ulong)expiry.Other);
        Absorb(ref low, ref high, record);
        return Finish(low, high, 7 | (ulong)record.Length << 8);
    }

    /// <summary>The hash of one shard's digest with its number and revision.</summary>
    public static UInt128 OfShard(int shard, long revision, UInt128 digest)
    {
        ulong low = A0, high = A2;
        Fold(ref low, ref high, (ulong)(digest >> 64), (ulong)digest);
        Fold(ref low, ref high, (ulong)shard, (ulong)revision);
        return Finish(low, high, 4);
    }
}
