using System.Runtime.CompilerServices;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>The times that an archive can restore, and its size.</summary>
/// <param name="Times">The restorable times, in the order in which they were written.</param>
/// <param name="Bases">The readable bases, the oldest first.</param>
/// <param name="Bytes">The stored bytes of bases and changes.</param>
/// <param name="Problems">A sentence for each object that is missing, or whose header is damaged.</param>
internal sealed record ArchiveSummary(TimeRange[] Times, List<StoredObject> Bases, long Bytes, List<string> Problems);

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

    public static async Task<ArchiveReader> OpenAsync(ArchiveObjects objects, CancellationToken cancellationToken) =>
        new(objects, await ArchiveListing.ReadAsync(objects.Storage, cancellationToken));

    /// <summary>Reads the bases' headers, the oldest first.</summary>
    /// <param name="problems">Receives a sentence for each one that is damaged.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<List<StoredObject>> OpenBasesAsync(List<string> problems, CancellationToken cancellationToken) =>
        await OpenReadableAsync(listing.Bases, problems, cancellationToken).ToListAsync(cancellationToken);

    /// <summary>Reads all headers.</summary>
    public async Task<ArchiveSummary> SummarizeAsync(CancellationToken cancellationToken)
    {
        List<string> problems = [];
        List<StoredObject> bases = await OpenBasesAsync(problems, cancellationToken);
        if (listing.Bases is [var oldest, ..]) problems.AddRange(listing.FindHoles(oldest.First).Select(DescribeHole));
        long bytes = bases.Sum(static stored => stored.Header.Base!.Parts.Sum(static part => (long)part.Length));
        List<TimeRange> times = [];
        (StoredObject? previous, ObjectHeader? basis, bool hasBegun) = (null, null, false);
        await foreach (StoredObject stored in OpenReadableAsync(listing.Log, problems, cancellationToken))
        {
            (ObjectHeader header, ObjectName name) = (stored.Header, stored.Numbers);
            if (previous is null || !Continues(previous, stored)) (basis, hasBegun) = (null, false);
            basis ??= bases.Find(one => one.Header.Run == header.Run && name.First <= one.Numbers.First && one.Numbers.First <= name.Last)
                ?.Header;
            if (basis is not null && header.LastCut >= basis.LastCut)
            {
                long firstMs = hasBegun ? long.MinValue : basis.LastCutMs;
                times.AddRange(header.Times.Where(range => range.ToMs >= firstMs)
                    .Select(range => range with { FromMs = Math.Max(range.FromMs, firstMs) }));
                hasBegun = true;
            }

            (previous, bytes) = (stored, bytes + stored.Length);
        }

        if (problems.Count == 0 && times.Count > 0 && !hasBegun && previous?.Header is { LastCut: > 0 } newest)
        {
            problems.Add($"The archive's changes up to {TimeRange.Format(newest.LastCutMs)} have no base. A running cluster is writing "
                + $"one; otherwise it is missing in {ObjectName.Bases}.");
        }

        return new ArchiveSummary(TimeRange.Join(times), bases, bytes, problems);
    }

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
        // The newest point must not silently be an older one, so damage is an error there.
        IEnumerable<ObjectName> newestFirst = Enumerable.Reverse(listing.Log);
        IAsyncEnumerable<StoredObject> log = timeMs is null
            ? objects.OpenAsync(newestFirst.Select(static name => name.Text), cancellationToken)
            : OpenReadableAsync(newestFirst, [], cancellationToken);
        (long? wantedNumber, Guid run, RestorePoint? distant) = (null, default, null);
        await foreach (StoredObject stored in log)
        {
            TimeRange[] times = stored.Header.Times;
            bool isWanted = wantedNumber is not null && stored.Header.Run == run;
            if (times.Length == 0 || !(isWanted || timeMs is not { } at || times.Any(one => one.FromMs <= at && at <= one.ToMs + ReachMs)))
                continue;
            List<Cut> cuts = await objects.ReadCutsAsync([stored], cancellationToken).ToListAsync(cancellationToken);
            if (cuts.FindLast(cut => isWanted ? cut.Number == wantedNumber : !(cut.TimeMs > timeMs)) is not { } found)
            {
                // The time lies between the previous object's last cut and this one's first.
                if (!isWanted) (wantedNumber, run) = (cuts[0].Number - 1, stored.Header.Run);
                continue;
            }

            wantedNumber = null;
            if (await TryOpenAsync(stored, found, null, cancellationToken) is not { } point) continue;

            // A long time without a cut is that of a stopped cluster, or a jump of its clocks over times that earlier cuts have.
            if (!(timeMs - found.TimeMs > 2 * ChangeCollector.IdleCutEveryMs)) return point;
            distant ??= point;
        }

        if (distant is not null) return distant;
        ArchiveSummary summary = await SummarizeAsync(cancellationToken);
        string covered = summary.Times.Length == 0 ? "It has no restore point."
            : $"It covers {string.Join(", and ", summary.Times.OrderBy(Distance).Take(2).OrderBy(static range => range.FromMs))}.";
        throw new ArchiveException(string.Join(' ', summary.Problems.Take(1).Prepend(timeMs is { } wanted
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
    /// <returns>Each change with the time of the first cut that has it.</returns>
    public async IAsyncEnumerable<(Change Change, long TimeMs)> ReadLaterAsync(
        RestorePoint point, int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<StoredObject> log = [];
        IEnumerable<string> names = listing.Cover(point.Segment).Select(static name => name.Text);
        await foreach (StoredObject stored in objects.OpenAsync(names, cancellationToken))
        {
            if (log is [.., var last] && stored.Numbers.First > last.Numbers.Last + 1)
                throw new ArchiveException(DescribeHole((last.Numbers.Last + 1, stored.Numbers.First - 1)));
            if (log is [.., var previous] && !Continues(previous, stored)) break;
            log.Add(stored);
        }

        (long revision, int next) = (point.Cut.Revisions[shard], 0);
        Queue<Cut> cuts = new();
        await foreach (Change change in objects.ReadChangesAsync(log, shard, range, cancellationToken))
        {
            if (change.Revision <= revision) continue;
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

    /// <summary>The highest revision of each shard that the archive knows.</summary>
    public async Task<long[]> FindHighestAsync(Cut cut, CancellationToken cancellationToken)
    {
        long[] highest = [.. cut.Revisions];
        await foreach (StoredObject stored in OpenReadableAsync(listing.Bases.Concat(listing.Log.TakeLast(1)), [], cancellationToken))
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
        List<string> problems = [];
        IEnumerable<ObjectName> names = listing.Bases.Where(name => name.First <= last && isExcluded?.Invoke(name.Text) != true);
        StoredObject? basis = await OpenReadableAsync(names, problems, cancellationToken)
            .Where(one => one.Header.Run == holder.Header.Run && one.Header.LastCut <= cut.Number)
            .OrderBy(static one => one.Header.LastCut).LastOrDefaultAsync(cancellationToken);
        if (basis is null) return problems is [.., var problem] ? throw new ArchiveException(problem) : null;
        if (listing.FindHoles(basis.Numbers.First).FirstOrDefault() is ( > 0, _) hole && hole.First <= last)
            throw new ArchiveException(DescribeHole(hole));

        IEnumerable<string> cover = listing.Cover(basis.Numbers.First).TakeWhile(name => name.First <= last)
            .Select(static name => name.Text);
        List<StoredObject> log = await objects.OpenAsync(cover, cancellationToken).ToListAsync(cancellationToken);
        long[] reached = basis.Header.From;
        foreach (StoredObject stored in log)
        {
            if (stored.Header.Run != basis.Header.Run || !Reaches(reached, stored.Header.From))
                throw new ArchiveException($"The archive's object {stored.Name} does not continue the changes before it.");
            reached = stored.Header.To;
        }

        return new RestorePoint(this, holder, cut, basis, log) { IsExcluded = isExcluded };
    }

    private static bool Reaches(long[] revisions, long[] wanted) =>
        revisions.Length == wanted.Length && revisions.Zip(wanted).All(static pair => pair.First >= pair.Second);

    private static bool Continues(StoredObject previous, StoredObject next) =>
        next.Numbers.First <= previous.Numbers.Last + 1 && next.Header.Run == previous.Header.Run
        && Reaches(previous.Header.To, next.Header.From);

    private static string DescribeHole((long First, long Last) hole) => hole.First == hole.Last
        ? ArchiveException.Missing(ObjectName.OfSegment(hole.First).Text).Message
        : $"The archive's object {ObjectName.OfPack(hole.First, hole.Last)} is missing, and so are its segments.";

    private IAsyncEnumerable<StoredObject> OpenReadableAsync(
        IEnumerable<ObjectName> names, List<string> problems, CancellationToken cancellationToken)
    {
        return ArchiveObjects.ReadAhead(names, ArchiveObjects.ReadsAtOnce, TryOpenAsync).OfType<StoredObject>();

        async Task<StoredObject?> TryOpenAsync(ObjectName name)
        {
            try
            {
                return await objects.OpenAsync(name.Text, cancellationToken);
            }
            catch (ArchiveException e) when (e.ObjectName is not null)
            {
                lock (problems) problems.Add(e.Message);
                return null;
            }
        }
    }
}
