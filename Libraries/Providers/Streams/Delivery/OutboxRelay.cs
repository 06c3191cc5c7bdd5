using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Moves the entries of a queue's outbox into the queue. It runs beside the queue's reader, and two at once do no harm.</summary>
internal sealed class OutboxRelay : IRelay
{
    /// <summary>The time after which a write that has stored entries ahead, and has not committed them, is aborted.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(1);

    /// <summary>The pause after another reader or a transaction was in the way.</summary>
    public static readonly TimeSpan LockedPause = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private readonly QueueOutbox _outbox;
    private readonly TimeProvider _time;
    private readonly MovePlanner _planner;
    private long? _epoch, _countedAt;
    private long _waiting;
    private byte[] _from = [];

    /// <summary>Creates the relay. It uses the store only after the queue's head has said that there is an outbox.</summary>
    public OutboxRelay(QueueOutbox outbox, KeyValueLimits limits, TimeProvider time)
    {
        _outbox = outbox;
        _time = time;
        _planner = new MovePlanner(outbox, limits, time);
    }

    /// <summary>The events that wait, as last counted.</summary>
    public long Waiting => Math.Max(0, Volatile.Read(ref _waiting));

    /// <summary>Null for all shards.</summary>
    public RelayShards? Shards { get; init; }

    /// <inheritdoc/>
    public void Observe(QueueHead head)
    {
        lock (_lock) _epoch = head is { HasOutbox: true, IsRestoring: false } ? head.Epoch : null;
    }

    /// <summary>Does nothing, because each pass reads all entries.</summary>
    public void Notice(long dueMs)
    {
    }

    /// <inheritdoc/>
    public async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        long? open;
        lock (_lock) open = _epoch;
        if (open is not { } epoch) return Timeout.InfiniteTimeSpan;
        IReadOnlyList<ShardId>? shards = Shards?.Invoke();
        if (shards is [])
        {
            Volatile.Write(ref _waiting, 0);
            return Timeout.InfiniteTimeSpan;
        }

        bool isFirst = _from.Length == 0;
        (List<OutboxEntry> entries, byte[]? next) = await _outbox.ReadAsync(_from, shards, cancellationToken).ConfigureAwait(false);
        await CountAsync(isFirst && next is null ? entries : null, shards, cancellationToken).ConfigureAwait(false);
        List<OutboxEntry> ready = await TakeReadyAsync(entries, cancellationToken).ConfigureAwait(false);
        IEnumerable<Task<bool>> chains = _planner.Chain(ready).Select(chain => MoveAsync(chain, epoch, cancellationToken));
        if ((await Task.WhenAll(chains).ConfigureAwait(false)).Contains(false)) return LockedPause;

        _from = next ?? [];
        if (next is not null) return entries.Count == 0 ? LockedPause : TimeSpan.Zero;
        return _planner.EndPass() ?? (isFirst ? Timeout.InfiniteTimeSpan : TimeSpan.Zero);
    }

    private async Task<bool> MoveAsync(List<List<OutboxEntry>> chain, long epoch, CancellationToken cancellationToken)
    {
        foreach (List<OutboxEntry> move in chain)
        {
            if (!await _outbox.MoveAsync(move, epoch, cancellationToken).ConfigureAwait(false)) return false;
            Interlocked.Add(ref _waiting, -move.Sum(static entry => entry.Records!.Count));
        }

        return true;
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

    private async Task CountAsync(List<OutboxEntry>? all, IReadOnlyList<ShardId>? shards, CancellationToken cancellationToken)
    {
        if (all is not null)
        {
            Volatile.Write(ref _waiting, all.Sum(static entry => entry.Records?.Count ?? 0));
        }
        else if (_countedAt is not { } last || _time.GetElapsedTime(last) >= CountInterval)
        {
            Volatile.Write(ref _waiting, (await _outbox.ReadBacklogAsync([], shards, cancellationToken).ConfigureAwait(false)).Events);
            _countedAt = _time.GetTimestamp();
        }
    }
}
