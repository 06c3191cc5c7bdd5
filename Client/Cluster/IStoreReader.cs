using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Client;

/// <summary>A consistent snapshot of a store. Reads throw a <see cref="ClientException"/> if a node has lost its part.</summary>
internal interface IStoreReader : IAsyncDisposable
{
    /// <summary>The shards, by number.</summary>
    IReadOnlyList<ShardReport> Shards { get; }

    /// <summary>Reads a shard: first the lifetimes of its keys (<see cref="TimesToLive"/>), then the keys, both in key order.</summary>
    IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync(int shard, CancellationToken cancellationToken);

    /// <summary>Reads only the keys of a shard, from a key or earlier. If that key is empty, the shard must have lifetimes.</summary>
    IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadItemsAsync(
        int shard, byte[] from, CancellationToken cancellationToken);

    /// <summary>Reads keys of all shards in byte order, or backwards.</summary>
    IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan scan, CancellationToken cancellationToken);

    /// <summary>Counts keys.</summary>
    Task<long> CountAsync(CaptureScan scan, CancellationToken cancellationToken);
}

/// <summary>A capture of a cluster's store.</summary>
internal sealed class CaptureReader(StoreCapture capture) : IStoreReader
{
    /// <inheritdoc/>
    public IReadOnlyList<ShardReport> Shards => capture.Shards;

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync(
        int shard, CancellationToken cancellationToken) => Explain(capture.ReadAsync(shard, cancellationToken));

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadItemsAsync(
        int shard, byte[] from, CancellationToken cancellationToken) => Explain(capture.ReadItemsAsync(shard, from, cancellationToken));

    /// <inheritdoc/>
    public IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan scan, CancellationToken cancellationToken) =>
        Explain(capture.ScanAsync(scan, cancellationToken));

    /// <inheritdoc/>
    public Task<long> CountAsync(CaptureScan scan, CancellationToken cancellationToken) =>
        ExplainAsync(new ValueTask<long>(capture.CountAsync(scan, cancellationToken))).AsTask();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => capture.DisposeAsync();

    private static async IAsyncEnumerable<T> Explain<T>(IAsyncEnumerable<T> items)
    {
        await using IAsyncEnumerator<T> item = items.GetAsyncEnumerator();
        while (await ExplainAsync(item.MoveNextAsync())) yield return item.Current;
    }

    // A node has lost its part of the capture. The message says so, and what to do.
    private static async ValueTask<T> ExplainAsync<T>(ValueTask<T> read)
    {
        try
        {
            return await read;
        }
        catch (InvalidOperationException e)
        {
            throw new ClientException(e.Message, e);
        }
    }
}
