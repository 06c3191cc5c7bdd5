namespace Quorleans.Archive;

/// <summary>The names in an archive at one moment, each list in the order of its numbers.</summary>
/// <param name="Segments">The segments, of which some are also in packs.</param>
/// <param name="Packs">The packs. Those of two writers may overlap.</param>
/// <param name="Bases">The complete bases.</param>
internal sealed record ArchiveListing(List<ObjectName> Segments, List<ObjectName> Packs, List<ObjectName> Bases)
{
    /// <summary>The unfinished files that killed processes have left in a folder.</summary>
    public List<string> Leftovers { get; private init; } = [];

    /// <summary>The parts of bases, also of those that are not complete.</summary>
    public HashSet<ObjectName> Parts { get; private init; } = [];

    /// <summary>The number of the newest segment; 0 if there is none.</summary>
    public long Newest => Segments.Concat(Packs).Select(static name => name.Last).DefaultIfEmpty().Max();

    /// <summary>The packs, and the segments that are in none, from the oldest base on.</summary>
    public List<ObjectName> Log => field ??= Cover(Bases is [var oldest, ..] ? oldest.First : long.MaxValue);

    public static async Task<ArchiveListing> ReadAsync(IArchiveStorage storage, CancellationToken cancellationToken)
    {
        // In this order no change is missed: a base follows its parts and its first cut, and a segment is deleted after its pack exists.
        List<string> leftovers = [];
        List<ObjectName> bases = await ListAsync(storage, ObjectName.Bases, leftovers, cancellationToken);
        List<ObjectName> segments = await ListAsync(storage, ObjectName.Segments, leftovers, cancellationToken);
        List<ObjectName> packs = await ListAsync(storage, ObjectName.Packs, leftovers, cancellationToken);
        List<ObjectName> parts = await ListAsync(storage, ObjectName.Data, leftovers, cancellationToken);
        return new ArchiveListing(segments, packs, bases) { Leftovers = leftovers, Parts = [.. parts] };
    }

    /// <summary>Lists one folder. Foreign names are left out.</summary>
    public static async Task<List<ObjectName>> ListAsync(
        IArchiveStorage storage, string folder, List<string>? leftovers, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> names = await storage.ListAsync(folder, cancellationToken);
        leftovers?.AddRange(names.Where(FolderStorage.IsUnfinished));
        return [.. names.Order(StringComparer.Ordinal).Select(ObjectName.Parse).OfType<ObjectName>()];
    }

    /// <summary>Returns the name of a part that a base lacks; null if it has all.</summary>
    public string? FindMissingPart(BaseInfo info) =>
        ObjectName.OfParts(info).FirstOrDefault(name => !Parts.Contains(ObjectName.Parse(name)!));

    /// <summary>The fewest objects that have all listed segments from a number on.</summary>
    public List<ObjectName> Cover(long first)
    {
        List<ObjectName> cover = [];
        foreach (ObjectName name in Packs.Concat(Segments).OrderBy(static name => name.First).ThenByDescending(static name => name.Last))
            if (name.Last >= (cover is [.., var last] ? last.Last + 1 : first)) cover.Add(name);
        return cover;
    }

    /// <summary>Finds the segments from a number on that no object has.</summary>
    /// <returns>The first and the last number of each hole.</returns>
    public IEnumerable<(long First, long Last)> FindHoles(long first)
    {
        foreach (ObjectName name in Cover(first))
        {
            if (name.First > first) yield return (first, name.First - 1);
            first = name.Last + 1;
        }
    }
}
