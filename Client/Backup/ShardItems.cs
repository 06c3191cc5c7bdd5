using Quorleans.KeyValue;

namespace Quorleans.Client.Backup;

/// <summary>
/// The keys of a captured shard, each with its lifetime. A capture has all lifetimes before the first key, both in key order. Two readers follow each other, so that only one lifetime is in memory.
/// </summary>
internal sealed class ShardItems : IAsyncDisposable
{
    private readonly TimesToLive _next = new();
    private IAsyncEnumerator<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> _items;
    private IAsyncEnumerator<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>>? _times;

    private ShardItems(IAsyncEnumerator<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> items) => _items = items;

    /// <summary>The current key.</summary>
    public ReadOnlyMemory<byte> Key => _items.Current.Key;

    /// <summary>Its value.</summary>
    public ReadOnlyMemory<byte> Value => _items.Current.Value;

    /// <summary>Opens a shard at a key, or somewhat before it.</summary>
    /// <param name="store">The capture.</param>
    /// <param name="shard">The shard's number.</param>
    /// <param name="from">The first wanted key; empty for all.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Null if the shard has no such keys.</returns>
    public static async Task<ShardItems?> OpenAsync(IStoreReader store, int shard, byte[] from, CancellationToken cancellationToken)
    {
        ShardItems opened = new(store.ReadAsync(shard, cancellationToken).GetAsyncEnumerator(cancellationToken));
        bool any = await opened.MoveNextAsync();
        bool hasTimes = any && opened.Key.Span.StartsWith(TimesToLive.Prefix);
        if (hasTimes || (any && opened.Key.Span.SequenceCompareTo(from) < 0))
        {
            if (hasTimes) opened._times = opened._items;
            else await opened._items.DisposeAsync();
            opened._items = store.ReadItemsAsync(shard, from, cancellationToken).GetAsyncEnumerator(cancellationToken);
            any = await opened.MoveNextAsync();
        }

        if (any) return opened;
        await opened.DisposeAsync();
        return null;
    }

    /// <summary>Moves to the next key.</summary>
    /// <returns>False at the shard's end.</returns>
    public ValueTask<bool> MoveNextAsync() => _items.MoveNextAsync();

    /// <summary>The remaining lifetime of the current key in milliseconds; null if it does not expire. Call it at most once for each key.</summary>
    public async ValueTask<long?> ReadLifetimeAsync()
    {
        while (_times is { Current: var time })
        {
            // The keys follow the last lifetime.
            bool isTime = time.Key.Span.StartsWith(TimesToLive.Prefix);
            int order = isTime ? time.Key.Span[TimesToLive.Prefix.Length..].SequenceCompareTo(Key.Span) : 0;
            if (order > 0) return null;
            if (isTime && order == 0) return _next.TryTake(time.Key.Span, time.Value.Span) ? _next.Take(Key.Span) : null;
            if (isTime && await _times.MoveNextAsync()) continue;
            await _times.DisposeAsync();
            _times = null;
        }

        return null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _items.DisposeAsync();
        if (_times is not null) await _times.DisposeAsync();
    }
}
