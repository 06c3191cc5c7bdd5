using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Client.Tests.Fakes;

/// <summary>All of a fake store, spread over two shards.</summary>
internal sealed class FakeStoreReader(FakeClerk store) : IStoreReader
{
    public IReadOnlyList<ShardReport> Shards => [new ShardReport { Shard = 0, Keys = 1, Bytes = 1 }, new ShardReport { Shard = 1, Keys = 1, Bytes = 1 }];

    /// <summary>The largest number of lifetimes that were read before their keys.</summary>
    public int LifetimesAhead { get; private set; }

    /// <summary>The number of keys that were read from shards.</summary>
    public int ItemsRead { get; private set; }

    public bool IsLost { get; init; }

    public bool IsDisposed { get; private set; }

    private int _ahead;

    public async IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync(int shard, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (ScanItem item in await ReadAsync(shard, areTimes: true, cancellationToken))
        {
            LifetimesAhead = Math.Max(LifetimesAhead, ++_ahead);
            yield return new(item.Key, item.Value);
        }

        await foreach (KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> item in ReadItemsAsync(shard, [], cancellationToken))
            yield return item;
    }

    public async IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadItemsAsync(
        int shard, byte[] from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        HashSet<string> expiring = [.. (await ReadAsync(shard, areTimes: true, cancellationToken)).Select(static item => KeyOf(item))];
        foreach (ScanItem item in await ReadAsync(shard, areTimes: false, cancellationToken))
        {
            if (expiring.Contains(KeyOf(item))) _ahead--;
            if (item.Key.Span.SequenceCompareTo(from) < 0) continue;
            ItemsRead++;
            yield return new(item.Key, item.Value);
        }
    }

    private async Task<ScanItem[]> ReadAsync(int shard, bool areTimes, CancellationToken cancellationToken)
    {
        ScanPage page = await store.ScanAsync(new ScanRequest { Limit = 10_000 }, cancellationToken);
        return [.. page.Items.Where(item => item.Key.Span.StartsWith(TimesToLive.Prefix) == areTimes && KeyOf(item)[^1] % 2 == shard)];
    }

    private static string KeyOf(ScanItem item)
    {
        string key = Encoding.UTF8.GetString(item.Key.Span);
        return item.Key.Span.StartsWith(TimesToLive.Prefix) ? key[TimesToLive.Prefix.Length..] : key;
    }

    public async IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan scan, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (IsLost) throw new ClientException("Node n3 has dropped the capture of g1.");
        ScanPage page = await store.ScanAsync(new ScanRequest { Prefix = scan.Prefix, From = scan.From, To = scan.To, Limit = 10_000 }, cancellationToken);
        foreach (ScanItem item in scan.IsReverse ? page.Items.Reverse() : page.Items) yield return scan.KeysOnly ? item with { Value = default } : item;
    }

    public async Task<long> CountAsync(CaptureScan scan, CancellationToken cancellationToken) => await ScanAsync(scan, cancellationToken).CountAsync(cancellationToken);

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }
}
