using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The queues of a stream provider, and the record of their number: <c>$streams/providers/SERVICE/PROVIDER</c>.</summary>
internal sealed class StreamStore
{
    private const string Providers = "$streams/providers/";
    private static readonly byte[] ProvidersPrefix = Encoding.ASCII.GetBytes(Providers);
    private readonly IClerk _clerk;
    private volatile bool _isCreated;

    /// <summary>Prepares the queues. It does not use the store, which is not available while silos start.</summary>
    /// <param name="clerk">A Clerk for system keys.</param>
    /// <param name="name">The result of <see cref="NameOf"/>.</param>
    /// <param name="queues">The number of queues.</param>
    /// <param name="time">The clock.</param>
    public StreamStore(IClerk clerk, string name, int queues, TimeProvider time)
    {
        (_clerk, Name, Time) = (clerk, name, time);
        Queues = [.. Enumerable.Range(0, queues).Select(queue => new QueueLog(clerk, name, queue, time))];
        Outboxes = [.. Enumerable.Range(0, queues).Select(queue => new QueueOutbox(clerk, this, queue))];
    }

    /// <summary>The keys for which <see cref="NameIn"/> returns a provider.</summary>
    public static KeyRange AllProviders => KeyRange.OfPrefix(ProvidersPrefix);

    /// <summary>The escaped <c>SERVICE/PROVIDER</c>.</summary>
    public string Name { get; }

    /// <summary>The name and the number of queues, which together decide the keys of a stream.</summary>
    public string Layout => field ??= FormattableString.Invariant($"{Name}/{Queues.Count}");

    /// <summary>Whether the store is known to have this number of queues.</summary>
    public bool IsCreated => _isCreated;

    /// <summary>Whether its process has changed to the stored number of queues.</summary>
    public bool IsReplaced { get; set; }

    /// <summary>Receives the stored number of queues before an operation fails because of it.</summary>
    public Action<int>? Differs { get; init; }

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; }

    /// <summary>The queues, by their numbers.</summary>
    public IReadOnlyList<QueueLog> Queues { get; }

    /// <summary>The outbox of each queue.</summary>
    public IReadOnlyList<QueueOutbox> Outboxes { get; }

    /// <summary>The name of a provider in keys.</summary>
    public static string NameOf(string serviceId, string provider) =>
        $"{Encoding.ASCII.GetString(KeyText.Escape(serviceId))}/{Encoding.ASCII.GetString(KeyText.Escape(provider))}";

    /// <summary>The application's name of the provider in a text that begins with a result of <see cref="NameOf"/>.</summary>
    public static string ProviderIn(string name) => Uri.UnescapeDataString(name.Split('/')[1]);

    /// <summary>The provider whose number of queues a key holds; null for any other key.</summary>
    public static string? NameIn(ReadOnlySpan<byte> key) =>
        key.StartsWith(ProvidersPrefix) ? Encoding.ASCII.GetString(key[ProvidersPrefix.Length..]) : null;

    /// <summary>Reads a stored number of queues.</summary>
    public static int Parse(ReadOnlySpan<byte> value) => int.Parse(value, CultureInfo.InvariantCulture);

    /// <summary>Lists the providers that have been written to.</summary>
    public static async IAsyncEnumerable<StreamStore> ListAsync(
        IClerk clerk, TimeProvider time, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = ProvidersPrefix };
        await foreach (ScanItem item in clerk.ScanAllAsync(request, cancellationToken).ConfigureAwait(false))
            yield return new StreamStore(clerk, NameIn(item.Key.Span)!, Parse(item.Value.Span), time);
    }

    /// <summary>Records the number of queues before the first append. An idle provider writes nothing, so a restore finds no key.</summary>
    /// <exception cref="QuorleansStorageException">The provider has another number of queues.</exception>
    public async ValueTask CreateAsync(CancellationToken cancellationToken)
    {
        if (_isCreated) return;
        string key = Providers + Name;
        Txn create = Txn.Of(Do.PutIfAbsent(key, Queues.Count.ToString(CultureInfo.InvariantCulture)), Do.Get(key));
        Compare(Parse((await _clerk.TransactAsync(create, cancellationToken).ConfigureAwait(false)).Steps[1].Value.Span));
        // A silo checks the number when one of its queues exists, and every number of queues includes the first.
        await Queues[0].CreateAsync(cancellationToken).ConfigureAwait(false);
        _isCreated = true;
    }

    /// <summary>Checks the number of queues.</summary>
    /// <exception cref="QuorleansStorageException">The provider has another number of queues.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (_isCreated) return;
        GetResult stored = await _clerk.GetAsync(Providers + Name, cancellationToken).ConfigureAwait(false);
        if (stored.Found) Compare(Parse(stored.Value.Span));
    }

    /// <summary>Waits until the number of queues is stored. If it matches, later checks need no read.</summary>
    public async Task<int> AwaitCountAsync(CancellationToken cancellationToken)
    {
        WatchRequest record = new() { Key = Encoding.ASCII.GetBytes(Providers + Name), Start = WatchStart.State };
        WatchEvent found = await _clerk.Watch(record)
            .FirstAsync(static one => one.Kind is WatchEventKind.State or WatchEventKind.Put, cancellationToken).ConfigureAwait(false);
        int stored = Parse(found.Value.Span);
        if (stored == Queues.Count) _isCreated = true;
        return stored;
    }

    private void Compare(int stored)
    {
        if (stored == Queues.Count) return;
        Differs?.Invoke(stored);
        throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
            $"The stream provider {Name} has {stored} queues in the store, but Queues = {Queues.Count} in this process. Another number "
            + $"would strand and reorder events. Set Queues = {stored}, or add a provider with a new name.");
    }
}
