namespace Quorleans.Archive;

/// <summary>The times that an archive can restore, and its size.</summary>
/// <param name="Times">The restorable times, in the order in which they were written.</param>
/// <param name="Bases">The readable bases, the oldest first.</param>
/// <param name="Bytes">The stored bytes of bases and changes.</param>
/// <param name="Problems">A sentence for each missing or truncated object, and each damaged header; one for all locked ones.</param>
internal sealed record ArchiveSummary(TimeRange[] Times, List<StoredObject> Bases, long Bytes, List<string> Problems)
{
    /// <summary>Whether its objects are encrypted; null if only some are.</summary>
    public bool? IsEncrypted { get; private init; }

    /// <summary>Reads all headers.</summary>
    /// <exception cref="ArchiveException">The storage fails, or all objects are locked.</exception>
    public static async Task<ArchiveSummary> ReadAsync(ArchiveReader archive, CancellationToken cancellationToken)
    {
        (ArchiveListing listing, List<ArchiveException> errors) = (archive.Listing, []);
        List<StoredObject> bases = await archive.OpenBasesAsync(errors, cancellationToken);
        IEnumerable<ObjectName> names = listing.Bases.Count > 0 ? listing.Log : listing.Segments.TakeLast(1);
        List<StoredObject> log = await archive.OpenReadableAsync(names, errors, cancellationToken).ToListAsync(cancellationToken);
        List<StoredObject> whole = bases.FindAll(one => listing.FindDamage(one.Header.Base!) is null);
        errors.AddRange(bases.Except(whole).Select(one => listing.FindDamage(one.Header.Base!)!));
        if (listing.Bases is [var oldest, ..]) errors.AddRange(listing.FindHoles(oldest.First).Select(ArchiveReader.DescribeHole));

        (List<TimeRange> times, ClockReadings clocks) = ([], new(log, archive.NowMs));
        (StoredObject? previous, long? firstCut, bool hasBegun) = (null, null, false);
        foreach (StoredObject stored in log)
        {
            if (previous is null || !stored.Continues(previous)) (firstCut, hasBegun) = (null, false);
            firstCut ??= whole.Find(stored.Begins)?.Header.LastCut;
            bool follows = hasBegun && stored.Numbers.First == previous!.Numbers.Last + 1;
            previous = stored;
            if (!(stored.Header.LastCut >= firstCut)) continue;
            hasBegun = true;
            if (follows && !stored.Header.Times.Any(clocks.Contradict)) times.AddRange(stored.Header.Times);
            else await AddCutsAsync(stored);
        }

        List<string> problems = [.. errors.DistinctBy(static e => e.IsLocked ? "" : e.Message).Select(static e => e.Message)];
        if (problems.Count == 0 && times.Count > 0 && !hasBegun && previous?.Header is { LastCut: > 0 } newest)
        {
            problems.Add($"The archive's changes up to {TimeRange.Format(newest.LastCutMs)} have no base. A running cluster is writing "
                + $"one; otherwise it is missing in {ObjectName.Bases}.");
        }

        long bytes = log.Sum(static one => one.Length) + bases.Sum(static one => one.Header.Base!.StoredBytes);
        bool[] seals = [.. bases.Concat(log).Select(static one => one.Seal.IsEncrypted)
            .Union(errors.Where(static e => e.IsLocked).Select(static _ => true))];
        return new(TimeRange.Join(times), bases, bytes, problems) { IsEncrypted = seals.Length > 1 ? null : seals is [true] };

        async Task AddCutsAsync(StoredObject stored)
        {
            try
            {
                await foreach (Cut cut in archive.Objects.ReadCutsAsync([stored], cancellationToken))
                {
                    if (cut.Number > firstCut && !clocks.Contradict(cut.Before)) times.Add(cut.Before);
                    if (cut.Number >= firstCut) times.Add(new(cut.TimeMs, cut.TimeMs));
                }
            }
            catch (ArchiveException e) when (e.ObjectName is not null)
            {
                errors.Add(e);
            }
        }
    }
}
