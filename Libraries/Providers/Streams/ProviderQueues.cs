using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams;

/// <summary>
/// The queues of a provider in this process. Orleans asks for them before the store is open, so they begin with the configured number,
/// and change to the stored one when that turns out to differ. No event is read or written before the two were compared.
/// </summary>
internal sealed class ProviderQueues : IConsistentRingStreamQueueMapper
{
    private readonly Lock _lock = new();
    private readonly IServiceProvider _services;
    private readonly string _provider;
    private readonly object? _clerkKey;
    private volatile Layout _layout;
    private volatile bool _isListed;

    public ProviderQueues(IServiceProvider services, string provider, QuorleansStreamOptions options)
    {
        (_services, _provider, _clerkKey) = (services, provider, options.ClerkKey);
        _layout = Create(options.Queues);
    }

    public StreamStore Store => _layout.Store;

    public IReadOnlyList<QueueWriter> Writers => _layout.Writers;

    /// <summary>The outbox of a stream's queue.</summary>
    public QueueOutbox OutboxOf(StreamId stream)
    {
        Layout layout = _layout;
        return layout.Store.Outboxes[layout.NumberOf(stream)];
    }

    /// <summary>Appends a record to its stream's queue.</summary>
    public Task AppendAsync(StreamRecord record)
    {
        Layout layout = _layout;
        Task append = layout.Writers[layout.NumberOf(record.Stream)].AppendAsync(record);
        return layout.Store.IsCreated ? append : RepeatIfReplacedAsync(append, layout, () => AppendAsync(record));
    }

    /// <summary>Records the number of queues, or adopts the stored one. <see cref="OutboxOf"/> is final afterwards.</summary>
    public Task SettleAsync(CancellationToken cancellationToken)
    {
        Layout layout = _layout;
        if (layout.Store.IsCreated) return Task.CompletedTask;
        return RepeatIfReplacedAsync(layout.Store.CreateAsync(cancellationToken).AsTask(), layout, static () => Task.CompletedTask);
    }

    /// <summary>Changes to the stored number of queues.</summary>
    public void Adopt(int stored)
    {
        if (stored == Store.Queues.Count || _isListed) return;
        lock (_lock)
        {
            if (stored == Store.Queues.Count) return;
            Store.IsReplaced = true;
            _layout = Create(stored);
        }
    }

    /// <inheritdoc/>
    public IEnumerable<QueueId> GetAllQueues()
    {
        // Only balancers other than Orleans' default one ask this. They keep the list, so further queues would have no reader.
        _isListed = true;
        return _layout.Mapper.GetAllQueues();
    }

    /// <inheritdoc/>
    public QueueId GetQueueForStream(StreamId streamId) => _layout.Mapper.GetQueueForStream(streamId);

    /// <inheritdoc/>
    public IEnumerable<QueueId> GetQueuesForRange(IRingRange range) => _layout.Mapper.GetQueuesForRange(range);

    private async Task RepeatIfReplacedAsync(Task attempt, Layout used, Func<Task> repeat)
    {
        try
        {
            await attempt.ConfigureAwait(false);
        }
        catch (QuorleansStorageException e) when (e.Error == ClerkError.Invalid && _layout != used)
        {
            await repeat().ConfigureAwait(false);
        }
    }

    private Layout Create(int queues)
    {
        string name = StreamStore.NameOf(_services.GetProviderClusterOptions(_provider).Value.ServiceId, _provider);
        StreamStore store = new(_services.GetClerk(_clerkKey), name, queues, _services.GetClusterClock()) { Differs = Adopt };
        IAppenderDirectory? appenders = _clerkKey is null ? _services.GetService<IAppenderDirectory>() : null;
        Forwarder? forwarder = appenders is null ? null : new(appenders, _provider, store);
        QueueWriter[] writers = [.. store.Queues.Select(queue => new QueueWriter(store, queue, _services.GetLimits(_clerkKey), forwarder))];
        return new Layout(store, writers, new(new HashRingStreamQueueMapperOptions { TotalQueueCount = queues }, _provider));
    }

    private sealed record Layout(StreamStore Store, QueueWriter[] Writers, HashRingBasedStreamQueueMapper Mapper)
    {
        public int NumberOf(StreamId stream) => (int)Mapper.GetQueueForStream(stream).GetNumericId();
    }
}
