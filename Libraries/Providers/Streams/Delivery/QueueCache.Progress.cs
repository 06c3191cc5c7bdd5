using Orleans.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The position up to which no subscriber needs a record. A new reader of the queue begins there.</summary>
internal sealed partial class QueueCache
{
    // After a response the agent creates the cursor in one of its next turns. After a failure it pauses for up to 30 s and calls again.
    private static readonly TimeSpan AfterResponse = TimeSpan.FromMilliseconds(500), AfterFailure = TimeSpan.FromMinutes(2);

    // Includes every cursor that needs a record, so that idle subscriptions cost nothing.
    private readonly HashSet<StreamCursor> _busy = [];
    private readonly Dictionary<Guid, (long Needed, long EndedAt, TimeSpan Linger)> _handshakes = [];
    private readonly Dictionary<StreamId, long> _orphans = [];
    private readonly HashSet<KeptPosition> _kept = [];
    private long _registered;
    private CancellationToken _stopping;

    /// <summary>Whether the agent is shutting down. It then disposes of cursors and reports failures without retrying.</summary>
    public bool IsStopping => _stopping.IsCancellationRequested;

    /// <summary>Whether records or cursors are waiting, so that <see cref="Advance"/> can give another result later.</summary>
    public bool IsBusy
    {
        get
        {
            lock (Lock) return _marks.Delivered != _marks.Read || _busy.Count > 0 || _handshakes.Count > 0 || _kept.Count > 0;
        }
    }

    /// <summary>The delivered position, and the time at which the oldest record after it was sent.</summary>
    public (QueuePosition Delivered, DateTimeOffset? OldestSentAt) Progress
    {
        get
        {
            lock (Lock) return (_marks.Delivered, _marks.OldestSentAt);
        }
    }

    /// <summary>Records that the agent asks for more. It has then created the cursors for all records that it was given.</summary>
    /// <param name="stopping">Cancelled when the agent begins to shut down.</param>
    public void Resume(CancellationToken stopping)
    {
        lock (Lock)
        {
            _stopping = stopping;
            if (!IsStopping) _registered = Read;
        }
    }

    /// <summary>Keeps the records from a sequence number on undelivered, for a subscriber that the agent does not have yet.</summary>
    public KeptPosition Keep(long sequence)
    {
        KeptPosition kept = new() { Sequence = sequence };
        lock (Lock) _kept.Add(kept);
        return kept;
    }

    /// <summary>Ends <see cref="Keep"/>.</summary>
    public void Release(KeptPosition kept)
    {
        lock (Lock) _kept.Remove(kept);
    }

    /// <summary>Keeps the position for a new subscriber, which has no cursor until it has told its own position.</summary>
    public void BeginHandshake(Guid subscription)
    {
        lock (Lock)
        {
            long needed = _handshakes.TryGetValue(subscription, out var earlier) ? earlier.Needed : _registered + 1;
            _handshakes[subscription] = (needed, 0, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Records the end of a call that asked a subscriber for its position.</summary>
    public void EndHandshake(Guid subscription, bool isRepeated)
    {
        lock (Lock)
        {
            if (_handshakes.TryGetValue(subscription, out var begun))
                _handshakes[subscription] = (begun.Needed, time.GetTimestamp(), isRepeated ? AfterFailure : AfterResponse);
        }

        work.Set();
    }

    /// <summary>Moves the delivered position as far as all subscribers allow. Only between two turns of the agent.</summary>
    /// <returns>That position, and the first sequence number that a cursor needs, which is earlier while a subscriber rewinds.</returns>
    public (QueuePosition Delivered, long Needed) Advance()
    {
        lock (Lock)
        {
            long needed = _registered + 1;
            _busy.RemoveWhere(static cursor => cursor.Needed == long.MaxValue);
            foreach (StreamCursor cursor in _busy) needed = Math.Min(needed, cursor.Needed);
            foreach (KeptPosition kept in _kept) needed = Math.Min(needed, kept.Sequence);
            foreach (long orphan in _orphans.Values) needed = Math.Min(needed, orphan);
            foreach ((Guid subscription, (long first, long endedAt, TimeSpan linger)) in _handshakes)
            {
                bool isOver = linger != Timeout.InfiniteTimeSpan && !IsStopping && time.GetElapsedTime(endedAt) > linger;
                if (isOver) _handshakes.Remove(subscription);
                else needed = Math.Min(needed, first);
            }

            needed = StopAtUntaken(needed);
            _marks.DeliverBefore(needed);
            return (_marks.Delivered, needed);
        }
    }

    /// <summary>Runs all cursors with undelivered records again. The agent leaves one idle after an unexpected exception.</summary>
    public void WakeBusy()
    {
        lock (Lock) _wakes.UnionWith(_busy.Where(static cursor => cursor.Needed != long.MaxValue).Select(static cursor => cursor.Stream));
    }

    /// <summary>Forgets a cursor that the agent has disposed of.</summary>
    internal void Remove(StreamCursor cursor)
    {
        _fetches.Remove(cursor);
        if (IsStopping) return;
        _busy.Remove(cursor);
        List<StreamCursor> others = _cursors[cursor.Stream];
        others.Remove(cursor);
        if (others.Count == 0) _cursors.Remove(cursor.Stream);
        // The agent also drops a stream that was inactive, even if its cursors only wait for the store. Their records must not be lost.
        if (!cursor.HasMoved || cursor.Needed > Read) return;
        _orphans[cursor.Stream] = Math.Min(cursor.Needed, _orphans.GetValueOrDefault(cursor.Stream, long.MaxValue));
        work.Set();
    }

    // The agent registers these streams again, and finds the subscribers that they still have.
    private List<IBatchContainer> TakeOrphans()
    {
        List<IBatchContainer> announcements = [];
        if (IsStopping) return announcements;
        foreach ((StreamId stream, long needed) in _orphans)
        {
            if (_cursors.ContainsKey(stream)) continue;
            long first = Math.Max(needed, _marks.Delivered.Sequence + 1);
            announcements.Add(new Announcement(stream, first));
            _registered = Math.Min(_registered, first - 1);
        }

        _orphans.Clear();
        return announcements;
    }

    /// <summary>A position that the delivered one does not pass.</summary>
    internal sealed class KeptPosition
    {
        /// <summary>The first sequence number that is needed. It goes back if the queue does.</summary>
        public long Sequence { get; set; }
    }
}
