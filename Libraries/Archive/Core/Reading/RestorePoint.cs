using System.Runtime.CompilerServices;
using System.Text;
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
    private HashSet<string>? _areas;

    public Cut Cut => cut;

    /// <summary>The base.</summary>
    public BaseInfo Base => basis.Header.Base!;

    /// <summary>The object that describes the base.</summary>
    public StoredObject BaseObject => basis;

    /// <summary>The objects with the changes from the base to the cut.</summary>
    public IReadOnlyList<StoredObject> Log => log;

    /// <summary>The cluster's shard function.</summary>
    public ShardFunction Shards => field ??= ShardFunction.Parse(Base.ShardFunction);

    /// <summary>Whether the store's digests are known, with which each read of a whole shard is compared.</summary>
    public bool HasDigests => cut.Digests is not null && Base.Origins is not null;

    /// <summary>Whether a shard that differs from its digest only causes a warning.</summary>
    public bool IgnoresDigests { get; set; }

    /// <summary>The same point before its pending operations, which later changes repeat.</summary>
    public RestorePoint BeforePending => new(reader, holder, cut with { Pending = [] }, basis, log) { IsExcluded = IsExcluded };

    /// <summary>The first segment of the object with the cut. Changes after the cut may begin earlier.</summary>
    public long Segment =>
        log.Find(stored => stored.Header.To.Zip(cut.Revisions).Any(static pair => pair.First > pair.Second))?.Numbers.First
        ?? holder.Numbers.First;

    /// <summary>Receives the problem of a base that was replaced by an earlier one.</summary>
    public Action<string>? Warn { get; set; }

    /// <summary>Whether a base must not be used, by its name.</summary>
    internal Func<string, bool>? IsExcluded { get; init; }

    /// <summary>The remaining lifetime of an item at this point, in milliseconds; null if it does not expire.</summary>
    public long? LifetimeOf(in Change item) => item.EndMs == 0 ? null : Math.Clamp(
        item.EndMs < 0 ? -item.EndMs - (cut.Clocks?[item.Shard] ?? 0) : item.EndMs - cut.TimeMs, 1, OperationTable.MaxTimeToLiveMs);

    /// <summary>Returns the areas of its keys, and of those that its run has changed. If they are many, it scans the keys.</summary>
    public async Task<IReadOnlyCollection<string>> FindAreasAsync(KeyRules rules, CancellationToken cancellationToken)
    {
        if (_areas is not null) return _areas;
        HashSet<string> areas = [.. basis.Header.Areas, .. holder.Header.Areas];
        List<StoredObject> scanned = [];
        if (holder.Header.Areas.Length >= AreaSet.MostAreas)
        {
            IEnumerable<ObjectName> earlier = reader.Listing.Log.Where(name => name.Last < log[0].Numbers.First);
            scanned = [.. log, .. await reader.OpenReadableAsync(earlier, [], cancellationToken).ToListAsync(cancellationToken)];
        }

        if (basis.Header.Areas.Length >= AreaSet.MostAreas)
            scanned.AddRange(await reader.Objects.OpenAsync(ObjectName.OfParts(Base), cancellationToken).ToListAsync(cancellationToken));
        await foreach (byte[] block in reader.Objects.ReadBlocksAsync(
            scanned, static all => Enumerable.Range(0, all.Length).Where(i => all[i].FirstShard != BlockInfo.OfCuts), cancellationToken))
        {
            foreach (Change change in Change.ReadAll(block))
                if (rules.AreaOf(change.Key.Span) is > 0 and int length) areas.Add(Encoding.Latin1.GetString(change.Key.Span[..length]));
        }

        return _areas = areas;
    }

    /// <summary>Reads a range, shard by shard.</summary>
    public IAsyncEnumerable<Change> ReadAsync(KeyRange range, CancellationToken cancellationToken) =>
        range.TryGetShard(Shards, out ShardId only)
            ? ReadAsync(only.Value, range, cancellationToken)
            : AsyncEnumerable.Range(0, Shards.ShardCount).SelectMany(shard => ReadAsync(shard, range, cancellationToken));

    /// <summary>Reads a range of a shard, in key order.</summary>
    /// <exception cref="ArchiveException">
    /// An object is missing or damaged, and no other one replaces it. Or the range is the whole shard, and differs from the store's digest.
    /// </exception>
    public async IAsyncEnumerable<Change> ReadAsync(int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (bool isChecked, ulong digest) = (HasDigests && range.From.IsEmpty && range.To.IsEmpty, 0);
        await foreach (Resolved one in ResolveAsync(shard, range, cancellationToken))
        {
            if (isChecked && one.Stored is { EndMs: 0 } stored)
                digest += (ulong)ItemHash.Of(one.Key.Span, stored.Value.Span, stored.Revision);
            if (one.Item is { } item) yield return item;
        }

        if (!isChecked || digest == Base.Origins![shard] + cut.Digests![shard]) yield break;
        string problem = $"Shard {shard} of the restore point {TimeRange.FormatExactly(cut.TimeMs)} differs from the store's digest.";
        if (IgnoresDigests) Warn?.Invoke(problem);
        else throw new ArchiveException(ArchiveError.Different, $"{problem} Restore another time, or accept it with --ignore-digest.");
    }

    private async IAsyncEnumerable<Resolved> ResolveAsync(
        int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (ReadOnlyMemory<byte> last = default; ;)
        {
            RestorePoint current = _replacement ?? this;
            if (!last.IsEmpty) range = new KeyRange((byte[])[.. last.Span, 0], range.To);
            if (range.IsEmpty) yield break;
            await using IAsyncEnumerator<Resolved> items =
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

    private async IAsyncEnumerable<Resolved> MergeAsync(
        int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArchiveObjects objects = reader.Objects;
        while (true)
        {
            ShardReplay replay = new(cut, shard, range, reader.ReplayBytes);
            await foreach (Change change in objects.ReadChangesAsync(log, shard, range, cancellationToken)) replay.Add(change);
            if (replay.Patched is [_, ..] patched) replay.Use(await ReplayPatchesAsync(shard, patched, cancellationToken));
            ReadOnlyMemory<byte>[] changed = replay.Complete();
            int next = 0;

            await foreach (Change item in await ReadBaseAsync(shard, replay.Range, cancellationToken))
            {
                int order = 1;
                for (; next < changed.Length && (order = changed[next].Span.SequenceCompareTo(item.Key.Span)) < 0; next++)
                    yield return Resolve(replay, changed[next], null);
                yield return order == 0 ? Resolve(replay, changed[next++], item) : new(item.Key, item, item);
            }

            for (; next < changed.Length; next++)
                yield return Resolve(replay, changed[next], null);
            if (replay.Range.To.Span.SequenceEqual(range.To.Span)) yield break;
            range = new KeyRange(replay.Range.To, range.To);
        }
    }

    private static Resolved Resolve(ShardReplay replay, ReadOnlyMemory<byte> key, Change? inBase)
    {
        Change? stored = replay.Resolve(key, inBase);
        return new(key, stored, replay.Execute(key, stored));
    }

    private async Task<PatchReplay> ReplayPatchesAsync(int shard, ReadOnlyMemory<byte>[] keys, CancellationToken cancellationToken)
    {
        PatchReplay patches = new(keys, reader.ReplayBytes);
        await foreach (Change item in await ReadBaseAsync(shard, patches.Range, cancellationToken))
        {
            if (!patches.Rest.IsEmpty && item.Key.Span.SequenceCompareTo(patches.Rest.Span) >= 0) break;
            patches.Load(item);
        }

        await foreach (Change change in reader.Objects.ReadChangesAsync(log, shard, patches.Range, cancellationToken))
            if (change.Revision <= cut.Revisions[shard]) patches.Apply(change);
        return patches;
    }

    private async Task<IAsyncEnumerable<Change>> ReadBaseAsync(int shard, KeyRange range, CancellationToken cancellationToken)
    {
        IEnumerable<string> names = BlockInfo.Find(Base.Parts, shard, range).Select(i => ObjectName.OfPart(Base, i));
        List<StoredObject> parts = await reader.Objects.OpenAsync(names, cancellationToken).ToListAsync(cancellationToken);
        return reader.Objects.ReadChangesAsync(parts, shard, range, cancellationToken);
    }

    /// <summary>A key's item as its shard had it, and after the cut's pending operations.</summary>
    private readonly record struct Resolved(ReadOnlyMemory<byte> Key, Change? Stored, Change? Item);
}
