using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.Extensions.Caching.Distributed;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Caching;

/// <summary>A distributed cache. An entry is the value of <c>$cache/PREFIX/KEY</c>, and the store removes it when it expires.</summary>
/// <param name="clerk">A Clerk that writes system keys.</param>
/// <param name="keyPrefix">Separates applications.</param>
/// <param name="time">The clock.</param>
/// <param name="maxRewrittenBytes">Longer entries with a sliding expiry have a lease. A refresh renews it; it cannot write the value, because transactions have a limit.</param>
internal sealed class QuorleansDistributedCache(IClerk clerk, string keyPrefix, TimeProvider time, int maxRewrittenBytes = (2 << 20) - (16 << 10)) : IBufferDistributedCache
{
    private const int MaxRenewals = 1024;

    // The times of this process's last renewals. A large entry does not show them, because a renewal does not write it.
    private readonly ConcurrentDictionary<string, long> _renewals = new(StringComparer.Ordinal);
    private readonly byte[] _beginning = [.. KeyFamilies.Cache.Prefix, .. KeyText.Escape(keyPrefix), .. "/"u8];

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) => (await ReadAsync(key, token).ConfigureAwait(false))?.Value.ToArray();

    /// <inheritdoc/>
    public async ValueTask<bool> TryGetAsync(string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await ReadAsync(key, token).ConfigureAwait(false) is not { } entry) return false;
        destination.Write(entry.Value.Span);
        return true;
    }

    /// <inheritdoc/>
    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return SetAsync(key, new ReadOnlySequence<byte>(value), options, token).AsTask();
    }

    /// <inheritdoc/>
    public async ValueTask SetAsync(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        byte[] name = Key(key);
        (DateTimeOffset now, DateTimeOffset latest) = ReadClock();
        if (time is ClusterClock && options is { AbsoluteExpirationRelativeToNow: null, AbsoluteExpiration: { } end })
        {
            // On a machine whose clock is behind, the application computes dates that have passed by the cluster's clock.
            TimeSpan left = end - (end > now ? now : TimeProvider.System.GetUtcNow());
            if (left > TimeSpan.Zero && (end <= now || latest > now))
                options = new() { AbsoluteExpirationRelativeToNow = left, SlidingExpiration = options.SlidingExpiration };
        }

        CacheEntry entry = CacheEntry.Create(value, options, latest);
        if (!HasLease(entry))
        {
            await clerk.ExecuteAsync(Put(name, entry), token).ConfigureAwait(false);
            return;
        }

        TransactionStep grant = Grant(name, entry, entry.WrittenMs);
        await clerk.ExecuteAsync(grant, token).ConfigureAwait(false);
        await clerk.ExecuteAsync(Do.Put(name, entry.Stored, grant.Number), token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task RefreshAsync(string key, CancellationToken token = default) => ReadAsync(key, token);

    /// <inheritdoc/>
    public Task RemoveAsync(string key, CancellationToken token = default) => clerk.DeleteAsync(Key(key), token);

    /// <inheritdoc/>
    public byte[]? Get(string key) => Wait(() => GetAsync(key));

    /// <inheritdoc/>
    public bool TryGet(string key, IBufferWriter<byte> destination) => Wait(() => TryGetAsync(key, destination).AsTask());

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => Wait(() => SetAsync(key, value, options));

    /// <inheritdoc/>
    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) => Wait(() => SetAsync(key, value, options).AsTask());

    /// <inheritdoc/>
    public void Refresh(string key) => Wait(() => RefreshAsync(key));

    /// <inheritdoc/>
    public void Remove(string key) => Wait(() => RemoveAsync(key));

    private async Task<CacheEntry?> ReadAsync(string key, CancellationToken token)
    {
        byte[] name = Key(key);
        GetResult found = await clerk.GetAsync(name, token).ConfigureAwait(false);
        if (!found.Found || CacheEntry.Read(found.Value) is not { } entry) return null;
        bool hasLease = HasLease(entry);
        // An entry with a lease does not show when other processes have renewed it.
        if (entry.HasEnded(NowOf(entry, ReadClock())) || (!hasLease && entry.IsIdle(NowMs))) return null;
        CacheEntry refreshed = hasLease && _renewals.TryGetValue(key, out long renewedMs) ? entry with { WrittenMs = Math.Max(entry.WrittenMs, renewedMs) } : entry;
        if (!refreshed.NeedsRefresh(NowMs)) return entry;
        try
        {
            // Another process may have set the entry anew. That counts as a refresh.
            if (hasLease) await RenewAsync(key, name, entry, token).ConfigureAwait(false);
            else await clerk.TransactAsync(Rewrite(name, found.Version, entry), token).ConfigureAwait(false);
        }
        catch (ClerkException)
        {
            // The value was read. The next read tries to refresh it again.
        }

        return entry;
    }

    private async Task RenewAsync(string key, byte[] name, CacheEntry entry, CancellationToken token)
    {
        await clerk.ExecuteAsync(Grant(name, entry, NowOf(entry, ReadClock())), token).ConfigureAwait(false);
        // A forgotten time costs one renewal too many.
        if (_renewals.Count >= MaxRenewals) _renewals.Clear();
        _renewals[key] = NowMs;
    }

    // Both times of an entry come from one clock, so the store gets the caller's duration even if that clock is wrong.
    private static TransactionStep Put(byte[] name, in CacheEntry entry) =>
        entry.TimeToLive(entry.WrittenMs) is { } timeToLive ? Do.Put(name, entry.Stored, timeToLive) : Do.Put(name, entry.Stored);

    private Txn Rewrite(byte[] name, long version, in CacheEntry entry)
    {
        (DateTimeOffset Now, DateTimeOffset Latest) clock = ReadClock();
        return Txn.If(When.Version(name, CompareOperator.Equal, version))
            .Then(Put(name, entry.Refresh(NowOf(entry, clock), clock.Latest.ToUnixTimeMilliseconds())));
    }

    private (DateTimeOffset Now, DateTimeOffset Latest) ReadClock()
    {
        if (time is ClusterClock cluster && cluster.Read() is var read) return (read.Now, read.Latest);
        DateTimeOffset now = time.GetUtcNow();
        return (now, now);
    }

    // The time by the clock that has stamped an entry. A stamp in the future comes from the fastest clock, which may be gone by now.
    private static long NowOf(in CacheEntry entry, (DateTimeOffset Now, DateTimeOffset Latest) clock) =>
        entry.WrittenMs <= (clock.Now + ClusterClock.Tolerance).ToUnixTimeMilliseconds()
            ? clock.Now.ToUnixTimeMilliseconds()
            : Math.Max(entry.WrittenMs, clock.Latest.ToUnixTimeMilliseconds());

    private bool HasLease(in CacheEntry entry) => entry.Slides && entry.Stored.Length > maxRewrittenBytes;

    private static TransactionStep Grant(byte[] name, in CacheEntry entry, long nowMs) =>
        Do.Grant(name, entry.Lease(name), entry.TimeToLive(nowMs) ?? TimeSpan.FromMilliseconds(OperationTable.MaxTimeToLiveMs));

    private byte[] Key(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return [.. _beginning, .. KeyText.Escape(key)];
    }

    // On the thread pool: a grain's thread must not wait for work that needs the grain's own scheduler.
    private static T Wait<T>(Func<Task<T>> operation) => Task.Run(operation).GetAwaiter().GetResult();

    private static void Wait(Func<Task> operation) => Task.Run(operation).GetAwaiter().GetResult();
}
