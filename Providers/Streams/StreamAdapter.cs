using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Serialization;
using Orleans.Streams;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams;

/// <summary>Connects Orleans' persistent stream runtime with the queues of one provider.</summary>
/// <remarks>
/// A producer's <see cref="QueueWriter"/> appends records to a <see cref="QueueLog"/> in the store. On the silo that Orleans has given
/// the queue, a <see cref="QueueReceiver"/> reads them into a <see cref="QueueCache"/>. Orleans' pulling agent takes them from there with
/// a <see cref="StreamCursor"/> for each subscription, and <see cref="StreamCallFilter"/> tells the cursor how each delivery ended. A
/// <see cref="QueueKeeper"/> stores the position up to which all cursors have delivered, and deletes records after their retention.
/// </remarks>
internal sealed partial class StreamAdapter : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IStreamFailureHandler, IDisposable
{
    private readonly ConcurrentDictionary<QueueId, QueueReceiver> _receivers = [];
    private readonly QuorleansStreamOptions _options;
    private readonly StreamPullingAgentOptions _agent;
    private readonly HashRingBasedStreamQueueMapper _mapper;
    private readonly StreamStore _store;
    private readonly QueueWriter[] _writers;
    private readonly Serializer _serializer;
    private readonly IGrainContextAccessor? _contexts;
    private readonly ILogger _logger;

    private StreamAdapter(IServiceProvider services, string name)
    {
        Name = name;
        _options = services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(name);
        _agent = services.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(name);
        _mapper = new HashRingBasedStreamQueueMapper(new HashRingStreamQueueMapperOptions { TotalQueueCount = _options.Queues }, name);
        string serviceId = services.GetProviderClusterOptions(name).Value.ServiceId;
        _store = new StreamStore(
            services.GetClerk(_options.ClerkKey), StreamStore.NameOf(serviceId, name), _options.Queues, TimeProvider.System);
        KeyValueLimits limits = services.GetLimits(_options.ClerkKey);
        _writers = [.. _store.Queues.Select(queue => new QueueWriter(_store, queue, limits))];
        _serializer = services.GetRequiredService<Serializer>();
        _contexts = services.GetService<IGrainContextAccessor>();
        _logger = services.GetRequiredService<ILogger<StreamAdapter>>();
    }

    /// <inheritdoc/>
    public string Name { get; }

    /// <inheritdoc/>
    public bool IsRewindable => true;

    /// <inheritdoc/>
    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    /// <inheritdoc/>
    public bool ShouldFaultSubsriptionOnError => false;

    /// <summary>Creates the adapter of a provider.</summary>
    public static IQueueAdapterFactory Create(IServiceProvider services, string name) => new StreamAdapter(services, name);

    /// <inheritdoc/>
    public Task<IQueueAdapter> CreateAdapter() => Task.FromResult<IQueueAdapter>(this);

    /// <inheritdoc/>
    public IQueueAdapterCache GetQueueAdapterCache() => this;

    /// <inheritdoc/>
    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    /// <inheritdoc/>
    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult<IStreamFailureHandler>(this);

    /// <inheritdoc/>
    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        // An agent creates its cache and then its receiver, each time it takes the queue.
        QueueReceiver receiver = new(_store, (int)queueId.GetNumericId(), _options, NewCache, _logger)
        {
            Provider = Name, Agent = _contexts?.GrainContext,
        };
        _receivers[queueId] = receiver;
        return receiver.Cache;

        QueueCache NewCache(Signal work) => new(_serializer, _store.Time, work) { DeliversSingly = _agent.BatchContainerBatchSize <= 1 };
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
        if (all.Count == 0) return Task.CompletedTask;
        return AppendAsync(streamId, all.Count, Serialize(requestContext), _serializer.SerializeToArray(all));
    }

    /// <summary>
    /// Appends a record without events. An agent ignores a new subscriber of a stream that it has no record of, so a subscriber with a
    /// token would wait for the stream's next event.
    /// </summary>
    public async Task AnnounceSubscriberAsync(StreamId stream)
    {
        try
        {
            await AppendAsync(stream, 0, [], []).ConfigureAwait(false);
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
            : _receivers[_mapper.GetQueueForStream(streamIdentity)].EndFailedRoundAsync(streamIdentity, subscriptionId.Guid);

    /// <inheritdoc/>
    public Task OnSubscriptionFailure(
        GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) =>
        Task.CompletedTask;

    /// <summary>Ends the receivers that Orleans has not shut down, as in a silo that stops abruptly.</summary>
    public void Dispose()
    {
        foreach (QueueReceiver receiver in _receivers.Values) receiver.Dispose();
    }

    private Task AppendAsync(StreamId stream, int count, byte[] context, byte[] events) =>
        _writers[_mapper.GetQueueForStream(stream).GetNumericId()]
            .AppendAsync(StreamRecord.Create(stream, _store.Time.GetUtcNow(), count, context, events));

    // The product's own entries hold a password or the nodes' secret, and every user who may read keys can read a record.
    private byte[] Serialize(Dictionary<string, object>? context)
    {
        Dictionary<string, object>? kept =
            context?.Where(static entry => !entry.Key.StartsWith("quorleans-", StringComparison.Ordinal)).ToDictionary();
        return kept is { Count: > 0 } ? _serializer.SerializeToArray(kept) : [];
    }

    [LoggerMessage(350, LogLevel.Warning, "A new subscriber of the stream {Stream} of '{Provider}' may get earlier events only with the "
        + "stream's next event, because its queue could not be written: {Reason}")]
    private static partial void LogNotAnnounced(ILogger logger, StreamId stream, string provider, string reason);
}
