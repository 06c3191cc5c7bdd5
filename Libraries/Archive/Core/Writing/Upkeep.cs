using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>The newest restore point, as a reader finds it.</summary>
/// <param name="IsOwn">Whether the newest segment is this writer's; null if it cannot be read.</param>
/// <param name="Base">The point's base; null if the writer's newest cut cannot be restored.</param>
/// <param name="Damage">The sentence about an object that prevents it; null if there is merely no base.</param>
internal sealed record ReadBack(bool? IsOwn, StoredObject? Base, string? Damage);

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

    private const long LeastLogBytes = 256 << 20, LeastPatchedBytes = 4L << 30, PatchedBytesForABaseByte = 32;
    private const int LeastBases = 2;
    private static readonly TimeSpan BaseEvery = TimeSpan.FromDays(1);
    private readonly HashSet<string> _damaged = [];

    /// <summary>Receives a sentence for each damaged object.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>
    /// The number of segments that may stay outside of packs. Each takeover and each restore lists them all, so a store that writes large
    /// segments for days must pack the oldest ones, too.
    /// </summary>
    public int MostLooseSegments { get; init; } = 10_000;

    /// <summary>Resolves the newest restore point as a restore does. It may run beside the other calls.</summary>
    /// <param name="listing">The archive's names.</param>
    /// <param name="last">A segment that the writer had stored before the listing.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<ReadBack> ReadBackAsync(ArchiveListing listing, LogWriter.Position last, CancellationToken cancellationToken)
    {
        // Objects never change, so the listed sizes vouch for cached headers. Both ends are read again: they tell archives apart.
        string newest = ObjectName.OfSegment(Math.Max(listing.Newest, last.Number)).Text;
        objects.Forget(name => name == newest || name == listing.Bases.LastOrDefault()?.Text);
        bool? isOwn = null;
        try
        {
            isOwn = (await objects.OpenAsync(newest, cancellationToken)).Header.Writer == last.Header.Writer;
            ArchiveReader reader = new(objects, listing);
            (StoredObject? holder, Cut? cut) = await reader.FindCutsAsync(null, cancellationToken).FirstOrDefaultAsync(cancellationToken);
            if (isOwn == false || holder?.Header.Run != last.Header.Run || cut.Number < last.Header.LastCut
                || await reader.TryOpenAsync(holder, cut, null, cancellationToken) is not { BaseObject: var basis } point)
                return new(isOwn, null, null);

            if (listing.FindDamage(point) is { } damage) throw damage;
            if (listing.FindHoles(basis.Numbers.First).FirstOrDefault() is ( > 0, _) hole) throw ArchiveReader.DescribeHole(hole);
            if (listing.Cover(basis.Numbers.First).Find(IsDamaged) is { } damaged) throw ArchiveException.Damaged(damaged.Text);
            return new(isOwn, basis, null);
        }
        catch (ArchiveException e) when (!e.IsOutage)
        {
            return new(isOwn, null, e.Message);
        }
    }

    /// <summary>Whether a run's newest segment calls for a base: its digests lack their origins, or its patches take too long.</summary>
    public static bool IsOutdated(StoredObject basis, ObjectHeader last) => (last.Chains is not null && basis.Header.Base!.Origins is null)
        || last.PatchedBytes - basis.Header.PatchedBytes > Math.Max(LeastPatchedBytes, PatchedBytesForABaseByte * basis.Header.Base!.Bytes);

    /// <summary>Whether a base is old, or the changes after it have outgrown it.</summary>
    public async Task<bool> IsOutdatedAsync(ArchiveListing listing, StoredObject basis, long nowMs, CancellationToken cancellationToken)
    {
        // A short retention can only delete what precedes a base.
        if (Math.Abs(nowMs - basis.Header.LastCutMs) >= Math.Min(BaseEvery.TotalMilliseconds, retention.TotalMilliseconds)) return true;
        long bytes = await ArchiveObjects.ReadAhead(listing.Cover(basis.Numbers.First), TryOpenAsync, cancellationToken)
            .Where(stored => stored?.Header.LastCut > basis.Header.LastCut).Skip(1).Select(static stored => stored!.Length)
            .SumAsync(cancellationToken);
        return bytes > Math.Max(LeastLogBytes, basis.Header.Base!.StoredBytes);
    }

    /// <summary>Packs the small segments that are in no pack, except for the newest.</summary>
    /// <param name="listing">The archive's names.</param>
    /// <param name="mayPack">Asked before each pack.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>False if <paramref name="mayPack"/> has refused a pack.</returns>
    public async Task<bool> PackAsync(ArchiveListing listing, Func<bool> mayPack, CancellationToken cancellationToken)
    {
        // Takeover segments outlive their packs, and the bases that needed them.
        long firstNeeded = listing.Bases is [var oldestBase, ..] ? oldestBase.First : 0;
        long first = listing.Packs is [var oldest, ..] ? Math.Min(oldest.First, firstNeeded) : 0, newest = listing.Newest;
        ObjectName[] loose = [.. listing.Cover(first).Where(name => name.IsSegment && name.Last < newest)];
        int excess = loose.Length - MostLooseSegments;
        long lastExcess = excess > 0 ? loose[excess - 1].Last : 0;
        IEnumerable<ObjectName> candidates = loose.Where(name => IsWorthPacking(name, listing.SizeOf(name) ?? 0));
        List<StoredObject> group = [];
        await foreach (StoredObject? segment in ArchiveObjects.ReadAhead(candidates, TryOpenAsync, cancellationToken))
        {
            if (segment is null || !IsWorthPacking(segment.Numbers, segment.Length)) continue;
            if (segment.Header.Takeovers is not [] && segment.Numbers.Last < firstNeeded) continue;
            bool continues = group is [.., var last] && segment.Continues(last)
                && group.Count < 2 * PackSegments && group.Sum(static one => one.Length) + segment.Length <= objects.ObjectBytes;
            if (!continues && !await TryPackGroupAsync()) return false;
            group.Add(segment);
        }

        return await TryPackGroupAsync();

        // A pack downloads and uploads its segments again. A segment that fills half of one could share it with no other of its size.
        bool IsWorthPacking(ObjectName name, long bytes) =>
            bytes <= (name.Last <= lastExcess ? objects.ObjectBytes / 2 : ArchiveObjects.SmallBytes);

        async Task<bool> TryPackGroupAsync()
        {
            if (group.Count > 0 && !mayPack()) return false;
            await WritePackAsync(group, cancellationToken);
            return true;
        }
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
            ObjectName[] segments = [.. listing.Segments.Where(name => pack.Contains(name.First) && name.First < newest)];
            if (segments.Length == 0 || await TryOpenAsync(pack, cancellationToken) is not { } stored || listing.IsTruncated(stored))
                continue;

            // A pack that was copied in from another archive has only the same numbers.
            ObjectName[] plain = [.. segments.Where(name => !stored.Header.Takeovers.Contains(name.First))];
            List<StoredObject?> found = await OpenAsync(plain, cancellationToken);
            ObjectName[] replaced = [.. plain.Where((_, i) => (found[i] ?? stored).Header.Run == stored.Header.Run)];
            if (replaced.Length > 0 && await IsIntactAsync(pack, segments.Length > pack.Last - pack.First, cancellationToken))
                packed.AddRange(replaced.Select(static name => name.Text));
        }

        await DeleteAsync(packed, cancellationToken);
        ForgetLargeSegments(listing);
        if (nowMs is null || await FindFirstKeptAsync(listing, nowMs.Value, cancellationToken) is not { } first) return;

        // A large segment is no takeover. Small ones are left in a full archive, which has no room for their packs. The takeovers
        // before the oldest base need not be read again.
        ILookup<bool, ObjectName> old = listing.Segments.Where(name => name.First < first).ExceptBy(packed, static name => name.Text)
            .ToLookup(name => listing.SizeOf(name) > ArchiveObjects.SmallBytes);
        IEnumerable<ObjectName> loose = (await OpenAsync(old[false].Where(name => listing.Bases[0].First <= name.First), cancellationToken))
            .Where(static segment => segment?.Header.Takeovers is []).Select(static segment => segment!.Numbers).Concat(old[true]);
        foreach (IEnumerable<ObjectName> names in new[] { listing.Bases, listing.Packs.Concat(listing.Parts).Concat(loose) })
            await DeleteAsync([.. names.Where(name => name.Last < first).Select(static name => name.Text)], cancellationToken);
    }

    // Only the changes after the newest base are read back. The headers of a week's large segments would fill the memory.
    private void ForgetLargeSegments(ArchiveListing listing)
    {
        long firstRead = listing.Bases is [.., var newest] ? newest.First : 0;
        IEnumerable<string> unread =
            from name in listing.Segments
            where name.First < firstRead && listing.SizeOf(name) > ArchiveObjects.SmallBytes
            select name.Text;
        objects.Forget(unread.ToHashSet().Contains);
    }

    // The pack is about to become the only copy of its changes, so all its bytes are read from the storage, and not from the cache.
    private async Task<bool> IsIntactAsync(ObjectName pack, bool hasAllSegments, CancellationToken cancellationToken)
    {
        try
        {
            ArchiveObjects uncached = new(objects.Storage, objects.Keys);
            StoredObject stored = await uncached.OpenAsync(pack.Text, cancellationToken);
            await uncached.ReadBlocksAsync([stored], static blocks => Enumerable.Range(0, blocks.Length), cancellationToken)
                .CountAsync(cancellationToken);
            return true;
        }
        catch (ArchiveException e) when (e.ObjectName is not null)
        {
            Note(e, hasAllSegments ? " Its segments are kept. Delete this pack, and restores will read them instead." : "");
            return false;
        }
    }

    // The last base before the retention stays. Returns its segment; null if no base is that old.
    private async Task<long?> FindFirstKeptAsync(ArchiveListing listing, long nowMs, CancellationToken cancellationToken)
    {
        Stack<(long First, long AgeMs)> bases = new();
        (long ageMs, long laterMs) = (0, nowMs);
        foreach (StoredObject? basis in await OpenAsync(Enumerable.Reverse(listing.Bases), cancellationToken))
        {
            // A base that restores nothing cannot replace the earlier ones.
            if (basis is null || listing.FindDamage(basis.Header.Base!) is not null
                || listing.Log.Find(name => name.Contains(basis.Numbers.First)) is not { } start
                || await TryOpenAsync(start, cancellationToken) is not { } changes || !changes.Begins(basis)
                || listing.IsTruncated(changes))
                continue;

            // The step to a wrong year, and the step back, count as no time.
            if (Math.Abs(laterMs - basis.Header.LastCutMs) <= ClockReadings.LongestStopMs) ageMs += laterMs - basis.Header.LastCutMs;
            laterMs = basis.Header.LastCutMs;
            bases.Push((basis.Numbers.First, ageMs));
        }

        // One whose date is too early must not expire those before it.
        return bases.SkipLast(LeastBases - 1).TakeWhile(one => one.AgeMs > retention.TotalMilliseconds)
            .OrderByDescending(static one => one.AgeMs).Select(static one => (long?)one.First).LastOrDefault();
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
            if (await objects.Storage.CreateAsync(name, ObjectSeal.Encode(name, header, blocks, objects.Keys), cancellationToken))
            {
                // An operator may have deleted a damaged pack of this name.
                objects.Forget(name.Equals);
                lock (_damaged) _damaged.Remove(name);
            }
        }
        catch (ArchiveException e) when (e.ObjectName is not null)
        {
            // The next round packs the segments around it.
            Note(e);
        }

        objects.ForgetBlocks(names.Contains);
        segments.Clear();
    }

    private bool IsDamaged(ObjectName name)
    {
        lock (_damaged) return _damaged.Contains(name.Text);
    }

    private ValueTask<List<StoredObject?>> OpenAsync(IEnumerable<ObjectName> names, CancellationToken cancellationToken) =>
        ArchiveObjects.ReadAhead(names, TryOpenAsync, cancellationToken).ToListAsync(cancellationToken);

    private async Task<StoredObject?> TryOpenAsync(ObjectName name, CancellationToken cancellationToken)
    {
        if (IsDamaged(name)) return null;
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

    private void Note(ArchiveException damage, string remedy = "")
    {
        lock (_damaged) _damaged.Add(damage.ObjectName!);
        if (!damage.IsLocked || damage.ObjectName!.StartsWith(ObjectName.Bases, StringComparison.Ordinal))
            Warn?.Invoke(damage.Message + remedy);
    }
}
