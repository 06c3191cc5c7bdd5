using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Hosting;

/// <summary>A restore point as the content of a new cluster.</summary>
/// <param name="adopts">Whether that cluster may continue the archive.</param>
internal sealed class ArchivedPoint(ArchiveReader archive, RestorePoint point, bool adopts) : IRestoreSource
{
    // The original may have given out versions that its archive lacks. No shard makes so many changes between two uploads.
    private const long Leap = 1L << 32;
    private ILookup<int, ScanItem>? _ownRecords;

    /// <inheritdoc/>
    public string Id => FormattableString.Invariant($"{point.Cut.TimeMs}-{point.Cut.Number}-{point.Cut.Revisions.Sum()}");

    /// <inheritdoc/>
    public ShardFunction Shards => point.Shards;

    /// <inheritdoc/>
    public KeyValueLimits Limits => point.Base.Limits;

    /// <inheritdoc/>
    public long Bytes => point.Base.Bytes;

    /// <inheritdoc/>
    public async Task<long[]> FindRevisionsAsync(CancellationToken cancellationToken) =>
        Array.ConvertAll(await archive.FindHighestAsync(point, cancellationToken), static highest => highest + Leap);

    /// <inheritdoc/>
    public async IAsyncEnumerable<RestoredItem> ReadAsync(
        int shard, long revision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _ownRecords ??= await MakeOwnRecordsAsync(cancellationToken);
        Queue<RestoredItem> own = new(_ownRecords[shard].Select(static one => new RestoredItem(one.Key, one.Value, one.Version)));
        await foreach (Change item in point.ReadAsync(shard, KeyRange.All, cancellationToken))
        {
            while (own.Count > 0 && own.Peek().Key.Span.SequenceCompareTo(item.Key.Span) < 0) yield return own.Dequeue();
            yield return new RestoredItem(item.Key, ArchiveContent.Restore(item), item.Revision, point.LifetimeOf(item));
        }

        foreach (RestoredItem record in own) yield return record;
    }

    private async Task<ILookup<int, ScanItem>> MakeOwnRecordsAsync(CancellationToken cancellationToken)
    {
        List<ScanItem> records = await ArchiveContent.MakeSubscribersAsync(point, cancellationToken);
        if (adopts) records.Add(new ScanItem(WriterRegistry.Key, WriterRegistry.Adopting, 1));
        return records.Order(RangeReaders.KeyOrder).ToLookup(one => Shards.Of(one.Key.Span).Value);
    }
}
