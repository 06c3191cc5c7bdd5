using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Carries the classes of all <see cref="SiloRecords"/> through a restore, in <c>$subscribers/{SERVICE/PROVIDER}</c>.</summary>
/// <remarks>
/// After a restore, the copy becomes the record of the made-up host <see cref="RestoredHost"/>. Events wait for its classes as for those of
/// any silo that is down. A class leaves that record when a real silo has recorded it, whatever that silo's host name is.
/// </remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="provider">The escaped <c>SERVICE/PROVIDER</c>.</param>
internal sealed class SubscriberCopy(IClerk clerk, string provider)
{
    /// <summary>No real host has this name, because it has no port.</summary>
    public const string RestoredHost = "restored";

    private const string AllNamespaces = "*";
    private readonly byte[] _key = KeyOf(provider);
    private readonly byte[] _restoredKey = SiloRecords.KeyOf(provider, RestoredHost);

    public static byte[] KeyOf(string provider) => [.. KeyFamilies.Subscribers.Prefix, .. Encoding.ASCII.GetBytes($"{{{provider}}}")];

    /// <summary>The provider whose copy a key holds; null for any other key.</summary>
    public static string? ProviderIn(ReadOnlySpan<byte> key) =>
        key.StartsWith(KeyFamilies.Subscribers.Prefix) ? Encoding.ASCII.GetString(ShardFunction.TagOf(key)) : null;

    /// <summary>Replaces a copy that is missing, as before version 0.9: any grain type in the catalog may subscribe to anything.</summary>
    public static async Task<SiloRecord> FromCatalogAsync(RangeReader read, string provider, CancellationToken cancellationToken)
    {
        byte[] grains = Encoding.ASCII.GetBytes($"{{{provider.Split('/')[0]}/}}/grain/");
        Dictionary<string, string[]> classes = [];
        await foreach (ScanItem item in read(KeyFamilies.Shapes.Range, RangeReaders.All, cancellationToken).ConfigureAwait(false))
        {
            int start = item.Key.Span.IndexOf(grains);
            if (start < 0) continue;
            string type = Encoding.UTF8.GetString(KeyText.Unescape(item.Key.Span[(start + grains.Length)..]));
            classes[type] = [AllNamespaces];
        }

        return SiloRecord.Of(classes);
    }

    /// <summary>The warning for a restore that has used <see cref="FromCatalogAsync"/>.</summary>
    public static string DescribeMissing(string provider) =>
        $"the subscribers of the stream provider {provider} were not saved, as before version 0.9. Events wait for each grain class with "
        + "a state, until a silo has it or `streams forget` names it. A subscriber without a state misses events until its silo runs.";

    /// <summary>Reads the copy; null if there is none.</summary>
    public async Task<SiloRecord?> ReadAsync(CancellationToken cancellationToken)
    {
        GetResult stored = await clerk.GetAsync(_key, cancellationToken).ConfigureAwait(false);
        return stored.Found ? SiloRecord.Decode(stored.Value.Span) : null;
    }

    /// <summary>Makes the copy equal to the records. Several silos may do so at once, so each reads again after its write.</summary>
    public async Task SaveAsync(CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = SiloRecords.KeyOf(provider, host: "") };
        while (true)
        {
            GetResult stored = await clerk.GetAsync(_key, cancellationToken).ConfigureAwait(false);
            List<ScanItem> all = await clerk.ScanAllAsync(request, cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);
            byte[] copy = SiloRecord.Of(all.SelectMany(static item => SiloRecord.Decode(item.Value.Span).Classes)).Encode();
            if (all.Count == 0 || stored.Value.Span.SequenceEqual(copy)) return;
            await clerk.CompareAndSetAsync(_key, stored.Version, copy, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Adds classes to the record of <see cref="RestoredHost"/>.</summary>
    public async Task RestoreAsync(SiloRecord saved, CancellationToken cancellationToken)
    {
        for (bool isStored = false; !isStored;)
        {
            GetResult stored = await clerk.GetAsync(_restoredKey, cancellationToken).ConfigureAwait(false);
            Dictionary<string, string[]> earlier = stored.Found ? SiloRecord.Decode(stored.Value.Span).Classes : [];
            byte[] both = SiloRecord.Of(saved.Classes.Concat(earlier)).Encode();
            isStored = (await clerk.CompareAndSetAsync(_restoredKey, stored.Version, both, cancellationToken).ConfigureAwait(false))
                .Succeeded;
        }
    }

    /// <summary>The version of the record of <see cref="RestoredHost"/>; 0 if there is none.</summary>
    public async Task<long> ReadRestoredVersionAsync(CancellationToken cancellationToken) =>
        (await clerk.GetAsync(_restoredKey, cancellationToken).ConfigureAwait(false)).Version;

    /// <summary>Removes the classes of real silos from the record of <see cref="RestoredHost"/>, unless that has changed.</summary>
    public Task ReleaseAsync(IReadOnlyDictionary<string, (SiloRecord Record, long Version)> all, CancellationToken cancellationToken)
    {
        if (!all.TryGetValue(RestoredHost, out var restored)) return Task.CompletedTask;
        IEnumerable<string> returned = all.Where(static one => one.Key != RestoredHost).SelectMany(one => one.Value.Record.Classes.Keys);
        SiloRecord rest = SiloRecord.Of(restored.Record.Classes.ExceptBy(returned, static one => one.Key));
        bool isEmpty = rest.Classes.Count == 0;
        if (!isEmpty && rest.Classes.Count == restored.Record.Classes.Count) return Task.CompletedTask;
        Txn release = Txn.If(When.Version(_restoredKey, CompareOperator.Equal, restored.Version))
            .Then(isEmpty ? Do.Delete(_restoredKey) : Do.Put(_restoredKey, rest.Encode()));
        return clerk.TransactAsync(release, cancellationToken);
    }
}
