using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Packs segments, deletes unneeded objects, and says when a base is due. It works from listings, so it is safe beside another
/// writer. One call at a time.
/// </summary>
/// <param name="objects">The archive.</param>
/// <param name="retention">The time for which restore points stay.</param>
internal sealed class Upkeep(ArchiveObjects objects, TimeSpan retention)
{
    /// <summary>The number of segments that fill a pack.</summary>
    public const int PackSegments = 300;

    /// <summary>The limit of <see cref="IArchiveStorage.DeleteAsync"/>.</summary>
    public const int DeletedAtOnce = 1_000;

    private const long LeastLogBytes = 256 << 20;
    private const int LeastBases = 2;
    private static readonly TimeSpan BaseEvery = TimeSpan.FromDays(1);
    private readonly HashSet<string> _damaged = [];

    /// <summary>Receives a sentence for each damaged object.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Finds the newest base from which a run's newest changes can be restored.</summary>
    /// <returns>Null if there is none.</returns>
    public async Task<StoredObject?> FindBaseAsync(ArchiveListing listing, LogWriter.Position last, CancellationToken cancellationToken)
    {
        if (listing.Bases is not [.., var name] || await TryOpenAsync(name, cancellationToken) is not { } basis) return null;
        if (basis.Header.Run != last.Header.Run || listing.Newest < last.Number || listing.FindHoles(name.First).Any()) return null;
        if (listing.Cover(name.First).Exists(one => _damaged.Contains(one.Text))) return null;

        // A rule of the bucket may have deleted parts.
        HashSet<string> parts = [.. await objects.Storage.ListAsync(ObjectName.Data, cancellationToken)];
        BaseInfo info = basis.Header.Base!;
        return Enumerable.Range(0, info.Parts.Length).All(i => parts.Contains(ObjectName.OfPart(info, i))) ? basis : null;
    }

    /// <summary>Whether a base is old, or the changes after it have outgrown it.</summary>
    public async Task<bool> IsOutdatedAsync(ArchiveListing listing, StoredObject basis, long nowMs, CancellationToken cancellationToken)
    {
        // A short retention can only delete what precedes a base.
        if (Math.Abs(nowMs - basis.Header.LastCutMs) >= Math.Min(BaseEvery.TotalMilliseconds, retention.TotalMilliseconds)) return true;
        long bytes = await ArchiveObjects
            .ReadAhead(listing.Cover(basis.Numbers.First), ArchiveObjects.ReadsAtOnce, name => TryOpenAsync(name, cancellationToken))
            .Where(stored => stored?.Header.LastCut > basis.Header.LastCut).Skip(1).Select(static stored => stored!.Length)
            .SumAsync(cancellationToken);
        return bytes > Math.Max(LeastLogBytes, basis.Header.Base!.Parts.Sum(static part => (long)part.Length));
    }

    /// <summary>Packs the segments that are in no pack, except for the newest.</summary>
    public async Task PackAsync(ArchiveListing listing, CancellationToken cancellationToken)
    {
        long newest = listing.Newest;
        // Takeover segments outlive their packs.
        long first = listing.Packs is [var oldest, ..] ? oldest.First : 0;
        IEnumerable<ObjectName> loose = listing.Cover(first).Where(name => name.IsSegment && name.Last < newest);
        List<StoredObject> group = [];
        await foreach (StoredObject? segment in ArchiveObjects.ReadAhead(
            loose, ArchiveObjects.ReadsAtOnce, name => TryOpenAsync(name, cancellationToken)))
        {
            if (segment is null) continue;
            bool continues = group is [.., var last]
                && last.Numbers.Last + 1 == segment.Numbers.First && last.Header.Run == segment.Header.Run
                && group.Count < 2 * PackSegments && group.Sum(static one => one.Length) + segment.Length <= LogWriter.ObjectBytes;
            if (!continues) await WritePackAsync(group, cancellationToken);
            group.Add(segment);
        }

        await WritePackAsync(group, cancellationToken);
    }

    /// <summary>Deletes packed segments, and what only times before the retention need.</summary>
    /// <param name="listing">A listing from before the last <see cref="PackAsync"/>, which leaves readers of its segments time.</param>
    /// <param name="nowMs">The calendar time; null if the nodes' clocks do not agree.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task DeleteAsync(ArchiveListing listing, long? nowMs, CancellationToken cancellationToken)
    {
        List<string> packed = [.. listing.Leftovers];
        long newest = listing.Newest;
        foreach (ObjectName pack in listing.Packs)
        {
            ObjectName[] segments =
                [.. listing.Segments.Where(name => pack.First <= name.First && name.First <= pack.Last && name.First < newest)];
            if (segments.Length == 0 || await TryOpenAsync(pack, cancellationToken) is not { } stored) continue;
            packed.AddRange(segments.Where(name => !stored.Header.Takeovers.Contains(name.First)).Select(static name => name.Text));
        }

        await DeleteAsync(packed, cancellationToken);

        // The last base before the retention stays. One with a wrong date must not expire those before it.
        int expired = 0;
        while (expired < listing.Bases.Count
            && (await TryOpenAsync(listing.Bases[expired], cancellationToken))?.Header.LastCutMs is var timeMs
            && (timeMs ?? 0) < nowMs - (long)retention.TotalMilliseconds)
            expired++;
        int kept = Math.Min(expired - 1, listing.Bases.Count - LeastBases);
        while (kept > 0 && _damaged.Contains(listing.Bases[kept].Text)) kept--;
        if (kept < 0) return;
        long first = listing.Bases[kept].First;
        await DeleteAsync([.. listing.Bases.Where(name => name.First < first).Select(static name => name.Text)], cancellationToken);
        List<string> leftovers = [];
        List<ObjectName> parts = await ArchiveListing.ListAsync(objects.Storage, ObjectName.Data, leftovers, cancellationToken);
        await DeleteAsync(
            [.. listing.Packs.Concat(parts).Where(name => name.Last < first).Select(static name => name.Text), .. leftovers],
            cancellationToken);
    }

    private async Task DeleteAsync(List<string> names, CancellationToken cancellationToken)
    {
        foreach (string[] some in names.Distinct().Chunk(DeletedAtOnce)) await objects.Storage.DeleteAsync(some, cancellationToken);
        objects.Forget(names.ToHashSet().Contains);
    }

    private async Task WritePackAsync(List<StoredObject> segments, CancellationToken cancellationToken)
    {
        if (segments is not [var first, ..]) return;
        HashSet<string> names = [.. segments.Select(static segment => segment.Name)];
        try
        {
            BlockBuilder builder = new();
            for (int shard = 0; shard < first.Header.To.Length; shard++)
            {
                IEnumerable<StoredObject> changed = segments.Where(segment => segment.Header.To[shard] > segment.Header.From[shard]);
                await foreach (Change change in objects.ReadChangesAsync(changed, shard, KeyRange.All, cancellationToken))
                    builder.Add(change);
            }

            List<Block> blocks = builder.Take();
            blocks.Add(Block.Of(await objects.ReadCutsAsync(segments, cancellationToken).ToListAsync(cancellationToken)));
            ObjectHeader header = segments[^1].Header with
            {
                From = first.Header.From, Takeovers = [.. segments.SelectMany(static segment => segment.Header.Takeovers)],
                Times = TimeRange.Join(segments.SelectMany(static segment => segment.Header.Times)),
            };
            string name = ObjectName.OfPack(first.Numbers.First, segments[^1].Numbers.Last).Text;
            // A pack of this name has the same changes, whoever wrote it.
            await objects.Storage.CreateAsync(name, ObjectSeal.Encode(name, header, blocks, objects.Keys), cancellationToken);
        }
        catch (ArchiveException e) when (e.ObjectName is not null)
        {
            // The next round packs the segments around it.
            Note(e);
        }

        objects.Forget(names.Contains);
        segments.Clear();
    }

    private async Task<StoredObject?> TryOpenAsync(ObjectName name, CancellationToken cancellationToken)
    {
        lock (_damaged)
            if (_damaged.Contains(name.Text)) return null;
        try
        {
            return await objects.OpenAsync(name.Text, cancellationToken);
        }
        catch (ArchiveException e) when (e.ObjectName is not null)
        {
            Note(e);
            return null;
        }
    }

    private void Note(ArchiveException damage)
    {
        lock (_damaged) _damaged.Add(damage.ObjectName!);
        Warn?.Invoke(damage.Message);
    }
}
