using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Providers.Streams;

/// <summary>Connects Orleans' persistent stream runtime with the queues of one provider.</summary>
/// <remarks>
/// A producer's <see cref="QueueWriter"/> appends records to a <see cref="QueueLog"/> in the store. On the silo that Orleans has given
/// the queue, a <see cref="QueueReceiver"/> reads them into a <see cref="QueueCache"/>. Orleans' pulling agent takes them from there with
/// a <see cref="StreamCursor"/> for each subscription, and <see cref="StreamCallFilter"/> tells the cursor how each delivery ended. A
/// <see cref="QueueKeeper"/> stores the position up to which all cursors have delivered, and deletes records after their retention. A
/// <see cref="StreamRegistrar"/> gives the agent the subscribers of each stream.
/// </remarks>
internal sealed partial class StreamAdapter : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IStreamFailureHandler, IDisposable
{
    private readonly ConcurrentDictionary<(GrainType Subscriber, string Error), bool> _loggedErrors = [];
    private readonly ConcurrentDictionary<QueueId, QueueReceiver> _receivers = [];
    private readonly QuorleansStreamOptions _options;
    private readonly StreamPullingAgentOptions _agent;
    private readonly InboxSweeper _inboxes;
    private readonly Serializer _serializer;
    private readonly IServiceProvider _services;
    private readonly ILogger _logger;
    private readonly int _maxValueBytes;

    private StreamAdapter(IServiceProvider services, string name)
    {
        (Name, _services) = (name, services);
        _options = services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(name);
        _agent = services.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(name);
        Queues = new ProviderQueues(services, name, _options);
        _maxValueBytes = services.GetLimits(_options.ClerkKey).MaxValueBytes;
        _inboxes = new InboxSweeper(services.GetClerk(_options.ClerkKey), Store.Time);
        _serializer = services.GetRequiredService<Serializer>();
        _logger = new BoundedLogger(services.GetRequiredService<ILogger<StreamAdapter>>(), TimeProvider.System);
    }

    /// <inheritdoc/>
    public string Name { get; }

    /// <inheritdoc/>
    public bool IsRewindable => true;

    /// <inheritdoc/>
    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    /// <inheritdoc/>
    public bool ShouldFaultSubsriptionOnError => false;

    /// <summary>The key of the store's Clerk; null for the default one.</summary>
    public object? ClerkKey => _options.ClerkKey;

    public ProviderQueues Queues { get; }

    private StreamStore Store => Queues.Store;

    /// <summary>Creates the adapter of a provider.</summary>
    public static IQueueAdapterFactory Create(IServiceProvider services, string name) => new StreamAdapter(services, name);

    /// <inheritdoc/>
    public Task<IQueueAdapter> CreateAdapter() => Task.FromResult<IQueueAdapter>(this);

    /// <inheritdoc/>
    public IQueueAdapterCache GetQueueAdapterCache() => this;

    /// <inheritdoc/>
    public IStreamQueueMapper GetStreamQueueMapper() => Queues;

    /// <inheritdoc/>
    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult<IStreamFailureHandler>(this);

    /// <inheritdoc/>
    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        // An agent creates its cache and then its receiver, each time it takes the queue.
        IGrainContext agent = _services.GetRequiredService<IGrainContextAccessor>().GrainContext;
        Signal work = new(Store.Time);
        QueueCache cache = new(_services.GetRequiredService<EventReader>(), Store.Time, work)
        {
            DeliversSingly = _agent.BatchContainerBatchSize <= 1,
        };
        int number = (int)queueId.GetNumericId();
        StreamStore store = Store;
        QueueOutbox outbox = store.Outboxes[number];
        IClerk clerk = _services.GetClerk(ClerkKey);
        KeyValueLimits limits = _services.GetLimits(ClerkKey);
        TimeProvider calendar = _services.GetCalendar();
        _receivers[queueId] = new QueueReceiver(store, number, _options, work, _inboxes, _logger)
        {
            Provider = Name, Agent = agent, Cache = cache, InactivityPeriod = _agent.StreamInactivityPeriod,
            Registrar = new StreamRegistrar(_services, Name, agent, cache, Store.Time, _logger),
            Loops = _services.GetService<BackgroundLoops>(), Producers = number == 0 ? new ProducerSweeper(_services, Name) : null,
            Abandoned = new AbandonedDeadlines(Name, clerk, outbox, cache, store.Time, _logger),
            Relays = new($"the outbox of {outbox}", outbox.Prefix, clerk, NewRelay, store.Time, _logger),
            TimedRelays = new($"the timed events of {outbox}", outbox.Timed.Prefix, clerk, NewTimedRelay, store.Time, _logger)
            {
                DueMsOf = TimedOutbox.DueMsOf,
            },
        };
        return cache;

        OutboxRelay NewRelay(RelayShards shards) => new(outbox, limits, store.Time) { Shards = shards };

        TimedRelay NewTimedRelay(RelayShards shards) => new(outbox, limits, store.Time)
        {
            Shards = shards, Calendar = calendar, Progress = () => (cache.Read, cache.Progress.Delivered.Sequence),
            IsReaderFull = () => cache.HasTooManyUntaken,
        };
    }

    /// <inheritdoc/>
    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => _receivers[queueId];

    /// <inheritdoc/>
    public Task QueueMessageBatchAsync<T>(
        StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
    {
        ArgumentNullException.ThrowIfNull(events);
        if (token is not null)
            throw new ArgumentException($"The stream provider '{Name}' assigns sequence tokens itself. Pass none.", nameof(token));
        List<object?> all = [.. events.Select(static item => (object?)item)];
        return all.Count == 0 ? Task.CompletedTask
            : StreamTracing.IsObserved ? StreamTracing.SendAsync(Name, streamId, all.Count, SendAsync)
            : SendAsync();

        Task SendAsync()
        {
            try
            {
                return Queues.AppendAsync(Encode(streamId, all, requestContext));
            }
            catch (QuorleansStorageException e)
            {
                return Task.FromException(e);
            }
        }
    }

    /// <summary>Whether this provider has the same queues as one of another silo, in the silos' own store.</summary>
    public bool Appends(string layout) => ClerkKey is null && layout == Store.Layout;

    /// <summary>Appends the batch of another silo.</summary>
    public Task<ForwardOutcome> AppendAsync(ForwardedBatch batch) => Queues.Writers[batch.Queue].AppendAsync(batch);

    /// <summary>The outbox of a stream's queue.</summary>
    public QueueOutbox QueueOf(StreamId stream) => Queues.OutboxOf(stream);

    /// <summary>Serializes events with their request context.</summary>
    /// <exception cref="QuorleansStorageException">They are far above the limit. The callers check the exact size.</exception>
    public StreamRecord Encode(StreamId stream, List<object?> events, IEnumerable<KeyValuePair<string, object>>? context)
    {
        // A codec may ask for more room than it fills.
        BoundedBuffer bytes = new(4L * _maxValueBytes, () => new QuorleansStorageException(
            ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
            $"The events for the stream {stream} of {Store.Name} were not stored. They exceed the limit of a value, "
            + $"{_maxValueBytes} bytes. Send smaller batches, or store large content elsewhere and send its key."));
        _serializer.Serialize(events, bytes);
        return StreamRecord.Create(stream, Store.Time.GetLatestNow(), events.Count, Serialize(context), bytes.WrittenSpan);
    }

    /// <summary>
    /// Appends a record without events. An agent ignores a new subscriber of a stream that it has no record of, so a subscriber with a
    /// token would wait for the stream's next event.
    /// </summary>
    public async Task AnnounceSubscriberAsync(StreamId stream, Guid subscription)
    {
        try
        {
            DateTimeOffset now = Store.Time.GetLatestNow();
            await Queues.AppendAsync(StreamRecord.Create(stream, now, 0, [], []).Resend(subscription, now)).ConfigureAwait(false);
        }
        catch (QuorleansStorageException e)
        {
            LogNotAnnounced(_logger, stream, Name, e.Message);
        }
    }

    /// <inheritdoc/>
    public Task OnDeliveryFailure(
        GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) =>
        sequenceToken is null
            ? Task.CompletedTask
            : _receivers[Queues.GetQueueForStream(streamIdentity)].EndFailedRoundAsync(streamIdentity, subscriptionId.Guid);

    /// <inheritdoc/>
    public Task OnSubscriptionFailure(
        GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) =>
        Task.CompletedTask;

    /// <inheritdoc cref="QuorleansStreamOptions.CommitEventsEarly"/>
    public bool CommitsEventsEarly => _options.CommitEventsEarly;

    /// <summary>Sets consecutive events of a record aside at their subscriber's request.</summary>
    /// <exception cref="ClerkException">The store failed.</exception>
    /// <param name="logsOnce">Whether only the first event with this error is logged for each class of subscribers.</param>
    public async Task SetAsideAsync(
        Subscription subscription, EventPosition position, GrainId subscriber, string error, Exception? cause, int count = 1,
        bool logsOnce = false)
    {
        (QueueLog queue, EventReader reader) = (subscription.Queue.Log, _services.GetRequiredService<EventReader>());
        foreach (StreamRecord record in await queue.ReadAsync(position.Sequence - 1, position.Sequence, 1, CancellationToken.None))
        {
            SetAsideRecord failure = new(
                record.Sequence, subscription.Id, $"{record.Stream}", $"{subscriber}", count, record.SentAt, Store.Time.GetUtcNow(), error)
            {
                StackTrace = cause is null ? null : EventText.StackOf(cause),
            };
            await queue.SetAsideAsync(new RecordPart(record, position.Index, count), failure, reader.Describe, CancellationToken.None);
            StreamMetrics.SetAside(Name, queue.Number, count);
            if (logsOnce && !_loggedErrors.TryAdd((subscriber.Type, error), true)) continue;
            string reason = logsOnce ? $"{error} Further such events are set aside without a log entry." : error;
            QueueReceiver.LogSetAside(_logger, count, record.Stream, Name, failure.Subscriber, reason);
        }
    }

    /// <summary>Ends the receivers that Orleans has not shut down, as in a silo that stops abruptly.</summary>
    public void Dispose()
    {
        foreach (QueueReceiver receiver in _receivers.Values) receiver.Dispose();
    }

    // The product's own entries hold a password or the nodes' secret, and every user who may read keys can read a record.
    private byte[] Serialize(IEnumerable<KeyValuePair<string, object>>? context)
    {
        Dictionary<string, object>? kept = StreamTracing.Inject(
            context?.Where(static entry => !entry.Key.StartsWith("quorleans-", StringComparison.Ordinal)).ToDictionary());
        return kept is { Count: > 0 } ? _serializer.SerializeToArray(kept) : [];
    }

    [LoggerMessage(350, LogLevel.Warning, "A new subscriber of the stream {Stream} of '{Provider}' may get earlier events only with the "
        + "stream's next event, because its queue could not be written: {Reason}")]
    private static partial void LogNotAnnounced(ILogger logger, StreamId stream, string provider, string reason);
}
