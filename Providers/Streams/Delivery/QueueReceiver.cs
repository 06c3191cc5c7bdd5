using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Reads a queue for one pulling agent. A watch of the queue's end wakes it, so an idle one does not use the store.</summary>
/// <remarks>
/// Another silo may read the queue at the same time. Each delivers in order from a position before which everything is delivered, so
/// subscribers only see duplicates.
/// </remarks>
internal sealed partial class QueueReceiver : IQueueAdapterReceiver, IDisposable
{
    private const int MostFetches = 16;

    // The agent drops inactive streams only between two calls.
    private static readonly TimeSpan LongestCall = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(100), LongestStall = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1), LogInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LastSaveTimeout = TimeSpan.FromSeconds(2);
    private static readonly ConcurrentDictionary<IGrainContext, QueueReceiver> ByAgent = new(ReferenceEqualityComparer.Instance);
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly StreamStore _store;
    private readonly QueueLog _queue;
    private readonly QueueKeeper _keeper;
    private readonly Signal _work;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private Task _background = Task.CompletedTask;
    private QueueHead? _head;

    // The stored position is read again while these differ.
    private int _resets = 1, _loaded;
    private long _reportedAt, _wokenAt;
    private long? _fullSince, _loggedAt;

    /// <summary>Creates the receiver of a queue.</summary>
    public QueueReceiver(StreamStore store, int queue, QuorleansStreamOptions options, Func<Signal, QueueCache> cache, ILogger logger)
    {
        (_store, _queue, _time, _logger, _work) = (store, store.Queues[queue], store.Time, logger, new Signal(store.Time));
        _keeper = new QueueKeeper(_queue, new QueueTrimmer(_queue, options.RetentionTime, options.RetentionBytesPerQueue, _time), _time);
        Cache = cache(_work);
    }

    /// <summary>The receivers that run in this process.</summary>
    public static IEnumerable<QueueReceiver> All => ByAgent.Values;

    /// <summary>The provider's name.</summary>
    public required string Provider { get; init; }

    /// <summary>The pulling agent.</summary>
    public IGrainContext? Agent { get; init; }

    /// <summary>The queue's number.</summary>
    public int Queue => _queue.Number;

    /// <summary>The agent's cache.</summary>
    public QueueCache Cache { get; }

    /// <summary>The events and bytes from the oldest undelivered event on, and that event's age.</summary>
    public (long Events, long Bytes, TimeSpan Lag) Backlog
    {
        get
        {
            (QueuePosition delivered, DateTimeOffset? sentAt) = Cache.Progress;
            (long events, long bytes) = default((long, long));
            lock (_lock)
            {
                if (_loaded == _resets && _head is { } head) (events, bytes) = head.End.Since(delivered);
            }

            DateTimeOffset now = _time.GetUtcNow();
            return (events, bytes, events > 0 && sentAt < now ? now - sentAt.Value : TimeSpan.Zero);
        }
    }

    /// <summary>The receiver of a pulling agent; null for any other caller.</summary>
    public static QueueReceiver? Of(IGrainContext? agent) => agent is null ? null : ByAgent.GetValueOrDefault(agent);

    /// <inheritdoc/>
    public Task Initialize(TimeSpan timeout)
    {
        if (Agent is not null) ByAgent[Agent] = this;
        StreamMetrics.Publish();
        _wokenAt = _time.GetTimestamp();
        _background = Task.WhenAll(Task.Run(() => WatchAsync(_stop.Token)), Task.Run(() => _keeper.RunAsync(Report, _stop.Token)));
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) => GetQueueMessagesAsync(maxCount, CancellationToken.None);

    /// <summary>Waits until there is something to deliver. It runs on the agent's scheduler, between the agent's turns.</summary>
    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        Cache.Resume(cancellationToken);
        List<IBatchContainer> found = [];
        for (long start = _time.GetTimestamp(); _time.GetElapsedTime(start) < LongestCall;)
        {
            if (cancellationToken.IsCancellationRequested || _stop.IsCancellationRequested) return [];
            try
            {
                await ReadAsync(found, cancellationToken);
            }
            catch (Exception e)
            {
                // After an exception the agent would pause for 10 s or more.
                if (!cancellationToken.IsCancellationRequested) Report(e);
                await Task.Delay(RetryPause, _time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }

            if (IsDue(ref _wokenAt, LongestCall)) Cache.WakeBusy();
            Cache.TakeWakes(found);
            if (found.Count > 0) break;
            await _work.WaitAsync(Cache.IsBusy ? ProgressInterval : LongestCall, cancellationToken);
        }

        return found;
    }

    /// <summary>Does nothing: the cursors know what is delivered.</summary>
    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    /// <summary>Whether the queue's shard answers.</summary>
    public async Task<bool> IsStoreUpAsync()
    {
        Task read = _queue.ReadTrimmedAsync(_stop.Token);
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return read.IsCompletedSuccessfully;
    }

    /// <summary>Sets the records of a failed delivery aside if the subscriber is to blame. Otherwise its cursor repeats them.</summary>
    public async Task EndFailedRoundAsync(StreamId stream, Guid subscription)
    {
        if (Cache.IsStopping || Cache.FindFailed(stream, subscription) is not { } cursor) return;
        (StreamRecord[] records, string error) = cursor.EndRound();
        if (records.Length == 0) return;
        string subscriber = cursor.Subscriber.IsDefault ? "" : cursor.Subscriber.ToString();
        try
        {
            foreach (StreamRecord record in records)
            {
                SetAsideRecord failure = new(
                    record.Sequence, subscription, Shorten(stream.ToString()), Shorten(subscriber), record.Count, record.SentAt,
                    _time.GetUtcNow(), error);
                if (record.Target != Guid.Empty && record.Target != subscription) continue;
                await _queue.SetAsideAsync(record, failure, _stop.Token);
                StreamMetrics.SetAside(this, record.Count);
                LogSetAside(_logger, record.Count, stream, Provider, subscriber, error);
            }

            cursor.Confirm();
        }
        catch (ClerkException e)
        {
            Report(e);
        }

        static string Shorten(string text) => text.Length > 1000 ? text[..1000] : text;
    }

    /// <inheritdoc/>
    public async Task Shutdown(TimeSpan timeout)
    {
        Dispose();
        await _background;
        if (!Cache.IsStopping) return;
        _keeper.Report(Cache.Advance());
        // Without this save, the next reader only delivers some events again.
        using CancellationTokenSource limit = new(LastSaveTimeout, _time);
        await ((Task)_keeper.SaveAsync(limit.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Ends the watch and the background work.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _work.Set();
        if (Agent is not null) ByAgent.TryRemove(KeyValuePair.Create(Agent, this));
    }

    private async Task ReadAsync(List<IBatchContainer> found, CancellationToken cancellationToken)
    {
        if (await LoadAsync(cancellationToken) is not { } end) return;
        if (Cache.Read == end.Sequence) Cache.Reach(end);
        if (IsDue(ref _reportedAt, ProgressInterval)) _keeper.Report(Cache.Advance());
        if (!HasRoom()) return;
        if (Cache.PeekFetches(MostFetches) is [_, ..] fetches)
            await Task.WhenAll(fetches.Select(fetch => FetchAsync(fetch.Cursor, fetch.From, cancellationToken)));
        if (Cache.Read >= end.Sequence) return;
        List<StreamRecord> records = await _queue.ReadAsync(Cache.Read, end.Sequence, QueueLog.PageRecords, cancellationToken);
        if (records.Count == 0) Cache.Reach(end);
        found.AddRange(records.Select(static record => new Announcement(record.Stream, record.Sequence, record)));
    }

    // Returns the queue's end; null while the queue does not exist, or is being restored.
    private async ValueTask<QueuePosition?> LoadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            QueueHead head;
            int resets;
            lock (_lock)
            {
                if (_head is null || _loaded == _resets) return _head?.End;
                (head, resets) = (_head.Value, _resets);
            }

            if (head.IsRestoring)
            {
                _keeper.Pause();
                if (IsLogDue()) LogRestoring(_logger, Queue, Provider);
                return null;
            }

            await _store.CheckAsync(cancellationToken);
            QueuePosition delivered = (await _queue.ReadPositionsAsync(cancellationToken)).Delivered;
            Cache.Start(delivered);
            _keeper.Start(delivered, head.Epoch);
            lock (_lock) _loaded = resets;
        }
    }

    // Subscribers that keep up slow the reading down. One that does not must not stop the other streams.
    private bool HasRoom()
    {
        if (Cache.IsFull) _fullSince ??= _time.GetTimestamp();
        if (_fullSince is not { } since) return true;
        if (_time.GetElapsedTime(since) >= LongestStall) Cache.Shed();
        if (Cache.IsHalfEmpty) _fullSince = null;
        return _fullSince is null;
    }

    private async Task FetchAsync(StreamCursor cursor, long from, CancellationToken cancellationToken) =>
        Cache.Fill(cursor, await _queue.ReadStreamAsync(cursor.Stream, from - 1, Cache.Read, cancellationToken));

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await foreach (QueueHead head in _queue.WatchAsync(cancellationToken).ConfigureAwait(false))
                {
                    lock (_lock)
                    {
                        // The end also goes back when a recovery loses the queue's last records.
                        if (head.Epoch != _head?.Epoch || head.End.Sequence < _head?.End.Sequence) _resets++;
                        _head = head;
                    }

                    _work.Set();
                }
            }
            catch (Exception e)
            {
                if (!cancellationToken.IsCancellationRequested) Report(e);
            }

            await Task.Delay(RetryPause, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool IsDue(ref long last, TimeSpan interval)
    {
        if (_time.GetElapsedTime(last) < interval) return false;
        last = _time.GetTimestamp();
        return true;
    }

    private bool IsLogDue()
    {
        lock (_lock)
        {
            if (_loggedAt is { } last && _time.GetElapsedTime(last) < LogInterval) return false;
            _loggedAt = _time.GetTimestamp();
            return true;
        }
    }

    private void Report(Exception exception)
    {
        if (!IsLogDue()) return;
        if (exception is ClerkException) LogUnavailable(_logger, Queue, Provider, exception.Message);
        else LogStopped(_logger, exception, Queue, Provider, exception.Message);
    }

    [LoggerMessage(351, LogLevel.Warning, "Queue {Queue} of the stream provider '{Provider}' waits for the store: {Reason}")]
    private static partial void LogUnavailable(ILogger logger, int queue, string provider, string reason);

    [LoggerMessage(352, LogLevel.Error, "Queue {Queue} of the stream provider '{Provider}' is stalled, but keeps its events: {Reason}")]
    private static partial void LogStopped(ILogger logger, Exception exception, int queue, string provider, string reason);

    [LoggerMessage(353, LogLevel.Error, "{Count} events of the stream {Stream} of '{Provider}' are set aside, because {Subscriber} kept "
        + "failing with {Error}. 'quorleans streams resend' sends them again.")]
    private static partial void LogSetAside(ILogger logger, int count, StreamId stream, string provider, string subscriber, string error);

    [LoggerMessage(354, LogLevel.Warning, "Queue {Queue} of the stream provider '{Provider}' waits for the end of a restore. If that was "
        + "interrupted, repeat 'quorleans restore' with --overwrite.")]
    private static partial void LogRestoring(ILogger logger, int queue, string provider);
}
