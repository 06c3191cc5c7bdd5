using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>The grain classes of the silo that ran last on a host and port.</summary>
/// <param name="Silo">The silo's address.</param>
/// <param name="Classes">Each grain type, with the namespace patterns of its implicit subscriptions.</param>
internal sealed record SiloRecord(string Silo, Dictionary<string, string[]> Classes)
{
    /// <summary>A record of no silo, with all classes and patterns of some others. Equal classes give equal bytes.</summary>
    public static SiloRecord Of(IEnumerable<KeyValuePair<string, string[]>> classes) => new(
        SiloAddress.Zero.ToParsableString(),
        classes.GroupBy(static one => one.Key).OrderBy(static same => same.Key, StringComparer.Ordinal).ToDictionary(
            static same => same.Key,
            static same => same.SelectMany(static one => one.Value).Distinct().Order(StringComparer.Ordinal).ToArray()));

    public static SiloRecord Decode(ReadOnlySpan<byte> value) => JsonSerializer.Deserialize<SiloRecord>(value, OwnJson.Web)!;

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, OwnJson.Web);
}

/// <summary>The records of a provider's silos: <c>$members/streams/{SERVICE/PROVIDER}/HOST</c>.</summary>
/// <remarks>Backups and the archive omit this prefix, and have a <see cref="SubscriberCopy"/> instead.</remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="provider">The escaped <c>SERVICE/PROVIDER</c>.</param>
internal sealed class SiloRecords(IClerk clerk, string provider)
{
    private readonly byte[] _prefix = KeyOf(provider, host: "");

    /// <summary>The key of a host's record.</summary>
    public static byte[] KeyOf(string provider, string host) =>
        [.. KeyFamilies.Members.Prefix, .. Encoding.ASCII.GetBytes($"streams/{{{provider}}}/"), .. KeyText.Escape(host)];

    /// <summary>Returns all records by their hosts, and again after each change.</summary>
    public async IAsyncEnumerable<IReadOnlyDictionary<string, (SiloRecord Record, long Version)>> WatchAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Dictionary<string, (SiloRecord, long)> all = [];
        bool isReady = false;
        IWatch watch = clerk.Watch(new WatchRequest { Prefix = _prefix, Start = WatchStart.State, RestartsWhenBehind = true });
        await foreach (WatchEvent change in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind == WatchEventKind.Restart) (all, isReady) = ([], false);
            else if (change.Kind == WatchEventKind.Ready) isReady = true;
            else if (change.Kind == WatchEventKind.Delete) all.Remove(HostOf(change.Key.Span));
            else all[HostOf(change.Key.Span)] = (SiloRecord.Decode(change.Value.Span), change.Version);
            if (isReady) yield return all;
        }
    }

    /// <summary>Lists the silos that have had the provider last, also ended ones.</summary>
    public IAsyncEnumerable<SiloAddress> ListSilosAsync(CancellationToken cancellationToken) => clerk
        .ScanAllAsync(new ScanRequest { Prefix = _prefix }, cancellationToken)
        .Select(static item => SiloAddress.FromParsableString(SiloRecord.Decode(item.Value.Span).Silo));

    /// <summary>Replaces the record of a host.</summary>
    /// <returns>Its version.</returns>
    public Task<long> PutAsync(string host, SiloRecord record, CancellationToken cancellationToken) =>
        clerk.PutAsync(KeyOf(host), record.Encode(), cancellationToken);

    /// <summary>Deletes the record of a host, unless it has changed.</summary>
    public Task DeleteAsync(string host, long version, CancellationToken cancellationToken) => clerk.TransactAsync(
        Txn.If(When.Version(KeyOf(host), CompareOperator.Equal, version)).Then(Do.Delete(KeyOf(host))), cancellationToken);

    /// <summary>Removes a grain class from all records. A running silo that has the class adds it again.</summary>
    /// <returns>Whether a record had it.</returns>
    public async Task<bool> ForgetAsync(string grainType, CancellationToken cancellationToken)
    {
        bool isFound = false;
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = _prefix }, cancellationToken).ConfigureAwait(false))
        {
            SiloRecord record = SiloRecord.Decode(item.Value.Span);
            if (!record.Classes.Remove(grainType)) continue;
            isFound = true;
            // If the version differs, a silo has just written its own classes.
            await clerk.CompareAndSetAsync(item.Key, item.Version, record.Encode(), cancellationToken).ConfigureAwait(false);
        }

        return isFound;
    }

    private byte[] KeyOf(string host) => KeyOf(provider, host);

    private string HostOf(ReadOnlySpan<byte> key) => Encoding.UTF8.GetString(KeyText.Unescape(key[_prefix.Length..]));
}
