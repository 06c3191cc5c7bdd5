using System.Runtime.CompilerServices;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>Finds restore points in an archive, as it was listed at one moment. It never writes.</summary>
/// <param name="objects">The archive.</param>
/// <param name="listing">Its names.</param>
internal sealed class ArchiveReader(ArchiveObjects objects, ArchiveListing listing)
{
    // A cut stands for its second.
    private const int ReachMs = 999;

    public ArchiveObjects Objects => objects;

    public ArchiveListing Listing => listing;

    /// <summary>The memory for the changed keys of one shard. More of them take several passes.</summary>
    public long ReplayBytes { get; init; } = 64 << 20;

    /// <summary>The reader's time after the listing; null without a clock.</summary>
    public long? NowMs { get; } = objects.Time?.GetUtcNow().ToUnixTimeMilliseconds();

    public static async Task<ArchiveReader> OpenAsync(ArchiveObjects objects, CancellationToken cancellationToken) =>
        new(objects, await ArchiveListing.ReadAsync(objects.Storage, cancellationToken));

    /// <summary>Reads the bases' headers, the oldest first.</summary>
    /// <param name="errors">Receives the error of each one that is damaged or locked.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ArchiveException">None can be read, because a key is missing.</exception>
    public async Task<List<StoredObject>> OpenBasesAsync(List<ArchiveException> errors, CancellationToken cancellationToken)
    {
        List<StoredObject> bases = await OpenReadableAsync(listing.Bases, errors, cancellationToken).ToListAsync(cancellationToken);
        return bases.Count == 0 && errors.Find(static e => e.IsLocked) is { } locked ? throw locked : bases;
    }

    /// <inheritdoc cref="ArchiveSummary.ReadAsync"/>
    public Task<ArchiveSummary> SummarizeAsync(CancellationToken cancellationToken) => ArchiveSummary.ReadAsync(this, cancellationToken);

    /// <summary>Whether the newest cut is earlier than a time, or unknown.</summary>
    public async Task<bool> EndsBeforeAsync(long timeMs, CancellationToken cancellationToken) =>
        !await OpenReadableAsync(listing.Log.TakeLast(1), [], cancellationToken)
            .AnyAsync(last => last.Header.LastCutMs >= timeMs, cancellationToken);

    /// <summary>Finds the restore point for a time: the last one that is not later.</summary>
    /// <param name="timeMs">The time; null for the newest point.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ArchiveException">The archive does not cover the time, or a needed object is missing or damaged.</exception>
    public async Task<RestorePoint> FindAsync(long? timeMs, CancellationToken cancellationToken)
    {
        for (ArchiveReader reader = this; ;)
        {
            try
            {
                return await reader.FindListedAsync(timeMs, cancellationToken);
            }
            catch (ArchiveException e) when (!e.IsOutage)
            {
                // During a long pause, the writer may have moved segments into packs.
                ArchiveListing again = await ArchiveListing.ReadAsync(objects.Storage, cancellationToken);
                if (!reader.Listing.Log.Except(again.Segments.Concat(again.Packs)).Any()) throw;
                reader = new(objects, again) { ReplayBytes = ReplayBytes };
            }
        }
    }

    private async Task<RestorePoint> FindListedAsync(long? timeMs, CancellationToken cancellationToken)
    {
        // After a clock was set back, several cuts may have the time.
        (ArchiveException? error, RestorePoint? partial, (Guid, long) tried) = (null, null, default);
        await foreach ((StoredObject holder, Cut cut) in FindCutsAsync(timeMs, cancellationToken))
        {
            // Its successor has the time, and is only damaged.
            bool isSuperseded = tried == (holder.Header.Run, cut.Number + 1) && (partial is not null || error is not null);
            tried = (holder.Header.Run, cut.Number);
            if (isSuperseded) continue;
            try
            {
                if (await TryOpenAsync(holder, cut, null, cancellationToken) is not { } point) continue;
                if (timeMs is null || listing.FindDamage(point.Base) is null) return point;
                partial ??= point;
            }
            catch (ArchiveException e) when (timeMs is not null && !e.IsOutage)
            {
                error ??= e;
            }
        }

        if (partial is not null) return partial;
        if (error is not null) throw error;
        ArchiveSummary summary = await SummarizeAsync(cancellationToken);
        string covered = summary.Times.Length == 0 ? "It has no restore point."
            : $"It covers {string.Join(", and ", summary.Times.OrderBy(Distance).Take(2).OrderBy(static range => range.FromMs))}.";
        throw new ArchiveException(ArchiveError.NotCovered, string.Join(' ', summary.Problems.Take(1).Prepend(timeMs is { } wanted
            ? $"The archive does not cover {TimeRange.Format(wanted)}. {covered}"
            : "The archive has no restore point. Check its location; a new archive has one when its first base is complete.")));

        long Distance(TimeRange range) => Math.Max(range.FromMs - (timeMs ?? 0), (timeMs ?? 0) - range.ToMs);
    }

    /// <summary>Opens the first restore point of a base.</summary>
    /// <param name="basis">The base.</param>
    /// <param name="from">The base to restore it from: itself, or an earlier one of its run.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<RestorePoint> FindAsync(StoredObject basis, StoredObject from, CancellationToken cancellationToken)
    {
        List<ObjectName> log = listing.Cover(basis.Numbers.First);
        await foreach (StoredObject stored in objects.OpenAsync(log.Select(static name => name.Text), cancellationToken))
        {
            if (stored.Header.Run != basis.Header.Run || stored.Header.LastCut < basis.Header.LastCut) continue;
            Cut? cut = await objects.ReadCutsAsync([stored], cancellationToken)
                .FirstOrDefaultAsync(cut => cut.Number == basis.Header.LastCut, cancellationToken);
            if (cut is not null && await TryOpenAsync(stored, cut, name => name != from.Name, cancellationToken) is { } point) return point;
            break;
        }

        throw ArchiveException.Missing(ObjectName.OfSegment(listing.FindHoles(basis.Numbers.First).FirstOrDefault() is (> 0 and var hole, _)
            ? hole
            : listing.Newest + 1).Text);
    }

    /// <summary>Reads the changes of a shard's range after a restore point, up to the end of its run.</summary>
    /// <remarks>The families of the wanted keys with patches are in memory. <paramref name="isWanted"/> may drop keys meanwhile.</remarks>
    /// <returns>Each change with the time of the first cut that has it. A patch comes as a put of its result.</returns>
    public async IAsyncEnumerable<(Change Change, long TimeMs)> ReadLaterAsync(
        RestorePoint point, int shard, KeyRange range, Func<ReadOnlyMemory<byte>, bool> isWanted,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<StoredObject> log = [];
        IEnumerable<string> names = listing.Cover(point.Segment).Select(static name => name.Text);
        await foreach (StoredObject stored in objects.OpenAsync(names, cancellationToken))
        {
            if (log is [.., var last] && stored.Numbers.First > last.Numbers.Last + 1)
                throw DescribeHole((last.Numbers.Last + 1, stored.Numbers.First - 1));
            if (log is [.., var previous] && !stored.Continues(previous)) break;
            log.Add(stored);
        }

        (long revision, int next) = (point.Cut.Revisions[shard], 0);
        Queue<Cut> cuts = new();
        await foreach (Change change in ReadWholeAsync(point, log, shard, range, isWanted, cancellationToken))
        {
            revision = change.Revision;
            while (!cuts.TryPeek(out Cut? cut) || cut.Revisions[shard] < revision)
            {
                if (cuts.TryDequeue(out _)) continue;
                // Only objects near a change are asked for their cuts.
                next = log.FindIndex(next, stored => stored.Header.To[shard] >= revision);
                if (next < 0) yield break;
                cuts = new(await objects.ReadCutsAsync([log[next++]], cancellationToken).ToListAsync(cancellationToken));
            }

            yield return (change, cuts.Peek().TimeMs);
        }
    }

    /// <summary>The highest revision of each shard that the archive knows, from a point on.</summary>
    public async Task<long[]> FindHighestAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        long[] highest = [.. point.Cut.Revisions];
        IEnumerable<ObjectName> later = listing.Bases.Where(name => name.First >= point.BaseObject.Numbers.First);
        await foreach (StoredObject stored in OpenReadableAsync(later.Concat(listing.Log.TakeLast(1)), [], cancellationToken))
        {
            for (int i = 0; i < Math.Min(highest.Length, stored.Header.To.Length); i++)
                highest[i] = Math.Max(highest[i], stored.Header.To[i]);
        }

        return highest;
    }

    /// <summary>Chooses the newest readable base for a cut, and checks that the changes in between are complete.</summary>
    /// <param name="holder">The object with the cut.</param>
    /// <param name="cut">The cut.</param>
    /// <param name="isExcluded">Whether a base must not be used, by its name; null if all may.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Null if the cut has no base.</returns>
    internal async Task<RestorePoint?> TryOpenAsync(
        StoredObject holder, Cut cut, Func<string, bool>? isExcluded, CancellationToken cancellationToken)
    {
        long last = holder.Numbers.Last;
        List<ArchiveException> errors = [];
        bool hasReadOne = false;
        // One at a time, because earlier bases are seldom needed.
        foreach (ObjectName name in listing.Bases.Where(one => one.First <= last && isExcluded?.Invoke(one.Text) != true).Reverse())
        {
            if (await TryOpenAsync(name, hasReadOne ? [] : errors, cancellationToken) is not { } basis) continue;
            hasReadOne = true;
            if (basis.Header.Run != holder.Header.Run || basis.Header.LastCut > cut.Number) continue;
            if (listing.FindHoles(name.First).FirstOrDefault() is ( > 0, _) hole && hole.First <= last) throw DescribeHole(hole);

            List<ObjectName> cover = listing.Cover(name.First);
            IEnumerable<string> names = cover.Take(cover.FindIndex(one => one.Last >= last) + 1).Select(static one => one.Text);
            List<StoredObject> log = await objects.OpenAsync(names, cancellationToken).ToListAsync(cancellationToken);
            if (log.Count == 0) throw ArchiveException.Missing(holder.Name);

            // The packs of two writers may overlap.
            log.RemoveRange(0, Math.Max(0, log.FindLastIndex(one => one.Begins(basis))));
            if (log.Where((one, i) => !(i == 0 ? one.Begins(basis) : one.Continues(log[i - 1]))).FirstOrDefault() is not { } stranger)
                return new RestorePoint(this, holder, cut, basis, log) { IsExcluded = isExcluded };
            errors.Add(new ArchiveException(ArchiveError.Damaged,
                $"The archive's object {stranger.Name} does not continue the changes before it."));
        }

        return errors is [var error, ..] ? throw error : null;
    }

    /// <summary>Finds the cuts that stand for a time, the newest first. Without a time, it gives the last cut of each object.</summary>
    internal async IAsyncEnumerable<(StoredObject Holder, Cut Cut)> FindCutsAsync(
        long? timeMs, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The newest point must not silently be an older one, so damage is an error there.
        IEnumerable<ObjectName> newestFirst = Enumerable.Reverse(listing.Log);
        IAsyncEnumerable<StoredObject> log = timeMs is null
            ? objects.OpenAsync(newestFirst.Select(static name => name.Text), cancellationToken)
            : OpenReadableAsync(newestFirst, [], cancellationToken);
        // The cut whose predecessor stands for the time, which may be in an earlier object.
        (Guid Run, Cut Cut)? next = null;
        await foreach (StoredObject stored in log.Where(static one => one.Header.Times.Length > 0))
        {
            if (next?.Run != stored.Header.Run || stored.Header.LastCut < next?.Cut.Number - 1) next = null;
            if (next is null && stored.Header.Times.All(one => timeMs < one.FromMs || one.ToMs + ReachMs < timeMs)) continue;
            List<Cut> cuts = [];
            try
            {
                cuts = await objects.ReadCutsAsync([stored], cancellationToken).Reverse().ToListAsync(cancellationToken);
            }
            catch (ArchiveException e) when (e.ObjectName is not null && timeMs == stored.Header.Times[0].FromMs)
            {
                // The object's times begin with the last cut of its predecessor, which does not need it.
                next = null;
            }

            foreach (Cut cut in cuts)
            {
                bool precedes = cut.Number + 1 == next?.Cut.Number && cut.TimeMs == next?.Cut.Before.FromMs;
                if (precedes || timeMs - cut.TimeMs is null or (>= 0 and <= ReachMs)) yield return (stored, cut);
                if (timeMs is null) break;
                if (cut.Number < next?.Cut.Number) next = null;
                if (cut.Before.FromMs <= timeMs && timeMs <= cut.Before.ToMs && timeMs < cut.TimeMs
                    && !await IsJumpAsync(cut.Before, cancellationToken))
                    next = (stored.Header.Run, cut);
            }
        }
    }

    internal static ArchiveException DescribeHole((long First, long Last) hole) => new(ArchiveError.Missing, hole.First == hole.Last
        ? ArchiveException.Missing(ObjectName.OfSegment(hole.First).Text).Message
        : $"The archive's object {ObjectName.OfPack(hole.First, hole.Last)} is missing, and so are its segments.");

    /// <summary>Reads headers in order, and collects the errors of the objects that are missing, damaged or locked.</summary>
    internal IAsyncEnumerable<StoredObject> OpenReadableAsync(
        IEnumerable<ObjectName> names, List<ArchiveException> errors, CancellationToken cancellationToken) =>
        ArchiveObjects.ReadAhead(names, (name, token) => TryOpenAsync(name, errors, token), cancellationToken).OfType<StoredObject>();

    // Most histories have no patch, and need one pass. At the first patch, the pass begins again with the values of all patched families.
    private async IAsyncEnumerable<Change> ReadWholeAsync(
        RestorePoint point, List<StoredObject> log, int shard, KeyRange range, Func<ReadOnlyMemory<byte>, bool> isWanted,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (long revision, HashSet<ReadOnlyMemory<byte>> families) = (point.Cut.Revisions[shard], new(KeyComparer.Instance));
        await foreach (Change change in objects.ReadChangesAsync(log, shard, range, cancellationToken))
        {
            if (change.Revision <= revision || !isWanted(change.Key)) continue;
            if (change.Kind == TailRecord.Patch) families.Add(ArchivedKeys.FamilyOf(change.Key.Span).ToArray());
            if (families.Count > 0) continue;
            revision = change.Revision;
            yield return change;
        }

        if (families.Count == 0) yield break;
        PatchReplay patches = new(families, long.MaxValue);
        KeyRange sources = patches.Range;
        await foreach (Change item in point.BeforePending.ReadAsync(shard, sources, cancellationToken)) patches.Load(item);
        await foreach (Change change in objects.ReadChangesAsync(log, shard, KeyRange.All, cancellationToken))
        {
            if (change.Revision > point.Cut.Revisions[shard]) patches.Apply(change);
            if (change.Revision <= revision || !range.Contains(change.Key.Span) || !isWanted(change.Key)) continue;
            revision = change.Revision;
            yield return change.Kind == TailRecord.Patch ? patches.ItemOf(change.Key) : change;
        }
    }

    private async Task<bool> IsJumpAsync(TimeRange pause, CancellationToken cancellationToken) => ClockReadings.IsLong(pause)
        && new ClockReadings(await OpenReadableAsync(listing.Log, [], cancellationToken).ToListAsync(cancellationToken), NowMs)
            .Contradict(pause);

    private async Task<StoredObject?> TryOpenAsync(ObjectName name, List<ArchiveException> errors, CancellationToken cancellationToken)
    {
        try
        {
            StoredObject stored = await objects.OpenAsync(name.Text, cancellationToken);
            if (!listing.IsTruncated(stored)) return stored;

            // The cached header may be that of another archive in the same place.
            objects.Forget(cached => cached == name.Text);
            throw ArchiveException.Damaged(name.Text);
        }
        catch (ArchiveException e) when (e.ObjectName is not null)
        {
            lock (errors) errors.Add(e);
            return null;
        }
    }
}
