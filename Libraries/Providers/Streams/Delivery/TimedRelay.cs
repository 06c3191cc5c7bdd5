using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Moves the entries of a <see cref="TimedOutbox"/> into their queue when they are due. Two at once do no harm.</summary>
/// <remarks>
/// It remembers only a cursor before which no entry waits, and does not use the store until the cursor's time. A watch reports new
/// entries, which may move the cursor back. Decision 0067 has the reasons.
/// </remarks>
internal sealed class TimedRelay : IRelay
{
    /// <summary>The entries that are moved before the subscribers must catch up.</summary>
    public const int PageEntries = 512;

    /// <summary>The longest wait for the delivery of a page. One failing subscriber must not stop the deadlines of all others.</summary>
    public static readonly TimeSpan LongestDelivery = TimeSpan.FromSeconds(2);

    private const long Never = long.MaxValue;

    // Timers do not notice when the date jumps, or when a test advances its own clock.
    private static readonly TimeSpan LongestSleep = TimeSpan.FromSeconds(10), ClockPause = TimeSpan.FromMilliseconds(250);
    private readonly Lock _lock = new();
    private readonly QueueOutbox _outbox;
    private readonly MovePlanner _planner;
    private readonly TimeProvider _time;

    // The watches write these two under the lock: the queue's head, and the earliest time of the entries since the last step.
    private QueueHead _head;
    private long _addedMs = Never;

    private Cursor _cursor;
    private long _overdueMs = Never;

    // The time of the first entry that this pass could not move.
    private long _skippedMs = Never;

    // The queue's end after the last page, while further entries are due.
    private (long Sequence, long MovedAt)? _lastPage;

    /// <summary>Creates the relay. It uses the store only after the queue's head has said that there are timed events.</summary>
    public TimedRelay(QueueOutbox outbox, KeyValueLimits limits, TimeProvider time)
    {
        _outbox = outbox;
        _time = time;
        _planner = new MovePlanner(_outbox, limits, time);
    }

    /// <summary>The clock that decides whether an entry is due.</summary>
    public required TimeProvider Calendar { get; init; }

    /// <summary>Returns the sequence numbers up to which the queue's reader has read, and delivered.</summary>
    public required Func<(long Read, long Delivered)> Progress { get; init; }

    /// <summary>Returns whether the queue's reader can keep track of no further events.</summary>
    public Func<bool> IsReaderFull { get; init; } = static () => false;

    /// <summary>The time for which the oldest entry of the unfinished pass has been due.</summary>
    public double LateSeconds => Math.Max(0, Calendar.GetUtcNow().ToUnixTimeMilliseconds() - Volatile.Read(ref _overdueMs)) / 1000.0;

    /// <summary>Null for all shards.</summary>
    public RelayShards? Shards { get; init; }

    private TimedOutbox Entries => _outbox.Timed;

    private QueueHead Head
    {
        get
        {
            lock (_lock) return _head;
        }
    }

    /// <inheritdoc/>
    public void Observe(QueueHead head)
    {
        lock (_lock) _head = head;
    }

    /// <inheritdoc/>
    public void Notice(long dueMs)
    {
        lock (_lock) _addedMs = Math.Min(_addedMs, dueMs);
    }

    /// <inheritdoc/>
    public async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        if (Head is not { HasTimed: true, IsRestoring: false } head) return Timeout.InfiniteTimeSpan;
        TakeAdded();
        if (_cursor.DueMs == Never) return Timeout.InfiniteTimeSpan;
        if (Calendar.GetAgreedNow()?.ToUnixTimeMilliseconds() is not { } nowMs) return ClockPause;
        if (_cursor.DueMs > nowMs) return PauseUntil(_cursor.DueMs);
        IReadOnlyList<ShardId>? shards = Shards?.Invoke();
        if (shards is [])
        {
            Volatile.Write(ref _overdueMs, Never);
            return Timeout.InfiniteTimeSpan;
        }

        NoteOverdue(nowMs);
        if (IsReaderBehind(head) || IsReaderFull()) return OutboxRelay.LockedPause;

        byte[] firstLater = Entries.PrefixAt(nowMs + 1);
        KeyRange due = new(_cursor.Key ?? Entries.PrefixAt(_cursor.DueMs), firstLater);
        ScanPage page = await Entries.ReadAsync(due, shards, PageEntries, cancellationToken).ConfigureAwait(false);
        if (!await MoveAsync(page, head.Epoch, cancellationToken).ConfigureAwait(false)) return OutboxRelay.LockedPause;
        if (page.Continuation is null) return await EndPassAsync(firstLater, shards, cancellationToken).ConfigureAwait(false);

        ReadOnlyMemory<byte> last = page.Items[^1].Key;
        _cursor = new Cursor(TimedOutbox.DueMsOf(last.Span), [.. last.Span, 0]);
        _lastPage = (Head.End.Sequence, _time.GetTimestamp());
        return TimeSpan.Zero;
    }

    private static OutboxEntry Decode(ScanItem item)
    {
        OutboxEntry entry = QueueOutbox.Decode(item);
        return entry with { Records = entry.Records?.Select(static record => record.AsTimed()).ToArray() };
    }

    private void NoteOverdue(long sinceMs) => Volatile.Write(ref _overdueMs, Math.Min(_overdueMs, sinceMs));

    private void TakeAdded()
    {
        lock (_lock)
        {
            if (_addedMs <= _cursor.DueMs) _cursor = new Cursor(_addedMs);
            _addedMs = Never;
        }
    }

    // If all due entries entered the queue at once, every other event would wait behind them.
    private bool IsReaderBehind(QueueHead head)
    {
        if (_lastPage is not { } page) return false;

        // A restore or a recovery may have moved the queue's end back.
        long end = Math.Min(page.Sequence, head.End.Sequence);
        (long read, long delivered) = Progress();
        if (read < end) return true;
        return delivered < end && _time.GetElapsedTime(page.MovedAt) < LongestDelivery;
    }

    private async Task<bool> MoveAsync(ScanPage page, long epoch, CancellationToken cancellationToken)
    {
        List<OutboxEntry> ready = new(page.Items.Count);
        _planner.BeginPage();
        foreach (OutboxEntry entry in page.Items.Select(Decode))
        {
            if (entry.Records is [var first, ..]) NoteOverdue(first.SentAt.ToUnixTimeMilliseconds());
            if (await _planner.IsReadyAsync(entry, cancellationToken).ConfigureAwait(false)) ready.Add(entry);
            else _skippedMs = Math.Min(_skippedMs, TimedOutbox.DueMsOf(entry.Key.Span));
        }

        foreach (List<OutboxEntry> move in _planner.Split(ready))
        {
            if (!await _outbox.MoveAsync(move, epoch, cancellationToken).ConfigureAwait(false)) return false;
        }

        return true;
    }

    private async Task<TimeSpan> EndPassAsync(byte[] firstLater, IReadOnlyList<ShardId>? shards, CancellationToken cancellationToken)
    {
        ScanPage later = await Entries.ReadAsync(new(firstLater, default), shards, limit: 1, cancellationToken).ConfigureAwait(false);
        long nextMs = later.Items is [var next] ? TimedOutbox.DueMsOf(next.Key.Span) : Never;
        _cursor = new Cursor(Math.Min(nextMs, _skippedMs));
        _skippedMs = Never;
        _lastPage = null;
        Volatile.Write(ref _overdueMs, Never);

        // The least pause lets deadlines that follow each other closely share a transaction.
        TimeSpan longest = _planner.EndPass() ?? LongestSleep;
        return TimeSpan.FromTicks(Math.Clamp(PauseUntil(nextMs).Ticks, OutboxRelay.LockedPause.Ticks, longest.Ticks));
    }

    private TimeSpan PauseUntil(long dueMs)
    {
        TimeSpan longest = Calendar == _time ? LongestSleep : ClockPause;
        double leftMs = (double)dueMs - Calendar.GetUtcNow().ToUnixTimeMilliseconds();
        return TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 1, longest.TotalMilliseconds));
    }

    /// <summary>The place at which the next scan begins. A scan from the first key would pass all tombstones of moved entries.</summary>
    /// <param name="DueMs">The time.</param>
    /// <param name="Key">The first key; null to begin before all entries of that time.</param>
    private readonly record struct Cursor(long DueMs, byte[]? Key = null);
}
