using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Extensions.Caching.Distributed;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Caching;

/// <summary>The value under the key of a cache entry.</summary>
/// <remarks>
/// <code>
/// byte  format: 1 without times, 2 with them
/// 8     2 only: when it was written, milliseconds of Unix time
/// 8     2 only: sliding expiry, milliseconds
/// 8     2 only: absolute expiry, milliseconds of Unix time
/// rest  the application's value
/// </code>
/// Numbers are little-endian. An entry with only an absolute expiry has format 2 and the sliding expiry <see cref="NeverSlides"/>. Earlier
/// versions read that correctly; they wrote such entries in format 1.
/// </remarks>
internal readonly record struct CacheEntry(ReadOnlyMemory<byte> Stored, long WrittenMs, long SlidingMs, long EndMs)
{
    /// <summary>The sliding expiry of an entry that has none. It is longer than any <see cref="TimeSpan"/>.</summary>
    private const long NeverSlides = long.MaxValue / 2;

    private const byte Plain = 1, Sliding = 2;
    private const int SlidingBytes = 1 + (3 * sizeof(long));

    /// <summary>The application's value.</summary>
    public ReadOnlyMemory<byte> Value => Stored[(SlidingMs > 0 ? SlidingBytes : 1)..];

    /// <summary>Whether reads extend the entry's life.</summary>
    public bool Slides => SlidingMs is > 0 and < NeverSlides;

    /// <summary>Whether the absolute expiry has passed. The store may still have the entry: its clock stops without a leader.</summary>
    /// <param name="nowMs">Unix time.</param>
    public bool HasEnded(long nowMs) => SlidingMs > 0 && nowMs >= EndMs;

    /// <summary>Whether the sliding expiry has passed since the entry was written, with the margin of <see cref="TimeToLive"/>.</summary>
    /// <param name="nowMs">Unix time.</param>
    public bool IsIdle(long nowMs) => Slides && nowMs - WrittenMs > SlidingMs + (SlidingMs / 4);

    /// <summary>
    /// The time for which the store keeps the entry from now on; null for no limit. With a sliding expiry it is a quarter longer. So an eighth of it may pass
    /// between two refreshes, and clocks may differ by another eighth.
    /// </summary>
    /// <param name="nowMs">Unix time.</param>
    public TimeSpan? TimeToLive(long nowMs)
    {
        long left = SlidingMs > 0 ? Math.Min(SlidingMs + (SlidingMs / 4), EndMs - nowMs) : EndMs - nowMs;
        return left > OperationTable.MaxTimeToLiveMs ? null : TimeSpan.FromMilliseconds(Math.Max(1, left));
    }

    /// <summary>The number of the lease of a large entry: a hash, so that each reader knows it, and no other entry has it.</summary>
    /// <param name="name">The entry's key in the store.</param>
    public long Lease(byte[] name) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData([.. Stored.Span[..SlidingBytes], .. name])) & long.MaxValue | 1;

    /// <summary>Whether a read has to renew the sliding expiry.</summary>
    /// <param name="nowMs">Unix time.</param>
    public bool NeedsRefresh(long nowMs) => Slides && Math.Abs(nowMs - WrittenMs) >= SlidingMs / 8;

    /// <summary>The same entry, written now. It keeps the time that is left until its absolute expiry.</summary>
    /// <param name="nowMs">Unix time by the clock that has stamped the entry.</param>
    /// <param name="stampMs">Unix time by the clock that stamps it anew.</param>
    public CacheEntry Refresh(long nowMs, long stampMs)
    {
        long endMs = EndMs == long.MaxValue ? EndMs : stampMs + (EndMs - nowMs);
        byte[] stored = Stored.ToArray();
        BinaryPrimitives.WriteInt64LittleEndian(stored.AsSpan(1), stampMs);
        BinaryPrimitives.WriteInt64LittleEndian(stored.AsSpan(1 + (2 * sizeof(long))), endMs);
        return this with { Stored = stored, WrittenMs = stampMs, EndMs = endMs };
    }

    /// <summary>Creates an entry.</summary>
    /// <param name="value">The application's value.</param>
    /// <param name="options">The expiry options.</param>
    /// <param name="now">The time.</param>
    /// <exception cref="ArgumentOutOfRangeException">It would expire at once.</exception>
    public static CacheEntry Create(in ReadOnlySequence<byte> value, DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        if (options.AbsoluteExpirationRelativeToNow is null && options.AbsoluteExpiration <= now)
            throw new ArgumentOutOfRangeException(nameof(options), options.AbsoluteExpiration, "The absolute expiration must be in the future.");
        long nowMs = now.ToUnixTimeMilliseconds(), slidingMs = Milliseconds(options.SlidingExpiration);
        long endMs = options.AbsoluteExpirationRelativeToNow is { } relative ? nowMs + Milliseconds(relative) : options.AbsoluteExpiration?.ToUnixTimeMilliseconds() ?? long.MaxValue;
        if (slidingMs == 0 && endMs != long.MaxValue) slidingMs = NeverSlides;
        int header = slidingMs > 0 ? SlidingBytes : 1;
        byte[] stored = new byte[header + value.Length];
        stored[0] = slidingMs > 0 ? Sliding : Plain;
        if (slidingMs > 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(stored.AsSpan(1), nowMs);
            BinaryPrimitives.WriteInt64LittleEndian(stored.AsSpan(1 + sizeof(long)), slidingMs);
            BinaryPrimitives.WriteInt64LittleEndian(stored.AsSpan(1 + (2 * sizeof(long))), endMs);
        }

        value.CopyTo(stored.AsSpan(header));
        return new CacheEntry(stored, nowMs, slidingMs, endMs);
    }

    /// <summary>Reads an entry.</summary>
    /// <param name="stored">The stored value.</param>
    /// <returns>Null if this version does not know the format. A cache may forget entries.</returns>
    public static CacheEntry? Read(ReadOnlyMemory<byte> stored)
    {
        ReadOnlySpan<byte> bytes = stored.Span;
        return bytes switch
        {
            [Plain, ..] => new CacheEntry(stored, 0, 0, 0),
            [Sliding, ..] when bytes.Length >= SlidingBytes => new CacheEntry(
                stored, BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[(1 + sizeof(long))..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[(1 + (2 * sizeof(long)))..])),
            _ => null,
        };
    }

    // Rounded up, so that nothing expires early.
    private static long Milliseconds(TimeSpan? time) => time is { } known ? (long)Math.Ceiling(known.TotalMilliseconds) : 0;
}
