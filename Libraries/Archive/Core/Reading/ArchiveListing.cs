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

    // The bytes of each listed object; null if the storage does not tell them.
    private Dictionary<string, long?> Sizes { get; init; } = [];

    public static async Task<ArchiveListing> ReadAsync(IArchiveStorage storage, CancellationToken cancellationToken)
    {
        // In this order no change is missed: a base follows its parts and its first cut, and a segment is deleted after its pack exists.
        Dictionary<string, long?> sizes = [];
        List<ObjectName> bases = await AddAsync(ObjectName.Bases), segments = await AddAsync(ObjectName.Segments);
        List<ObjectName> packs = await AddAsync(ObjectName.Packs), parts = await AddAsync(ObjectName.Data);
        return new ArchiveListing(segments, packs, bases)
        {
            Leftovers = [.. sizes.Keys.Where(FolderStorage.IsUnfinished)], Parts = [.. parts], Sizes = sizes,
        };

        async Task<List<ObjectName>> AddAsync(string folder)
        {
            IReadOnlyDictionary<string, long?> found = await storage.ListSizesAsync(folder, cancellationToken);
            foreach ((string name, long? size) in found) sizes[name] = size;
            return Parse(found.Keys);
        }
    }

    /// <summary>Reads and sorts listed names. Foreign ones are left out.</summary>
    public static List<ObjectName> Parse(IEnumerable<string> names) =>
        [.. names.Order(StringComparer.Ordinal).Select(ObjectName.Parse).OfType<ObjectName>()];

    /// <summary>The same listing, in which an object counts as emptied.</summary>
    public ArchiveListing WithDamaged(string name) => this with { Sizes = new(Sizes) { [name] = 0 } };

    /// <summary>The listed bytes of an object; null if the storage does not tell them.</summary>
    public long? SizeOf(ObjectName name) => Sizes.GetValueOrDefault(name.Text);

    /// <summary>Whether an object is shorter than its header says.</summary>
    public bool IsTruncated(StoredObject stored) => Sizes.GetValueOrDefault(stored.Name) < stored.Length;

    /// <summary>Returns the error of a base's first part that is missing or has a wrong size; null if there is none.</summary>
    public ArchiveException? FindDamage(BaseInfo info) => ObjectName.OfParts(info)
        .Select((name, i) => Sizes.ContainsKey(name) ? CheckSize(name, info.Parts[i].Length) : ArchiveException.Missing(name))
        .FirstOrDefault(static error => error is not null);

    /// <summary>The same for the parts and the changes that a restore point needs.</summary>
    public ArchiveException? FindDamage(RestorePoint point) => FindDamage(point.Base)
        ?? point.Log.Select(stored => CheckSize(stored.Name, stored.Length)).FirstOrDefault(static error => error is not null);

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

    private ArchiveException? CheckSize(string name, long bytes) =>
        (Sizes.GetValueOrDefault(name) ?? bytes) == bytes ? null : ArchiveException.Damaged(name);
}
