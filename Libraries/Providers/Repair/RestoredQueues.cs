using Quorleans.Clerk;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Providers.Repair;

/// <summary>Keeps running silos from reading or changing the queues of streams until a restore has written all its items.</summary>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="store">Writes the restore's items.</param>
internal sealed class RestoredQueues(IClerk clerk, IStoreFiller store, Action<string> warn)
{
    private readonly Dictionary<string, Restored> _queues = [];

    // The backup's providers, each with the classes of its subscribers if the backup has them.
    private readonly Dictionary<string, SiloRecord?> _subscribers = [];

    /// <summary>Compares an item that is a provider's number of queues with the store.</summary>
    /// <returns>The reason to refuse the backup; null if the item fits, or is of another kind.</returns>
    public static async ValueTask<string?> FindConflictAsync(
        IClerk clerk, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (StreamStore.NameIn(key.Span) is not { } provider) return null;
        GetResult stored = await clerk.GetAsync(key, cancellationToken);
        if (!stored.Found || stored.Value.Span.SequenceEqual(value.Span)) return null;
        int count = StreamStore.Parse(value.Span);
        return $"the stream provider {provider} has {StreamStore.Parse(stored.Value.Span)} queues in the store, but {count} in the backup. "
            + $"Another number would strand events. Restore the backup into a new cluster with Queues = {count}";
    }

    /// <summary>Sees each item before it is written, and stops the reader of its queue.</summary>
    /// <returns>Whether the item is held back for <see cref="CompleteAsync"/>.</returns>
    public async ValueTask<bool> TryTakeAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (SubscriberCopy.ProviderIn(key.Span) is { } copied)
        {
            _subscribers[copied] = SiloRecord.Decode(value.Span);
            return true;
        }

        if (StreamStore.NameIn(key.Span) is { } provider) _subscribers.TryAdd(provider, null);
        if (QueueKeys.BeginningOf(key.Span) is not { } beginning) return false;
        if (!_queues.TryGetValue(beginning, out Restored? queue))
        {
            _queues[beginning] = queue = new Restored(new QueueKeys(beginning));
            // A new queue has no reader before it has a tail.
            if (store.Replaces) await clerk.PutAsync(queue.Keys.State, QueueHead.Restoring, cancellationToken);
        }

        queue.HasTrimmed |= key.Span.SequenceEqual(queue.Keys.Trimmed);
        if (!key.Span.SequenceEqual(queue.Keys.Tail)) return key.Span.SequenceEqual(queue.Keys.State);
        queue.Tail = value.ToArray();
        return true;
    }

    /// <summary>Lets the silos deliver. The events and their subscriptions must be complete by then.</summary>
    public async Task CompleteAsync(CancellationToken cancellationToken)
    {
        foreach ((string provider, SiloRecord? saved) in _subscribers) await RestoreSubscribersAsync(provider, saved, cancellationToken);

        // A reader must find the tail and the state that belongs to it, whichever of the two it waits for.
        if (!store.Replaces) await OpenAsync(cancellationToken);
        await store.FillAsync(
            async () =>
            {
                foreach (Restored queue in _queues.Values)
                {
                    // The backup of a full store may have no such position. The store's own could lie after the backup's backlog.
                    if (store.Replaces && !queue.HasTrimmed) await clerk.DeleteAsync(queue.Keys.Trimmed, cancellationToken);
                    if (queue.Tail is { } tail) await store.AddAsync(queue.Keys.Tail, tail, timeToLiveMs: null, cancellationToken);
                }
            });
        if (store.Replaces) await OpenAsync(cancellationToken);
    }

    /// <summary>Lets the readers continue. A restore that cannot be completed calls only this.</summary>
    public Task OpenAsync(CancellationToken cancellationToken) => store.FillAsync(
        async () =>
        {
            foreach (Restored queue in _queues.Values)
                await store.AddAsync(queue.Keys.State, QueueHead.Open, timeToLiveMs: null, cancellationToken);
        });

    private async Task RestoreSubscribersAsync(string provider, SiloRecord? saved, CancellationToken cancellationToken)
    {
        SubscriberCopy copy = new(clerk, provider);
        if (saved is not null)
        {
            await copy.RestoreAsync(saved, cancellationToken);
            await copy.SaveAsync(cancellationToken);
            return;
        }

        // A cluster that has used the provider knows its subscribers better than the catalog does.
        if (await copy.ReadAsync(cancellationToken) is not null) return;
        SiloRecord possible = await SubscriberCopy.FromCatalogAsync(RangeReaders.Of(clerk), provider, cancellationToken);
        if (possible.Classes.Count > 0) await copy.RestoreAsync(possible, cancellationToken);
        warn(SubscriberCopy.DescribeMissing(provider));
    }

    private sealed record Restored(QueueKeys Keys)
    {
        public byte[]? Tail { get; set; }

        public bool HasTrimmed { get; set; }
    }
}
