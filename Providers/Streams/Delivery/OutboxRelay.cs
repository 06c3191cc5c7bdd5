using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Moves the entries of a queue's outbox into the queue. It runs beside the queue's reader, and two at once do no harm.</summary>
internal sealed class OutboxRelay
{
    /// <summary>The time after which a write that has stored entries ahead, and has not committed them, is aborted.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(1);

    /// <summary>The pause after another reader or a transaction was in the way.</summary>
    public static readonly TimeSpan LockedPause = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _enabled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly QueueOutbox _outbox;
    private readonly TimeProvider _time;
    private readonly BackgroundLoop _mover, _watcher;
    private readonly MovePlanner _planner;
    private long? _epoch, _countedAt;
    private long _waiting;
    private byte[] _from = [];

    /// <summary>Creates the relay. It uses the store only after the queue's head has said that there is an outbox.</summary>
    public OutboxRelay(QueueOutbox outbox, KeyValueLimits limits, TimeProvider time, ILogger logger)
    {
        _outbox = outbox;
        _time = time;
        _planner = new MovePlanner(outbox, limits, time);
        _mover = new BackgroundLoop($"the outbox of {outbox}", StepAsync, time, logger);
        _watcher = new BackgroundLoop($"the watch of the outbox of {outbox}", WatchAsync, time, logger) { HasLongSteps = true };
    }

    /// <summary>The events that wait, as last counted.</summary>
    public long Waiting => Math.Max(0, Volatile.Read(ref _waiting));

    /// <summary>Runs until it is stopped.</summary>
    public Task RunAsync(BackgroundLoops? host, CancellationToken stopping) =>
        Task.WhenAll(_mover.RunAsync(host, stopping), _watcher.RunAsync(null, stopping));

    /// <summary>Follows the queue's head. A restore writes entries in any order, so the relay waits for its end.</summary>
    public void Observe(QueueHead head)
    {
        long? epoch = head is { HasOutbox: true, IsRestoring: false } ? head.Epoch : null;
        lock (_lock)
        {
            if (_epoch == epoch) return;
            _epoch = epoch;
        }

        _enabled.TrySetResult();
        _mover.Wake();
    }

    /// <summary>Moves one page of entries.</summary>
    /// <returns>The pause before the next step.</returns>
    internal async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        long? open;
        lock (_lock) open = _epoch;
        if (open is not { } epoch) return Timeout.InfiniteTimeSpan;
        bool isFirst = _from.Length == 0;
        (List<OutboxEntry> entries, byte[]? next) = await _outbox.ReadAsync(_from, cancellationToken).ConfigureAwait(false);
        await CountAsync(isFirst && next is null ? entries : null, cancellationToken).ConfigureAwait(false);
        foreach (List<OutboxEntry> move in _planner.Split(await TakeReadyAsync(entries, cancellationToken).ConfigureAwait(false)))
        {
            if (!await _outbox.MoveAsync(move, epoch, cancellationToken).ConfigureAwait(false)) return LockedPause;
            Interlocked.Add(ref _waiting, -move.Sum(static entry => entry.Records!.Count));
        }

        _from = next ?? [];
        if (next is not null) return entries.Count == 0 ? LockedPause : TimeSpan.Zero;
        return _planner.EndPass() ?? (isFirst ? Timeout.InfiniteTimeSpan : TimeSpan.Zero);
    }

    // An entry that must wait holds up the later ones of its grain.
    private async Task<List<OutboxEntry>> TakeReadyAsync(List<OutboxEntry> entries, CancellationToken cancellationToken)
    {
        List<OutboxEntry> ready = new(entries.Count);
        ReadOnlyMemory<byte> blocked = default;
        _planner.BeginPage();
        foreach (OutboxEntry entry in entries)
        {
            if (!blocked.IsEmpty && entry.Key.Span.StartsWith(blocked.Span)) continue;
            if (await _planner.IsReadyAsync(entry, cancellationToken).ConfigureAwait(false)) ready.Add(entry);
            else blocked = QueueOutbox.GrainOf(entry.Key);
        }

        return ready;
    }

    private async Task CountAsync(List<OutboxEntry>? all, CancellationToken cancellationToken)
    {
        if (all is not null)
        {
            Volatile.Write(ref _waiting, all.Sum(static entry => entry.Records?.Count ?? 0));
        }
        else if (_countedAt is not { } last || _time.GetElapsedTime(last) >= CountInterval)
        {
            Volatile.Write(ref _waiting, (await _outbox.ReadBacklogAsync([], cancellationToken).ConfigureAwait(false)).Events);
            _countedAt = _time.GetTimestamp();
        }
    }

    private async Task<TimeSpan> WatchAsync(CancellationToken cancellationToken)
    {
        await _enabled.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        await foreach (WatchEvent change in _outbox.Watch().WithCancellation(cancellationToken).ConfigureAwait(false))
            if (change.Kind != WatchEventKind.Delete) _mover.Wake();
        return LockedPause;
    }
}
