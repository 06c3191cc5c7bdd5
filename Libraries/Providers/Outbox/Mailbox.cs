using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>The unsaved events of a state in an activation. A write stores them, and a read drops them.</summary>
internal sealed class Mailbox(IGrainContext grain, QuorleansGrainStorage storage, StateKey key)
{
    /// <summary>The bytes of one event, and of all unsaved ones, at most.</summary>
    public const int MostEventBytes = 512 << 10, MostBytes = 256 << 20;

    private readonly OutboxOrder _order = OutboxOrder.Of(grain, key);
    private readonly List<OutboxEvent> _events = [];
    private KeyValueLimits? _limits;
    private long _bytes;

    /// <summary>The number of unsaved events.</summary>
    public int Count => _events.Count;

    /// <summary>Their bytes.</summary>
    public long Bytes => _bytes;

    /// <summary>Finds a stream provider whose queues are in the state's store.</summary>
    /// <exception cref="NotSupportedException">It is of another kind, or uses another store.</exception>
    public StreamAdapter FindProvider(string name)
    {
        if (grain.ActivationServices.GetKeyedService<IQueueAdapterFactory>(name) is not StreamAdapter provider)
        {
            throw new NotSupportedException($"The stream provider '{name}' keeps its events outside the store, so they cannot be "
                + $"committed with {key}. Outbox and inbox need a provider from AddQuorleansStreams.");
        }

        return Equals(provider.ClerkKey, storage.ClerkKey) ? provider : throw new NotSupportedException(
            $"The stream provider '{name}' and the provider of {key} use different stores. Outbox and inbox need the same ClerkKey.");
    }

    /// <summary>Prepares the handling of a stream's events.</summary>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    public Subscription Follow<TEvent>(string provider, StreamId stream, bool rewinds) => new(
        FindProvider(provider), stream, rewinds,
        async () =>
        [
            .. (await grain.ActivationServices.GetRequiredKeyedService<IStreamProvider>(provider).GetStream<TEvent>(stream)
                .GetAllSubscriptionHandles()).Select(static handle => handle.HandleId),
        ]);

    /// <summary>Adds an event to the next write.</summary>
    /// <param name="at">The time of a timed event; null for any other.</param>
    public void Add<T>(string providerName, StreamId stream, T item, DateTimeOffset? at)
    {
        StreamAdapter provider = FindProvider(providerName);
        StreamRecord record;
        using (StreamTracing.StartCreate(providerName, stream)) record = provider.Encode(stream, [item], RequestContext.Entries);
        if (record.Value.Length > MostEventBytes)
        {
            throw new QuorleansStorageException(ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen, "Cannot add an event to the "
                + $"outbox of {key}: it has {record.Value.Length} bytes, and the limit is {MostEventBytes}. Send a key instead.");
        }

        if (_bytes + record.Value.Length > MostBytes)
        {
            throw new QuorleansStorageException(ClerkError.TransactionTooLarge, OperationOutcome.DidNotHappen, "Cannot add an event to the "
                + $"outbox of {key}: its {Count} unsaved events have {_bytes} bytes, and the limit is {MostBytes}. Write earlier.");
        }

        long? dueMs = null;
        if (at is { } time)
        {
            RequireTimedEvents();
            dueMs = TimedOutbox.ToDueMs(time);
            record = record.AsTimed();
            record.Postpone(dueMs.Value);
        }

        Add(new OutboxEvent(provider, record) { DueMs = dueMs });
    }

    /// <summary>Returns the mail with the oldest events, for a state that is serialized in the same turn.</summary>
    public Mail Collect(int count, InboxChange? mark) => new(
        storage.Clerk, _limits ??= grain.ActivationServices.GetLimits(storage.ClerkKey), _order, [.. _events[..count]], mark);

    /// <summary>Forgets events, by default the oldest ones.</summary>
    public void Remove(int count, int first = 0)
    {
        for (int i = first; i < first + count; i++) _bytes -= _events[i].Record.Value.Length;
        _events.RemoveRange(first, count);
    }

    /// <summary>Drops all events, because a read has replaced the state.</summary>
    public void Reset()
    {
        Remove(Count);
        _order.Reset();
    }

    /// <summary>The events, for a migration of the activation.</summary>
    public (string Provider, byte[] Record)[] Export() => [.. _events.Select(static one => (one.Provider.Name, one.Record.Value))];

    /// <summary>The <see cref="OutboxEvent.DueMs"/> of each event; null if none is timed.</summary>
    public long?[]? ExportTimes() =>
        _events.Exists(static one => one.DueMs is not null) ? [.. _events.Select(static one => one.DueMs)] : null;

    /// <summary>Adds the results of <see cref="Export"/> and <see cref="ExportTimes"/>.</summary>
    /// <returns>False if this silo lacks a stream provider.</returns>
    public bool TryImport((string Provider, byte[] Record)[] events, long?[]? times)
    {
        foreach ((int index, (string name, byte[] record)) in events.Index())
        {
            if (grain.ActivationServices.GetKeyedService<IQueueAdapterFactory>(name) is not StreamAdapter provider) return false;
            Add(new OutboxEvent(provider, StreamRecord.Decode(0, record)) { DueMs = times?[index] });
        }

        return true;
    }

    // The error counts as an outage, so a handler's event is repeated until the upgrade ends, and becomes no dead letter.
    private void RequireTimedEvents()
    {
        IClusterManifestProvider manifests = grain.ActivationServices.GetRequiredService<IClusterManifestProvider>();
        if (EarlierWriters.FindWithoutTimedEvents(manifests.Current) is not { } silo) return;
        throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen, $"Cannot add a timed event to the outbox of "
            + $"{key}: the silo {silo} runs a version of Quorleans before 0.9, which cannot deliver it. Upgrade all silos first.");
    }

    private void Add(OutboxEvent added)
    {
        _events.Add(added);
        _bytes += added.Record.Value.Length;
    }
}

/// <summary>An unsaved event.</summary>
internal sealed record OutboxEvent(StreamAdapter Provider, StreamRecord Record)
{
    /// <summary>The time of a timed event, in milliseconds since 1970; null for any other.</summary>
    public long? DueMs { get; init; }
}
