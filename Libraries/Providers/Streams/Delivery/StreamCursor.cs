using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The position of one subscription in its stream. It leaves a record only when that is delivered or set aside.</summary>
/// <remarks>
/// A live cursor gets each record of its stream when the receiver reads it. Any other continues from the cache's recent records, or asks
/// the receiver to fetch older ones. Orleans' cursors cannot wait, so it reports no data meanwhile, and an announcement runs it again.
/// The cache's lock protects all its state.
/// </remarks>
/// <param name="cache">The cache.</param>
/// <param name="stream">The stream.</param>
/// <param name="next">The first sequence number to return.</param>
internal sealed class StreamCursor(QueueCache cache, StreamId stream, long next) : IQueueCacheCursor
{
    /// <summary>The event index of a token that lies between two records.</summary>
    public const int AfterRecord = int.MaxValue;

    private readonly Queue<StreamRecord> _ready = new();

    // Returned to the agent, and not confirmed. After a failure they are returned again.
    private readonly List<RecordPart> _open = [];
    private int _returned;
    private long _next = next;
    private bool _isLive, _isInDoubt, _wasEmpty, _pauses, _isSplit, _isDisposed;
    private StreamDelivery? _current, _probe;
    private (long Sequence, int Index) _start;
    private (long Requested, long Resume)? _gap;
    private FailureRound? _round;

    /// <summary>The stream.</summary>
    public StreamId Stream => stream;

    /// <summary>The subscription; empty before the first delivery.</summary>
    public Guid Subscription { get; private set; }

    /// <summary>The subscriber; default before the first delivery.</summary>
    public GrainId Subscriber { get; private set; }

    /// <summary>Whether it begins with the oldest record that exists, so that deleted ones are no gap.</summary>
    public bool BeginsAtOldest { get; set; }

    /// <summary>The record that its subscriber has named as its own position; 0 if it has named none.</summary>
    public long ResumedAt { get; set; }

    /// <summary>Whether the agent has moved it. It also creates cursors only to keep a position.</summary>
    public bool HasMoved { get; private set; }

    /// <summary>Whether an attempt to deliver the open records has failed.</summary>
    public bool HasFailed => _round is not null;

    /// <summary>The first sequence number that is neither open nor ready.</summary>
    public long Next => _next;

    /// <summary>The bytes of the records that wait in it.</summary>
    public long ReadyBytes { get; private set; }

    /// <summary>The first sequence number that may be undelivered; the largest number if the subscriber has everything.</summary>
    public long Needed =>
        _open.Count > 0 ? _open[0].Record.Sequence : _ready.Count > 0 ? _ready.Peek().Sequence : _isLive ? long.MaxValue : _next;

    /// <summary>The events of the current delivery.</summary>
    public RecordPart[] Returned
    {
        get
        {
            lock (cache.Lock) return [.. _open.Take(_returned)];
        }
    }

    /// <summary>Begins at a subscriber's token.</summary>
    /// <remarks>
    /// Orleans asks for the same cursor to begin at a token and to resume after it; in the second case it skips what the cursor returns
    /// at once. That cannot work for records that must be fetched. So the cursor first returns an empty probe with an earlier token, and
    /// resumes after the token if the agent has skipped the probe.
    /// </remarks>
    public void BeginAt(long sequence, int index)
    {
        _start = (sequence, index);
        _probe = index > 0 ? new(cache.Reader, this, sequence, index - 1) : new(cache.Reader, this, sequence - 1, AfterRecord);
    }

    /// <summary>Reports no data once, so that the agent does not compare records with a token that the cursor has not begun at.</summary>
    public void Pause() => _pauses = true;

    /// <summary>Makes the agent send Orleans' error for a missing token to the subscriber, and continue with another cursor.</summary>
    public void ReportGap(long requested, long resume) => _gap = (requested, resume);

    /// <summary>Takes a record of its stream that the receiver has read.</summary>
    public void Offer(StreamRecord record)
    {
        if (_isLive) Enqueue(record);
    }

    /// <summary>Takes records that the receiver has fetched for it.</summary>
    public void Fill(StreamPage page)
    {
        if (_isDisposed || _isLive || _ready.Count > 0) return;
        if (_next <= page.Trimmed && !BeginsAtOldest)
        {
            ReportGap(_next, page.Trimmed + 1);
            return;
        }

        if (BeginsAtOldest) (_next, BeginsAtOldest) = (Math.Max(_next, page.Trimmed + 1), false);
        foreach (StreamRecord record in page.Records) Enqueue(record);
        _next = Math.Max(_next, page.Through + 1);
    }

    /// <summary>Frees the records that wait in it. It reads them again when the subscriber needs them.</summary>
    public void Shed()
    {
        if (_ready.Count == 0) return;
        (_next, _isLive) = (_ready.Peek().Sequence, false);
        while (_ready.Count > 0) Dequeue();
        _ready.TrimExcess();
    }

    /// <summary>Goes back, because the queue has.</summary>
    public void Rewind(long sequence)
    {
        Shed();
        (_next, _isLive, _start) = (Math.Min(_next, sequence), false, default);
    }

    /// <summary>Records that the agent is delivering the open records.</summary>
    public void BeginAttempt(Guid subscription, GrainId subscriber)
    {
        lock (cache.Lock) (Subscription, Subscriber, _isInDoubt) = (subscription, subscriber, true);
    }

    /// <summary>Records a failed attempt.</summary>
    public void Fail(FailureKind kind, Exception exception)
    {
        lock (cache.Lock) (_round ??= new FailureRound()).Add(kind, exception);
    }

    /// <summary>Records that the open records are delivered or set aside.</summary>
    public void Confirm()
    {
        lock (cache.Lock)
        {
            _open.RemoveRange(0, _returned);
            (_returned, _isInDoubt, _round, _current) = (0, false, null, null);
            _isSplit &= _open.Count > 0;
        }
    }

    /// <summary>Ends a round of failed attempts. Several events are then delivered in parts, to find those that fail.</summary>
    /// <returns>The round, if <see cref="Returned"/> is to be set aside; null if it is to be delivered again.</returns>
    public FailureRound? EndRound()
    {
        lock (cache.Lock)
        {
            if (_round?.End() != true) return null;
            if (Returned.Sum(static part => part.Count) <= 1) return _round;
            RecordPart[] parts = [.. Returned.SelectMany(static part => part.Split())];
            _open.RemoveRange(0, _returned);
            _open.InsertRange(0, parts);
            (_returned, _isSplit, _round) = (0, true, null);
            return null;
        }
    }

    /// <inheritdoc/>
    public void RecordDeliveryFailure()
    {
        lock (cache.Lock) _isInDoubt = true;
    }

    /// <inheritdoc/>
    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _current;
    }

    /// <inheritdoc/>
    public bool MoveNext() => MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success;

    /// <inheritdoc/>
    public QueueCacheCursorMoveResult MoveNextWithResult()
    {
        lock (cache.Lock)
        {
            // An agent that filters a record out makes no call. It has finished with earlier records if it takes one at a time, or if
            // it asks again after the end of a batch.
            if (_isInDoubt) (_returned, _isInDoubt) = (0, false);
            else if (cache.DeliversSingly || _wasEmpty) Confirm();
            _current = _isDisposed ? null : Advance();
            (HasMoved, _wasEmpty) = (true, _current is null);
            return _wasEmpty ? QueueCacheCursorMoveResult.NoData : QueueCacheCursorMoveResult.Success;
        }
    }

    /// <inheritdoc/>
    public void Refresh(StreamSequenceToken token)
    {
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (cache.Lock)
        {
            if (_isDisposed) return;
            _isDisposed = true;
            Shed();
            cache.Remove(this);
        }
    }

    private StreamDelivery? Advance()
    {
        if (_probe is not null && !HasMoved)
        {
            _pauses = true;
            return _probe;
        }

        if (_pauses)
        {
            _pauses = false;
            cache.Wake(stream);
            return null;
        }

        if (_probe is { IsUsed: false }) _start.Index++;
        _probe = null;
        // An agent that collects a batch ends it here.
        if (_isSplit && _returned > 0) return null;
        while (_returned == _open.Count)
        {
            if (TakeReady() is not { } record) return null;
            int first = record.Sequence == _start.Sequence ? _start.Index : 0;
            if (first < record.Count) _open.Add(new RecordPart(record, first, record.Count - first));
        }

        return new StreamDelivery(cache.Reader, this, _open[_returned++]);
    }

    private StreamRecord? TakeReady()
    {
        if (_gap is { } gap)
        {
            // The agent drops a batch that it has begun to collect if the cursor throws.
            if (_open.Count > 0) return null;
            // Orleans skips a miss that is a result without telling the subscriber. It passes an exception on.
            cache.ExpectRecovery(gap.Resume);
            throw new QueueCacheMissException(
                new EventSequenceTokenV2(gap.Requested), new EventSequenceTokenV2(gap.Resume), new EventSequenceTokenV2(cache.Read));
        }

        if (_ready.Count == 0 && !_isLive)
        {
            if (!cache.HasAllFrom(_next))
            {
                cache.RequestFetch(this);
                return null;
            }

            foreach (StreamRecord record in cache.RecentFrom(_next))
                if (record.Stream == stream) Enqueue(record);
            (_isLive, BeginsAtOldest) = (true, false);
        }

        return _ready.Count > 0 ? Dequeue() : null;
    }

    private void Enqueue(StreamRecord record)
    {
        if (record.Sequence < _next) return;
        _next = record.Sequence + 1;
        _ready.Enqueue(record);
        ReadyBytes += record.Value.Length;
        cache.Hold(this, record);
    }

    private StreamRecord Dequeue()
    {
        StreamRecord record = _ready.Dequeue();
        ReadyBytes -= record.Value.Length;
        cache.Release(record);
        return record;
    }
}
