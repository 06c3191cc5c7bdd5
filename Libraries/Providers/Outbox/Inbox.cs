using Quorleans.Clerk;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>Decides whether a state has handled an event. It has a key for each stream, so their number has no limit.</summary>
/// <remarks>It keeps the values that it has read or written. The transaction that stores an event's mark compares them.</remarks>
internal sealed class Inbox(QuorleansGrainStorage storage, StateKey key)
{
    private const int MostKeptStreams = 16_384;
    private readonly Dictionary<(QueueOutbox, StreamId), byte[]> _ranges = [];

    public IClerk Clerk => storage.Clerk;

    /// <summary>Whether a silo of version 0.5 may still need <see cref="Marks"/>.</summary>
    public bool CopiesMarks => storage.CopiesMarks();

    public StateKey Key => key;

    /// <summary>The value of <see cref="StateKey.Inbox"/>; empty if there is none.</summary>
    public byte[] Marks { get; set; } = [];

    /// <summary>The value of <see cref="KeyOf"/>; empty if there is none, or if it was not read.</summary>
    public byte[] this[Subscription subscription]
    {
        get => _ranges.GetValueOrDefault((subscription.Queue, subscription.Stream), []);
        set => _ranges[(subscription.Queue, subscription.Stream)] = value;
    }

    /// <summary>Plans the change that records an event as handled.</summary>
    /// <returns>Null if the event is handled.</returns>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public async Task<InboxChange?> PlanAsync(Subscription subscription, EventPosition position)
    {
        if (_ranges.Count > MostKeptStreams) _ranges.Clear();
        try
        {
            // Only the store may say that an event is handled, because a restore takes marks back.
            InboxChange change = new(this, subscription, position);
            if (this[subscription] is [_, ..] && await change.PlanAsync(isInGrain: true, CancellationToken.None)) return change;
            await ReadAsync(subscription, CancellationToken.None);
            return await change.PlanAsync(isInGrain: true, CancellationToken.None) ? change : null;
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot use the inbox of {key}: {e.Message}");
        }
    }

    /// <summary>The key of the ranges of a stream.</summary>
    public byte[] KeyOf(Subscription subscription) => [.. key.Inbox, (byte)'/', .. subscription.StreamHash];

    /// <summary>Reads both keys of a subscription.</summary>
    /// <returns>Whether a value has changed.</returns>
    public async Task<bool> ReadAsync(Subscription subscription, CancellationToken cancellationToken)
    {
        GetResult[] read = await Task.WhenAll(
            Clerk.GetAsync(key.Inbox, cancellationToken), Clerk.GetAsync(KeyOf(subscription), cancellationToken)).ConfigureAwait(false);
        bool isSame = read[0].Value.Span.SequenceEqual(Marks) && read[1].Value.Span.SequenceEqual(this[subscription]);
        (Marks, this[subscription]) = (read[0].Value.ToArray(), read[1].Value.ToArray());
        return !isSame;
    }
}
