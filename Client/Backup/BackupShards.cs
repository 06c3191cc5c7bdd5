using System.Runtime.CompilerServices;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Client.Backup;

/// <summary>A backup file as the content of a new cluster. The file has its shards in order, and each shard its keys.</summary>
internal sealed class BackupShards(Stream file, string name, TimeProvider time) : IRestoreSource, IAsyncDisposable
{
    private const string Online = "Restore it into a running cluster instead";

    // A backup has no versions. These rise by a million a second, which no shard's writes do.
    private const long VersionsPerMs = 1000;
    private static readonly DateTimeOffset Epoch = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly long[] _keys = new long[ShardFunction.Default.ShardCount];
    private IAsyncEnumerator<RestoredItem>? _items;
    private BackupSummary? _summary;
    private int _nextShard;

    /// <inheritdoc/>
    public string Id => _summary!.Digest;

    /// <inheritdoc/>
    public ShardFunction Shards => ShardFunction.Default;

    /// <inheritdoc/>
    public KeyValueLimits Limits => KeyValueLimits.Default;

    /// <inheritdoc/>
    public long Bytes => _summary!.Bytes;

    /// <summary>Reads the whole file. Call it first.</summary>
    /// <exception cref="ClientException">The file is damaged, or needs a running cluster.</exception>
    public async Task CheckAsync(ProgressLine progress, CancellationToken cancellationToken)
    {
        BackupReader reader = new(file, name);
        HashSet<string?> providers = [null], withSubscribers = [null];
        (int Shard, ReadOnlyMemory<byte> Key) last = default;
        (long keys, long length) = (0, file.Length);
        await foreach (RestoredItem item in ReadItemsAsync(reader, cancellationToken))
        {
            int shard = Shards.Of(item.Key.Span).Value;
            bool isInOrder = shard > last.Shard || (shard == last.Shard && item.Key.Span.SequenceCompareTo(last.Key.Span) > 0);
            if (!isInOrder) throw ClientException.Usage($"{name} is from a store with another shard function. {Online}");
            if (item.Value.Length > Limits.MaxValueBytes) throw ClientException.Usage($"{name} needs a larger maxValueBytes. {Online}");
            providers.Add(StreamStore.NameIn(item.Key.Span));
            withSubscribers.Add(SubscriberCopy.ProviderIn(item.Key.Span));
            last = (shard, item.Key);
            _keys[shard]++;
            progress.Report(++keys, reader.Position, length);
        }

        if (providers.Except(withSubscribers).FirstOrDefault() is { } provider)
            throw ClientException.Usage($"{name} does not list the subscribers of the stream provider {provider}. {Online}");
        _summary = reader.Summary;
        file.Position = 0;
    }

    /// <inheritdoc/>
    public Task<long[]> FindRevisionsAsync(CancellationToken cancellationToken)
    {
        long first = Math.Max(0, (long)(time.GetUtcNow() - Epoch).TotalMilliseconds) * VersionsPerMs;
        return Task.FromResult(Array.ConvertAll(_keys, keys => first + keys));
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<RestoredItem> ReadAsync(
        int shard, long revision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _items ??= ReadItemsAsync(new BackupReader(file, name), cancellationToken).GetAsyncEnumerator(cancellationToken);
        long ofOtherNodes = _keys[_nextShard..shard].Sum();
        _nextShard = shard + 1;
        for (long left = ofOtherNodes + _keys[shard]; left > 0; left--)
        {
            if (!await _items.MoveNextAsync()) throw new ClientException($"{name} has changed during the restore");
            if (left <= _keys[shard]) yield return _items.Current with { Version = revision - left + 1 };
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _items?.DisposeAsync() ?? default;

    private static async IAsyncEnumerable<RestoredItem> ReadItemsAsync(
        BackupReader reader, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        TimesToLive times = new();
        await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in reader.ReadAsync(cancellationToken))
        {
            if (times.TryTake(key.Span, value.Span) || !BackupContent.Includes(key.Span)) continue;
            yield return new RestoredItem(key, value, Version: 0, times.Take(key.Span));
        }
    }
}
