using System.Text;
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

    private const int MoveBytes = 256 << 10;
    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(5), LockedPause = TimeSpan.FromMilliseconds(50);
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _enabled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly QueueOutbox _outbox;
    private readonly TimeProvider _time;
    private readonly BackgroundLoop _mover, _watcher;
    private readonly int _mostOperations;
    private long? _epoch, _countedAt;
    private long _waiting;
    private byte[] _from = [];
    private bool _hasUnknown;

    // The first held entry of each grain, and when it was first seen: in the last pass over the outbox, and in this one.
    private Dictionary<string, long> _heldBefore = [], _held = [];

    /// <summary>Creates the relay. It uses the store only after the queue's head has said that there is an outbox.</summary>
    public OutboxRelay(QueueOutbox outbox, KeyValueLimits limits, TimeProvider time, ILogger logger)
    {
        (_outbox, _time, _mostOperations) = (outbox, time, limits.MaxTransactionOperations - QueueLog.AppendOverhead);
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
        foreach (List<OutboxEntry> move in PlanMoves(await TakeReadyAsync(entries, cancellationToken).ConfigureAwait(false)))
        {
            if (!await _outbox.MoveAsync(move, epoch, cancellationToken).ConfigureAwait(false)) return LockedPause;
            Interlocked.Add(ref _waiting, -move.Sum(static entry => entry.Records!.Count));
        }

        _from = next ?? [];
        if (next is not null) return entries.Count == 0 ? LockedPause : TimeSpan.Zero;
        (_heldBefore, _held) = (_held, _heldBefore);
        _held.Clear();
        if (!_hasUnknown) return _heldBefore.Count > 0 ? HeldPause() : isFirst ? Timeout.InfiniteTimeSpan : TimeSpan.Zero;
        _hasUnknown = false;
        throw new InvalidDataException("Some entries have an unknown format, and their grains' events wait. Update Quorleans here.");
    }

    // A commit changes no entry, so the watch does not report it.
    private TimeSpan HeldPause() =>
        TimeSpan.FromTicks(Math.Clamp(_time.GetElapsedTime(_heldBefore.Values.Max()).Ticks / 4, LockedPause.Ticks, CountInterval.Ticks));

    // An entry that must wait holds up the later ones of its grain.
    private async Task<List<OutboxEntry>> TakeReadyAsync(List<OutboxEntry> entries, CancellationToken cancellationToken)
    {
        List<OutboxEntry> ready = new(entries.Count);
        ReadOnlyMemory<byte> blocked = default;
        foreach (OutboxEntry entry in entries)
        {
            if (!blocked.IsEmpty && entry.Key.Span.StartsWith(blocked.Span)) continue;
            _hasUnknown |= entry.Records is null;
            if (entry.Records is null || (entry.MayBeHeld && await IsHeldAsync(entry, cancellationToken).ConfigureAwait(false)))
                blocked = QueueOutbox.GrainOf(entry.Key);
            else ready.Add(entry);
        }

        return ready;
    }

    private async Task<bool> IsHeldAsync(OutboxEntry entry, CancellationToken cancellationToken)
    {
        if (await _outbox.ReadHoldAsync(entry, cancellationToken).ConfigureAwait(false) is not { } hold) return false;
        string key = Encoding.ASCII.GetString(entry.Key.Span);
        long since = _held[key] = _heldBefore.GetValueOrDefault(key, _time.GetTimestamp());
        if (hold.IsClosed || _time.GetElapsedTime(since) >= LongestHold) await hold.AbortAsync(cancellationToken).ConfigureAwait(false);
        return true;
    }

    // An entry takes a comparison and a deletion, and each of its records two puts.
    private IEnumerable<List<OutboxEntry>> PlanMoves(List<OutboxEntry> entries)
    {
        (List<OutboxEntry> move, int operations, long bytes) = ([], 0, 0);
        foreach (OutboxEntry entry in entries)
        {
            IReadOnlyList<StreamRecord> records = entry.Records!;
            int size = records.Sum(record => record.Value.Length + _outbox.Log.KeyBytesOf(record)) + (2 * entry.Key.Length);
            if (move.Count > 0 && (operations + (2 * records.Count) + 2 > _mostOperations || bytes + size > MoveBytes))
            {
                yield return move;
                (move, operations, bytes) = ([], 0, 0);
            }

            move.Add(entry);
            (operations, bytes) = (operations + (2 * records.Count) + 2, bytes + size);
        }

        if (move.Count > 0) yield return move;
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
