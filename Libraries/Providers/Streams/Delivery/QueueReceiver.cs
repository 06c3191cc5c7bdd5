using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Reads a queue for one pulling agent. A watch of the queue's end wakes it, so an idle one does not use the store.</summary>
/// <remarks>
/// Another silo may read the queue at the same time. Each delivers in order from a position before which everything is delivered, so
/// subscribers only see duplicates.
/// </remarks>
internal sealed partial class QueueReceiver : IQueueAdapterReceiver, IDisposable
{
    private const int MostFetches = 16, BusyRecords = 4, PausePerRead = 8;

    private static readonly TimeSpan WakeInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(100), LongestStall = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1), LogInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LastSaveTimeout = TimeSpan.FromSeconds(2);
    private static readonly ConcurrentDictionary<IGrainContext, QueueReceiver> ByAgent = new(ReferenceEqualityComparer.Instance);
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly StreamStore _store;
    private readonly QueueLog _queue;
    private readonly QueueKeeper _keeper;
    private readonly BackgroundLoop _inboxes;
    private readonly Signal _work;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private Task _background = Task.CompletedTask;
    private Task _keeping = Task.CompletedTask;
    private QueueHead? _head;
    private TimeSpan _pause;

    // The stored position is read again while these differ.
    private int _resets = 1, _loaded;
    private long _reportedAt, _wokenAt;
    private long? _fullSince, _loggedAt;

    /// <summary>Creates the receiver of a queue.</summary>
    public QueueReceiver(StreamStore store, int queue, QuorleansStreamOptions options, Signal work, InboxSweeper inboxes, ILogger logger)
    {
        (_store, _queue, _time, _logger, _work) = (store, store.Queues[queue], store.Time, logger, work);
        _inboxes = new("the removal of old inboxes", inboxes.StepAsync, _time, logger) { HasLongSteps = true, LogError = Report };
        _keeper = new QueueKeeper(_queue, new QueueTrimmer(_queue, options.RetentionTime, options.RetentionBytesPerQueue, _time), _time)
        {
            Trimmed = () =>
            {
                inboxes.Request();
                _inboxes.Wake();
            },
        };
    }

    /// <summary>The receivers that run in this process.</summary>
    public static IEnumerable<QueueReceiver> All => ByAgent.Values;

    /// <summary>The provider's name.</summary>
    public required string Provider { get; init; }

    /// <summary>The pulling agent.</summary>
    public required IGrainContext Agent { get; init; }

    /// <summary>Finds the subscribers for the agent.</summary>
    public required StreamRegistrar Registrar { get; init; }

    /// <summary>The time without events after which the agent drops a stream.</summary>
    public required TimeSpan InactivityPeriod { get; init; }

    /// <summary>The silo's loops; null in a silo with a separate store.</summary>
    public BackgroundLoops? Loops { get; init; }

    /// <summary>Moves the events of the queue's outbox into it.</summary>
    public required GroupRelays<OutboxRelay> Relays { get; init; }

    /// <summary>Moves the timed events into the queue.</summary>
    public required GroupRelays<TimedRelay> TimedRelays { get; init; }

    /// <summary>Keeps the timed events without a subscriber.</summary>
    public required AbandonedDeadlines Abandoned { get; init; }

    /// <summary>Cleans <c>PubSubStore</c>; null for all queues but one.</summary>
    public ProducerSweeper? Producers { get; init; }

    /// <summary>The deliveries in flight.</summary>
    public DeliveryWindows Windows { get; } = new();

    /// <summary>The queue's number.</summary>
    public int Queue => _queue.Number;

    /// <summary>The number of the provider's queues. The receiver compares it with the stored one before it reads.</summary>
    public int Queues => _store.Queues.Count;

    /// <summary>The agent's cache.</summary>
    public required QueueCache Cache { get; init; }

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
        ByAgent[Agent] = this;
        StreamMetrics.Publish();
        _wokenAt = _time.GetTimestamp();
        // A watch that works never ends, so the host would take an earlier failure for a lasting one.
        BackgroundLoop watch = new($"the watch of queue {Queue} of '{Provider}'", WatchAsync, _time, _logger) { LogError = Report };
        _background = Task.WhenAll(
            Relays.RunAsync(Loops, _stop.Token), TimedRelays.RunAsync(Loops, _stop.Token), _inboxes.RunAsync(Loops, _stop.Token),
            watch.RunAsync(host: null, _stop.Token), _keeper.RunAsync(Provider, Report, Loops, _stop.Token),
            Producers is null ? Task.CompletedTask : new BackgroundLoop("the removal of old producers", Producers.StepAsync, _time, _logger)
            {
                HasLongSteps = true, FirstPause = ProducerSweeper.Interval,
            }.RunAsync(Loops, _stop.Token));
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) => GetQueueMessagesAsync(maxCount, CancellationToken.None);

    /// <summary>Waits until there is something to deliver. It runs on the agent's scheduler, between the agent's turns.</summary>
    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        Cache.Resume(cancellationToken);
        await PauseAsync(_pause, cancellationToken);
        _pause = TimeSpan.Zero;
        List<IBatchContainer> found = [];
        // The agent looks for inactive streams ten times in each period, but only between two calls.
        TimeSpan longestCall = TimeSpan.FromTicks(Math.Clamp(InactivityPeriod.Ticks / 10, ProgressInterval.Ticks, WakeInterval.Ticks));
        for (long start = _time.GetTimestamp(); _time.GetElapsedTime(start) < longestCall;)
        {
            if (cancellationToken.IsCancellationRequested || _stop.IsCancellationRequested) return [];
            try
            {
                Registrar.Update();
                if (Registrar.IsReady) await ReadAsync(found, cancellationToken);
            }
            catch (Exception e)
            {
                // After an exception the agent would pause for 10 s or more.
                if (!cancellationToken.IsCancellationRequested) Report(e);
                await PauseAsync(RetryPause, cancellationToken);
            }

            if (IsDue(ref _wokenAt, WakeInterval)) Cache.WakeBusy();
            Cache.TakeWakes(found);
            if (found.Count > 0) break;
            await _work.WaitAsync(Cache.IsBusy || !Registrar.IsReady ? ProgressInterval : longestCall, cancellationToken);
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
        if (cursor.EndRound() is { } round) await SetAsideAsync(cursor, subscription, round.Error, round.Last);
    }

    /// <summary>Sets aside the events that a cursor is delivering, and moves it on.</summary>
    /// <returns>False if the store has refused.</returns>
    public async Task<bool> SetAsideAsync(StreamCursor cursor, Guid subscription, string error, Exception? cause = null)
    {
        string subscriber = cursor.Subscriber.IsDefault ? "" : cursor.Subscriber.ToString();
        try
        {
            foreach (RecordPart part in cursor.Returned)
            {
                StreamRecord record = part.Record;
                if (record.Target != Guid.Empty && record.Target != subscription) continue;
                SetAsideRecord failure = new(
                    record.Sequence, subscription, cursor.Stream.ToString(), subscriber, part.Count, record.SentAt,
                    _time.GetUtcNow(), error) { StackTrace = cause is null ? null : EventText.StackOf(cause) };
                await _queue.SetAsideAsync(part, failure, Cache.Reader.Describe, _stop.Token);
                Cache.NoteTaken(record.Sequence);
                StreamMetrics.SetAside(Provider, Queue, part.Count);
                LogSetAside(_logger, part.Count, cursor.Stream, Provider, subscriber, error);
            }

            cursor.Confirm();
            return true;
        }
        catch (ClerkException e)
        {
            Report(e);
            return false;
        }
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
        ByAgent.TryRemove(KeyValuePair.Create(Agent, this));
    }

    private async Task ReadAsync(List<IBatchContainer> found, CancellationToken cancellationToken)
    {
        if (await LoadAsync(cancellationToken) is not { } end) return;
        if (Cache.Read == end.Sequence) Cache.Reach(end);
        if (IsDue(ref _reportedAt, ProgressInterval)) ReportProgress();
        if (!HasRoom()) return;
        if (Cache.PeekFetches(MostFetches) is [_, ..] fetches)
            await Task.WhenAll(fetches.Select(fetch => FetchAsync(fetch.Cursor, fetch.From, cancellationToken)));
        if (Cache.Read >= end.Sequence) return;
        long start = _time.GetTimestamp();
        List<StreamRecord> records = await _queue.ReadAsync(Cache.Read, end.Sequence, QueueLog.PageRecords, cancellationToken);
        if (records.Count == 0) Cache.Reach(end);
        records.ForEach(Registrar.Observe);
        found.AddRange(records.Select(static record => new Announcement(record.Stream, record.Sequence, record)));

        // Reads are slow when the silos are saturated, and fewer, larger ones leave more CPU to producers. A backlog is read at once.
        if (records.Count >= BusyRecords && records[^1].Sequence == end.Sequence)
            _pause = TimeSpan.FromTicks(Math.Min(PausePerRead * _time.GetElapsedTime(start).Ticks, ProgressInterval.Ticks));
    }

    private void ReportProgress()
    {
        _keeper.Report(Cache.Advance());
        if (_keeping.IsCompleted) _keeping = KeepAbandonedAsync();
    }

    // This may wait for a full disk or another group. The queue's other events must still be delivered.
    private async Task KeepAbandonedAsync()
    {
        try
        {
            await Abandoned.KeepAsync(_stop.Token);
        }
        catch (Exception e)
        {
            if (!_stop.IsCancellationRequested) Report(e);
            await PauseAsync(RetryPause, _stop.Token);
        }
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken) =>
        await Task.Delay(pause, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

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
            await Registrar.CatchUpAsync(cancellationToken);
            QueuePosition delivered = (await _queue.ReadPositionsAsync(cancellationToken)).Delivered;
            Abandoned.InheritedEnd = head.End.Sequence;
            Cache.Start(delivered);
            Registrar.Update();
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

    private async Task<TimeSpan> WatchAsync(CancellationToken cancellationToken)
    {
        await foreach (QueueHead head in _queue.WatchAsync(cancellationToken).ConfigureAwait(false))
        {
            lock (_lock)
            {
                // The end also goes back when a recovery loses the queue's last records.
                if (head.Epoch != _head?.Epoch || head.End.Sequence < _head?.End.Sequence) _resets++;
                _head = head;
            }

            if (head.HasOutbox) Relays.Observe(head);
            if (head.HasTimed) TimedRelays.Observe(head);
            _work.Set();
        }

        return RetryPause;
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
        // The silo is about to replace a receiver that has the wrong number of queues.
        if (_store.IsReplaced || !IsLogDue()) return;
        if (exception is ClerkException) LogUnavailable(_logger, Queue, Provider, exception.Message);
        else LogStopped(_logger, exception, Queue, Provider, exception.Message);
    }

    [LoggerMessage(351, LogLevel.Warning, "Queue {Queue} of the stream provider '{Provider}' waits for the store: {Reason}")]
    private static partial void LogUnavailable(ILogger logger, int queue, string provider, string reason);

    [LoggerMessage(352, LogLevel.Error, "Queue {Queue} of the stream provider '{Provider}' is stalled, but keeps its events: {Reason}")]
    private static partial void LogStopped(ILogger logger, Exception exception, int queue, string provider, string reason);

    [LoggerMessage(353, LogLevel.Error, "{Count} events of the stream {Stream} of '{Provider}' are set aside, because {Subscriber} could "
        + "not handle them. 'quorleans streams resend' sends them again. The reason: {Error}")]
    public static partial void LogSetAside(ILogger logger, int count, StreamId stream, string provider, string subscriber, string error);

    [LoggerMessage(354, LogLevel.Warning, "Queue {Queue} of the stream provider '{Provider}' waits for the end of a restore. If that was "
        + "interrupted, repeat 'quorleans restore' with --overwrite, or 'quorleans accept-loss'.")]
    private static partial void LogRestoring(ILogger logger, int queue, string provider);
}
