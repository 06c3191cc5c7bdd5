using System.Text;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Hosting;

/// <summary>The keys that the archive keeps: those of a backup, and the indexes without their locks.</summary>
internal static class ArchiveContent
{
    /// <summary>The rules for the archive's writers.</summary>
    public static KeyRules Rules { get; } = new(Includes, AreaOf);

    /// <summary>A key without meaning. A client writes it to get a restore point at once.</summary>
    public static ReadOnlySpan<byte> Mark => ArchivedKeys.Mark;

    /// <summary>Whether a key belongs in the archive.</summary>
    public static bool Includes(ReadOnlySpan<byte> key) => ArchivedKeys.Includes(key);

    /// <summary>
    /// The value of an item in a restored store. The catalog loses its indexes of write times, so the lifetimes of states begin anew.
    /// Otherwise a restore of an old point would lose its expiring states at the start.
    /// </summary>
    public static ReadOnlyMemory<byte> Restore(in Change item)
    {
        if (!Ascii.Equals(item.Key.Span, IndexKeys.Catalog)) return item.Value;
        Catalog catalog = Catalog.Parse(new GetResult(true, item.Value, item.Revision));
        return new Catalog(0, [.. catalog.Indexes.Where(static index => !index.Definition.IsExpiry)], catalog.IsRestoring).Encode();
    }

    /// <summary>Makes the records that let events wait for their subscribers, for each stream provider that has saved none.</summary>
    public static async Task<List<ScanItem>> MakeSubscribersAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        RangeReader read = (range, _, token) =>
            point.ReadAsync(range, token).Select(static item => new ScanItem(item.Key, item.Value, item.Revision));
        List<ScanItem> records = [];
        await foreach (Change item in point.ReadAsync(StreamStore.AllProviders, cancellationToken))
        {
            string provider = StreamStore.NameIn(item.Key.Span)!;
            KeyRange copy = KeyRange.OfKey(SubscriberCopy.KeyOf(provider));
            if (await point.ReadAsync(copy, cancellationToken).AnyAsync(cancellationToken)) continue;
            SiloRecord possible = await SubscriberCopy.FromCatalogAsync(read, provider, cancellationToken);
            records.Add(new ScanItem(SiloRecords.KeyOf(provider, SubscriberCopy.RestoredHost), possible.Encode(), 1));
            point.Warn?.Invoke(SubscriberCopy.DescribeMissing(provider));
        }

        return records;
    }

    /// <summary>Finds the scopes of a restore point's grains, and perhaps others.</summary>
    public static async Task<IEnumerable<StateScope>> FindScopesAsync(RestorePoint point, CancellationToken cancellationToken) =>
        (await point.FindAreasAsync(Rules, cancellationToken))
            .Select(static area => StateScope.Parse(Encoding.Latin1.GetBytes(area), out _)).OfType<StateScope>().Distinct();

    // The beginning of a state's or a reminder's key names its service and its key prefix.
    private static int AreaOf(ReadOnlySpan<byte> key) =>
        (key.StartsWith(StateScope.StatesRoot) || key.StartsWith(StateScope.RemindersRoot)) && key.IndexOf((byte)'{') is >= 0 and int tag
            ? tag + key[tag..].IndexOf((byte)'/') + 1
            : 0;
}
