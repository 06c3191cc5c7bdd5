using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Providers.Updates;

/// <summary>Sets the events aside that a grain with an <see cref="IAtomicState{TState}"/> would lose. One for each activation.</summary>
/// <remarks>Orleans reports a success for an event without a handler, and for one whose type is not the handler's.</remarks>
internal sealed partial class DeadLetters(IGrainContext grain)
{
    private const string Resume = "Each activation must call ResumeAsync, in OnSubscribed or OnActivateAsync.";
    private const string NoHandler = "The grain has no handler for this subscription. " + Resume;
    private const string Replaced = "The grain has no handler for this subscription, and has subscribed again after the event was sent. "
        + Resume + " Unsubscribe all but one of GetAllSubscriptionHandles().";

    private readonly Dictionary<QualifiedStreamId, Followed> _streams = [];

    /// <summary>For each atomic state, a function that opens its inbox.</summary>
    public List<Func<Inbox>> Inboxes { get; } = [];

    private IServiceProvider Services => grain.ActivationServices;

    public static DeadLetters Of(IGrainContext grain)
    {
        if (grain.GetComponent<DeadLetters>() is not { } letters) grain.SetComponent(letters = new(grain));
        return letters;
    }

    /// <summary>The instance that watches a delivery; null if none does. Timed events are watched in every grain.</summary>
    public static DeadLetters? For(IGrainContext? subscriber, StreamDelivery[] deliveries)
    {
        if (subscriber is null || subscriber.GrainId.IsClient()) return null;
        if (Array.Exists(deliveries, static one => one.IsTimed)) return Of(subscriber);
        return subscriber.GetComponent<DeadLetters>() is { Inboxes.Count: > 0 } letters ? letters : null;
    }

    /// <summary>Records that a subscription gets a handler with an inbox.</summary>
    public void Follow(Subscription subscription) => StreamOf(subscription).Add(subscription);

    /// <summary>Records that a new subscription gets all events that are sent from now on.</summary>
    public async Task NoteBeginAsync(Subscription subscription)
    {
        try
        {
            await subscription.Provider.Queues.SettleAsync(CancellationToken.None);
            long end = (await subscription.Queue.Log.ReadPositionsAsync(CancellationToken.None)).End.Sequence;
            StreamOf(subscription).Added = (subscription.Id, end);
        }
        catch (Exception e) when (e is ClerkException or QuorleansStorageException)
        {
            // The subscription exists, so the call must succeed. Without the position, more events are set aside, and none is lost.
        }
    }

    /// <summary>Runs a delivery, and sets its events aside if they have reached no handler.</summary>
    /// <returns>Whether it has taken care of such events. Otherwise the subscriber has none, or drops them.</returns>
    public async Task<bool> DeliverAsync(
        IIncomingGrainCallContext call, StreamDelivery[] deliveries, Func<IIncomingGrainCallContext, Task> invoke)
    {
        Guid id = ((GuidId)call.Request.GetArgument(0)!).Guid;
        QualifiedStreamId stream = (QualifiedStreamId)call.Request.GetArgument(1)!;
        int reads = deliveries[0].Reads;
        await invoke(call);
        Followed followed = StreamOf(stream);

        // A result is the subscriber's own position: it has a handler, and asks for other events.
        if (call.Result is null && deliveries[0].Reads == reads)
        {
            bool needsNone = followed.Latest is { } latest ? latest.Id == id : followed.HasHandler;
            if (!needsNone) await KeepUnhandledAsync(id, stream, followed, deliveries);
            return !needsNone;
        }

        followed.HasHandler = true;
        bool needsAll = followed.Latest is not null && !followed.IgnoresOtherTypes(id);
        if (call.Result is null && needsAll && deliveries.Any(static one => one.Skipped.Count > 0))
            followed.Writing = KeepSkippedAsync(followed.Writing, Open(id, stream, []), deliveries);

        // After a timeout, Orleans answers the repeated delivery itself. The queue must keep the event until its copy is stored.
        Task writing = followed.Writing;
        try
        {
            await writing;
        }
        finally
        {
            if (followed.Writing == writing) followed.Writing = Task.CompletedTask;
        }

        return needsAll;
    }

    /// <summary>Sets consecutive events aside. It outlasts an outage, because a repeated delivery would skip them.</summary>
    public async Task KeepAsync(
        Subscription subscription, EventPosition first, int count, string reason, Exception? cause = null, bool logsOnce = false)
    {
        while (true)
        {
            try
            {
                await subscription.Provider.SetAsideAsync(subscription, first, grain.GrainId, reason, cause, count, logsOnce);
                return;
            }
            catch (ClerkException e)
                when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull or ClerkError.MemoryFull)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }

    private async Task KeepSkippedAsync(Task previous, Subscription subscription, StreamDelivery[] deliveries)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        foreach (SkippedEvents skipped in deliveries.SelectMany(static one => one.Skipped))
        {
            await KeepAsync(subscription, skipped.First, skipped.Count, $"The event is {skipped.Actual?.ToString() ?? "null"}, but the "
                + $"handler takes {skipped.Expected}. To ignore other types, subscribe and resume with 'ignoreOtherTypes: true'.",
                logsOnce: true);
        }
    }

    private async Task KeepUnhandledAsync(Guid id, QualifiedStreamId stream, Followed followed, StreamDelivery[] deliveries)
    {
        StreamPubSubType type = Services.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>().Get(stream.ProviderName).PubSubType;
        IStreamPubSub registry = OrleansInternals.GetPubSub(Services, type);
        Guid[] current = OwnStreams.AddresseeOf(stream.StreamId) is not null
            ? [id]
            : [.. (await registry.GetAllSubscriptions(stream, grain.GrainId)).Select(static one => one.SubscriptionId)];

        // An event may be on its way while the grain unsubscribes. A timed one may have met a build without the subscription.
        if (!current.Contains(id) || Inboxes.Count == 0) deliveries = Array.FindAll(deliveries, static one => one.IsTimed);
        if (deliveries.Length == 0) return;
        bool isReplaced = current.Contains(followed.Added.Id);
        Subscription subscription = Open(id, stream, isReplaced ? [] : current);
        if (isReplaced && !followed.HasWarned)
        {
            followed.HasWarned = true;
            LogReplaced(BoundedLogger.Of<DeadLetters>(Services), grain.GrainId, stream.StreamId, current.Length);
        }

        foreach (StreamDelivery delivery in deliveries.Where(static one => one.Count > 0))
        {
            (long sequence, int index) = (delivery.First.Sequence, delivery.First.Index);
            if (isReplaced && await IsCoveredAsync(subscription.Queue.Log, sequence, followed.Added.After)) continue;

            // After a crash, the queue repeats events that an earlier activation has handled.
            int end = index + delivery.Count;
            while (index < end && await IsHandledAsync(subscription, new(sequence, index))) index++;
            if (index < end) await KeepAsync(subscription, new(sequence, index), end - index, isReplaced ? Replaced : NoHandler);
        }
    }

    // A grain that subscribes in each activation has a subscription from each. A copy of every event for all of them would fill the store.
    // So an event needs none if the newest subscription gets it, or if another old one has set it aside.
    private async Task<bool> IsCoveredAsync(QueueLog queue, long sequence, long after) => sequence > after
        ? await queue.ReadAsync(sequence - 1, sequence, 1, CancellationToken.None) is [var record] && record.Target == Guid.Empty
        : await queue.ListAsideAsync(sequence, sequence, CancellationToken.None)
            .AnyAsync(letter => letter.Error == Replaced && letter.Subscriber == grain.GrainId.ToString());

    private async Task<bool> IsHandledAsync(Subscription subscription, EventPosition position)
    {
        foreach (Func<Inbox> open in Inboxes.ToArray())
            if (await open().PlanAsync(subscription, position) is null) return true;
        return false;
    }

    private Subscription Open(Guid id, QualifiedStreamId stream, Guid[] beside)
    {
        StreamAdapter provider = (StreamAdapter)Services.GetRequiredKeyedService<IQueueAdapterFactory>(stream.ProviderName);
        return new(provider, stream.StreamId, rewinds: false, () => Task.FromResult(beside)) { Id = id };
    }

    private Followed StreamOf(Subscription subscription) =>
        StreamOf(new QualifiedStreamId(subscription.Provider.Name, subscription.Stream));

    private Followed StreamOf(QualifiedStreamId stream) => _streams.GetValueOrDefault(stream) ?? (_streams[stream] = new());

    [LoggerMessage(9115, LogLevel.Warning, "{Grain} has subscribed to {Stream} again instead of resuming, and has {Count} subscriptions. "
        + "Events that were sent before are set aside. Resume one of GetAllSubscriptionHandles(), and unsubscribe the others.")]
    private static partial void LogReplaced(ILogger logger, GrainId grain, StreamId stream, int count);

    /// <summary>The activation's use of one stream. Orleans lets it use a stream with only one type of events.</summary>
    private sealed class Followed
    {
        // The subscriptions before the latest one that ignore other types.
        private readonly List<Subscription> _filters = [];

        /// <summary>The last subscription that has got a handler from an atomic state; null if the stream has no such handler.</summary>
        public Subscription? Latest { get; private set; }

        /// <summary>Whether a handler has got events. Without <see cref="Latest"/>, the stream then keeps Orleans' behaviour.</summary>
        public bool HasHandler { get; set; }

        /// <summary>The last subscription that this activation has added, and the sequence number after which it gets all events.</summary>
        public (Guid Id, long After) Added { get; set; }

        public bool HasWarned { get; set; }

        public Task Writing { get; set; } = Task.CompletedTask;

        public void Add(Subscription subscription)
        {
            // A subscription has no id yet when it is added, so its successor removes the handlers that it has replaced.
            if (Latest is { } previous)
            {
                _filters.RemoveAll(one => one.Id == previous.Id && one.Id != Guid.Empty);
                if (previous.IgnoresOtherTypes) _filters.Add(previous);
            }

            Latest = subscription;
        }

        // A reentrant grain may get events before its new subscription has an id.
        public bool IgnoresOtherTypes(Guid id) => Latest!.Id == id
            ? Latest.IgnoresOtherTypes
            : _filters.Exists(one => one.Id == id) || (Latest.Id == Guid.Empty && Latest.IgnoresOtherTypes);
    }
}
