using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>The unsaved events of a state in an activation. A write stores them, and a read drops them.</summary>
internal sealed class Mailbox
{
    // Together with a state of 1 MiB and the inbox, they fit into one transaction.
    private const int MostEvents = 500, MostBytes = 512 << 10;

    // A grain finds its mailbox by its IPersistentState, and the provider by its IGrainState.
    private static readonly ConditionalWeakTable<object, Mailbox> All = [];
    private static volatile bool s_isUsed;
    private readonly Lock _lock = new();
    private readonly List<OutboxEvent> _events = [];
    private readonly IServiceProvider _services;
    private readonly QuorleansGrainStorage _storage;
    private readonly OutboxOrder _order;
    private readonly Action _invalidate;
    private volatile bool _isInvalid;

    private Mailbox(IGrainContext grain, QuorleansGrainStorage storage, string name, IStorage state, Action invalidate)
    {
        (_services, _storage, _invalidate) = (grain.ActivationServices, storage, invalidate);
        Key = storage.KeyOf(grain.GrainId, name);
        _order = OutboxOrder.Of(grain, Key);
        Inbox = new Inbox(storage.Clerk, Key, state, this);
    }

    /// <summary>The state's key.</summary>
    public StateKey Key { get; }

    /// <summary>The events that the state has handled.</summary>
    public Inbox Inbox { get; }

    /// <summary>Whether the state refuses writes until it is read again.</summary>
    public bool IsInvalid => _isInvalid;

    /// <summary>Finds or creates the mailbox of a state.</summary>
    /// <exception cref="NotSupportedException">Another provider stores the state.</exception>
    public static Mailbox For<T>(IPersistentState<T> state)
    {
        if (All.TryGetValue(state, out Mailbox? known)) return known;
        (IGrainContext grain, var provider, string name, IGrainState<T> holder) = StateBridge<T>.Of(state);
        QuorleansGrainStorage storage = provider as QuorleansGrainStorage ?? (provider as MigratingGrainStorage)?.Own
            ?? throw new NotSupportedException($"The state '{name}' of {grain.GrainId} is stored by {provider.GetType().Name}, which "
                + "cannot commit events with it. Outbox and inbox need a provider from UseQuorleans or AddQuorleansGrainStorage.");
        Mailbox mailbox = new(grain, storage, name, state, () => holder.ETag = StateETag.Invalidated);
        s_isUsed = true;
        All.Add(state, mailbox);
        All.Add(holder, mailbox);
        return mailbox;
    }

    /// <summary>The mailbox of the object that a provider gets; null if its grain uses neither outbox nor inbox.</summary>
    public static Mailbox? Find(object holder) => s_isUsed && All.TryGetValue(holder, out Mailbox? found) ? found : null;

    /// <summary>Finds a stream provider whose queues are in the state's store.</summary>
    /// <exception cref="NotSupportedException">It is of another kind, or uses another store.</exception>
    public StreamAdapter FindProvider(string name)
    {
        if (_services.GetKeyedService<IQueueAdapterFactory>(name) is not StreamAdapter provider)
        {
            throw new NotSupportedException($"The stream provider '{name}' keeps its events outside the store, so they cannot be "
                + $"committed with {Key}. Outbox and inbox need a provider from AddQuorleansStreams.");
        }

        return Equals(provider.ClerkKey, _storage.ClerkKey) ? provider : throw new NotSupportedException(
            $"The stream provider '{name}' and the provider of {Key} use different stores. Outbox and inbox need the same ClerkKey.");
    }

    /// <summary>Adds an event to the next write.</summary>
    public void Add<T>(string providerName, StreamId stream, T item)
    {
        try
        {
            StreamAdapter provider = FindProvider(providerName);
            OutboxEvent added = new(provider.QueueOf(stream), provider.Encode(stream, [item], RequestContext.Entries));
            lock (_lock)
            {
                int bytes = _events.Sum(static one => one.Record.Value.Length) + added.Record.Value.Length;
                if (_events.Count == MostEvents || bytes > MostBytes)
                {
                    throw new QuorleansStorageException(
                        bytes > MostBytes ? ClerkError.ValueTooLarge : ClerkError.TransactionTooLarge, OperationOutcome.DidNotHappen,
                        $"Cannot add an event to the outbox of {Key}: the write would have {_events.Count + 1} events with {bytes} bytes, "
                        + $"and the limits are {MostEvents} and {MostBytes}. Spread the events over several writes, or send keys only.");
                }

                _events.Add(added);
            }
        }
        catch
        {
            // The state in memory may already have the change that this event was to announce.
            Invalidate();
            throw;
        }
    }

    /// <summary>Returns the mail for a write whose state is serialized in the same turn; null if there is none.</summary>
    public Mail? Collect()
    {
        // A write that was in flight has replaced the invalid ETag with its own.
        if (_isInvalid) _invalidate();
        lock (_lock) return _events.Count == 0 && Inbox.Change is null ? null : new Mail(this, _order, [.. _events], Inbox.Change);
    }

    /// <summary>Forgets the events that a write has stored.</summary>
    public void Remove(IReadOnlyCollection<OutboxEvent> written)
    {
        lock (_lock) _events.RemoveRange(0, Math.Min(written.Count, _events.Count));
    }

    /// <summary>Drops the unsaved events, because a read has replaced the state.</summary>
    public void Reset()
    {
        lock (_lock) _events.Clear();
        _order.Reset();
        _isInvalid = false;
    }

    /// <summary>Makes the state refuse writes until it is read again.</summary>
    public void Invalidate()
    {
        _isInvalid = true;
        _invalidate();
    }
}

/// <summary>An event, and the outbox of its stream's queue.</summary>
internal sealed record OutboxEvent(QueueOutbox Queue, StreamRecord Record);
