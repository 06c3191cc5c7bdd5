using System.Runtime.CompilerServices;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>The store as it was at a cut. Reading it needs bounded memory. Reads may overlap.</summary>
/// <param name="reader">The archive.</param>
/// <param name="holder">The object with the cut.</param>
/// <param name="cut">The cut.</param>
/// <param name="basis">A base that is valid at the cut.</param>
/// <param name="log">The objects with the changes from the base to the cut.</param>
internal sealed class RestorePoint(ArchiveReader reader, StoredObject holder, Cut cut, StoredObject basis, List<StoredObject> log)
{
    private RestorePoint? _replacement;

    public Cut Cut => cut;

    /// <summary>The base.</summary>
    public BaseInfo Base => basis.Header.Base!;

    /// <summary>The object that describes the base.</summary>
    public StoredObject BaseObject => basis;

    /// <summary>The objects with the changes from the base to the cut.</summary>
    public IReadOnlyList<StoredObject> Log => log;

    /// <summary>The cluster's shard function.</summary>
    public ShardFunction Shards => field ??= ShardFunction.Parse(Base.ShardFunction);

    /// <summary>The areas of its keys, and perhaps others. See <see cref="KeyRules"/>.</summary>
    public IEnumerable<string> Areas => basis.Header.Areas.Union(holder.Header.Areas);

    /// <summary>The first segment of the object with the cut. Changes after the cut may begin earlier.</summary>
    public long Segment =>
        log.Find(stored => stored.Header.To.Zip(cut.Revisions).Any(static pair => pair.First > pair.Second))?.Numbers.First
        ?? holder.Numbers.First;

    /// <summary>Receives the problem of a base that was replaced by an earlier one.</summary>
    public Action<string>? Warn { get; set; }

    /// <summary>Whether a base must not be used, by its name.</summary>
    internal Func<string, bool>? IsExcluded { get; init; }

    /// <summary>The remaining lifetime of an item at this point, in milliseconds; null if it does not expire.</summary>
    public long? LifetimeOf(in Change item) =>
        item.EndMs == 0 ? null : Math.Clamp(item.EndMs - cut.TimeMs, 1, OperationTable.MaxTimeToLiveMs);

    /// <summary>Reads a range, shard by shard.</summary>
    public IAsyncEnumerable<Change> ReadAsync(KeyRange range, CancellationToken cancellationToken) =>
        range.TryGetShard(Shards, out ShardId only)
            ? ReadAsync(only.Value, range, cancellationToken)
            : AsyncEnumerable.Range(0, Shards.ShardCount).SelectMany(shard => ReadAsync(shard, range, cancellationToken));

    /// <summary>Reads a range of a shard, in key order.</summary>
    /// <exception cref="ArchiveException">An object is missing or damaged, and no other one replaces it.</exception>
    public async IAsyncEnumerable<Change> ReadAsync(int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (ReadOnlyMemory<byte> last = default; ;)
        {
            RestorePoint current = _replacement ?? this;
            if (!last.IsEmpty) range = new KeyRange((byte[])[.. last.Span, 0], range.To);
            if (range.IsEmpty) yield break;
            await using IAsyncEnumerator<Change> items =
                current.MergeAsync(shard, range, cancellationToken).GetAsyncEnumerator(cancellationToken);
            while (true)
            {
                try
                {
                    if (!await items.MoveNextAsync()) yield break;
                }
                catch (ArchiveException e) when (e.ObjectName is not null)
                {
                    if (await current.FindReplacementAsync(e, Warn, cancellationToken) is not { } replacement) throw;
                    _replacement = replacement;
                    break;
                }

                last = items.Current.Key;
                yield return items.Current;
            }
        }
    }

    // A segment may have moved into a pack meanwhile, and an earlier base with more changes gives the same items.
    private async Task<RestorePoint?> FindReplacementAsync(
        ArchiveException error, Action<string>? warn, CancellationToken cancellationToken)
    {
        ArchiveReader again = await ArchiveReader.OpenAsync(reader.Objects, cancellationToken);
        if (!error.ObjectName!.StartsWith(ObjectName.Data, StringComparison.Ordinal))
        {
            return again.Listing.Log.Exists(name => name.Text == error.ObjectName) ? null
                : await again.TryOpenAsync(holder, cut, IsExcluded, cancellationToken);
        }

        RestorePoint? earlier =
            await again.TryOpenAsync(holder, cut, name => name == basis.Name || IsExcluded?.Invoke(name) == true, cancellationToken);
        if (earlier is not null) warn?.Invoke($"{error.Message} An earlier base replaces it.");
        return earlier;
    }

    private async IAsyncEnumerable<Change> MergeAsync(
        int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArchiveObjects objects = reader.Objects;
        while (true)
        {
            ShardReplay replay = new(cut, shard, range, reader.ReplayBytes);
            await foreach (Change change in objects.ReadChangesAsync(log, shard, range, cancellationToken)) replay.Add(change);
            ReadOnlyMemory<byte>[] changed = replay.Complete();
            int next = 0;

            IEnumerable<string> names = BlockInfo.Find(Base.Parts, shard, replay.Range).Select(i => ObjectName.OfPart(Base, i));
            List<StoredObject> parts = await objects.OpenAsync(names, cancellationToken).ToListAsync(cancellationToken);
            await foreach (Change item in objects.ReadChangesAsync(parts, shard, replay.Range, cancellationToken))
            {
                int order = 1;
                for (; next < changed.Length && (order = changed[next].Span.SequenceCompareTo(item.Key.Span)) < 0; next++)
                    if (replay.Resolve(changed[next], null) is { } added) yield return added;
                if (order != 0) yield return item;
                else if (replay.Resolve(changed[next++], item) is { } replaced) yield return replaced;
            }

            for (; next < changed.Length; next++)
                if (replay.Resolve(changed[next], null) is { } added) yield return added;
            if (replay.Range.To.Span.SequenceEqual(range.To.Span)) yield break;
            range = new KeyRange(replay.Range.To, range.To);
        }
    }
}
