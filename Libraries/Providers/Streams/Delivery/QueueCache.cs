using System.Diagnostics.CodeAnalysis;
using Orleans.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The recent records of a queue and the cursors of its subscriptions. It does not use the store.</summary>
/// <param name="reader">Deserializes events.</param>
/// <param name="time">The clock.</param>
/// <param name="work">Set when the receiver has work.</param>
internal sealed partial class QueueCache(EventReader reader, TimeProvider time, Signal work) : IQueueCache
{
    /// <summary>The bytes of recent records, and the bytes of records in cursors at which the receiver stops reading.</summary>
    public const int RecentBytes = 2 << 20, ReadyBytes = 4 << 20;

    /// <summary>The sequence number that stands for the oldest record in the store.</summary>
    public const long Oldest = 1;

    private const int RecordOverhead = 200;

    // A token this far ahead of the clock and the queue comes from another provider.
    private static readonly TimeSpan LongestSkew = TimeSpan.FromHours(1);
    private readonly Dictionary<StreamId, List<StreamCursor>> _cursors = [];
    private readonly List<StreamRecord> _recent = [];
    private readonly HashSet<StreamCursor> _fetches = [];
    private readonly HashSet<StreamId> _wakes = [], _announced = [];
    private ReadMarks _marks = new(default);
    private long _recentBytes, _recentAfter, _readyBytes;
    private long? _recovery;

    /// <summary>Protects the cache and its cursors. The agent's scheduler runs most calls, but another call filter may leave it.</summary>
    public Lock Lock { get; } = new();

    /// <summary>Deserializes events.</summary>
    public EventReader Reader => reader;

    /// <summary>Whether the agent takes one record from a cursor for each delivery, as it does by default.</summary>
    public bool DeliversSingly { get; init; } = true;

    /// <summary>The sequence number up to which the queue was read.</summary>
    public long Read => _marks.Read.Sequence;

    /// <summary>The sequence number from which on all records are in memory.</summary>
    public long FirstInMemory => Volatile.Read(ref _recentAfter) + 1;

    /// <summary>Whether the cursors hold as many records as they may.</summary>
    public bool IsFull => Volatile.Read(ref _readyBytes) >= ReadyBytes;

    /// <summary>Whether the cursors hold at most half as many records as they may.</summary>
    public bool IsHalfEmpty => Volatile.Read(ref _readyBytes) <= ReadyBytes / 2;

    /// <summary>Begins after a stored position. A restore or a recovery can make that an earlier one than the cache has.</summary>
    public void Start(QueuePosition delivered)
    {
        lock (Lock)
        {
            _recent.Clear();
            _untaken.Clear();
            _passed = 0;
            (_marks, _recentBytes, _recentAfter, _registered) = (new ReadMarks(delivered), 0, delivered.Sequence, delivered.Sequence);
            foreach (KeptPosition kept in _kept) kept.Sequence = Math.Min(kept.Sequence, delivered.Sequence + 1);
            foreach (StreamCursor cursor in _cursors.Values.SelectMany(static cursors => cursors))
            {
                cursor.Rewind(delivered.Sequence + 1);
                _busy.Add(cursor);
                Wake(cursor.Stream);
            }
        }
    }

    /// <inheritdoc/>
    public void AddToCache(IList<IBatchContainer> messages)
    {
        lock (Lock)
        {
            int earlier = _recent.Count, evicted = 0;
            foreach (IBatchContainer message in messages)
            {
                if (message is not Announcement { Record: { } record }) continue;
                _marks.Add(record);
                _recent.Add(record);
                if (record.IsTimed) _untaken.Add(record.Sequence);
                _recentBytes += SizeOf(record);
                if (!_cursors.TryGetValue(record.Stream, out List<StreamCursor>? cursors)) continue;
                foreach (StreamCursor cursor in cursors) cursor.Offer(record);
            }

            for (; evicted < earlier && _recentBytes > RecentBytes; evicted++)
                (_recentBytes, _recentAfter) = (_recentBytes - SizeOf(_recent[evicted]), _recent[evicted].Sequence);
            _recent.RemoveRange(0, evicted);
        }
    }

    /// <summary>Records that there is no record between the last one and the queue's end.</summary>
    public void Reach(QueuePosition end)
    {
        lock (Lock)
        {
            if (_registered == Read) _registered = Math.Max(_registered, end.Sequence);
            _marks.Reach(end);
        }
    }

    /// <inheritdoc/>
    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        lock (Lock)
        {
            if (Recover(streamId) is { } recovered) return recovered;
            if (token is null) return Add(streamId, Read + 1);
            if (token.SequenceNumber > Math.Max(Read, SequenceClock.At(time.GetUtcNow() + LongestSkew)))
            {
                StreamCursor foreign = Add(streamId, _marks.Delivered.Sequence + 1);
                foreign.ReportGap(token.SequenceNumber, foreign.Next);
                foreign.Pause();
                return foreign;
            }

            bool isBetween = token.EventIndex == StreamCursor.AfterRecord;
            StreamCursor cursor = Add(streamId, isBetween ? token.SequenceNumber + 1 : token.SequenceNumber);
            if (isBetween) cursor.BeginsAtOldest = cursor.Next == Oldest;
            else cursor.BeginAt(token.SequenceNumber, Math.Max(0, token.EventIndex));
            if (!isBetween) cursor.ResumedAt = token.SequenceNumber;
            return cursor;
        }
    }

    /// <inheritdoc/>
    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition)
    {
        lock (Lock)
        {
            if (Recover(streamId) is { } recovered) return QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(recovered);
            bool isOldest = startPosition == StreamSubscriptionStartPosition.EarliestAvailable;
            StreamCursor cursor = Add(streamId, isOldest ? Oldest : Read + 1);
            cursor.BeginsAtOldest = isOldest;
            return QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(cursor);
        }
    }

    /// <inheritdoc/>
    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    /// <summary>False: the receiver waits for room itself, because it must still fetch for cursors and save their progress.</summary>
    public bool IsUnderPressure() => false;

    /// <inheritdoc/>
    public int GetMaxAddCount() => QueueAdapterConstants.UNLIMITED_GET_QUEUE_MSG;

    /// <summary>Frees the records of the slowest subscribers, so that they do not delay the other streams.</summary>
    public void Shed()
    {
        lock (Lock)
        {
            foreach (StreamCursor cursor in _busy.OrderByDescending(static cursor => cursor.ReadyBytes).TakeWhile(_ => !IsHalfEmpty))
                cursor.Shed();
        }
    }

    /// <summary>Some of the cursors that wait for records from the store, each with the first sequence number that it needs.</summary>
    public List<(StreamCursor Cursor, long From)> PeekFetches(int most)
    {
        lock (Lock) return _fetches.Count == 0 ? [] : [.. _fetches.Take(most).Select(static cursor => (cursor, cursor.Next))];
    }

    /// <summary>Gives a cursor the records that were fetched for it.</summary>
    public void Fill(StreamCursor cursor, StreamPage page)
    {
        lock (Lock)
        {
            if (!_fetches.Remove(cursor)) return;
            cursor.Fill(page);
            Wake(cursor.Stream);
            if (_fetches.Count > 0) work.Set();
        }
    }

    /// <summary>Adds an announcement for each stream whose cursors have to run, or that has lost its cursors too early.</summary>
    public void TakeWakes(List<IBatchContainer> announcements)
    {
        lock (Lock)
        {
            // The agent registers a stream from its first announcement.
            announcements.InsertRange(0, TakeOrphans());
            _announced.UnionWith(_wakes.Where(_cursors.ContainsKey));
            announcements.AddRange(_announced.Select(stream => new Announcement(stream, Read + 1)));
            _wakes.Clear();
            _announced.Clear();
        }
    }

    /// <summary>Makes the agent register a stream that it has dropped.</summary>
    public void Announce(StreamId stream)
    {
        lock (Lock) _announced.Add(stream);
        work.Set();
    }

    /// <summary>The sequence number from which the agent is registering a stream. It keeps a cursor there meanwhile.</summary>
    public long FirstOf(StreamId stream)
    {
        lock (Lock)
        {
            IEnumerable<StreamCursor> unused = _cursors.GetValueOrDefault(stream)?.Where(static cursor => !cursor.HasMoved) ?? [];
            return unused.Min(static cursor => (long?)cursor.Next) ?? _marks.Delivered.Sequence + 1;
        }
    }

    /// <summary>Whether all subscribers of a stream have all its events.</summary>
    public bool IsDelivered(StreamId stream)
    {
        lock (Lock) return _cursors.GetValueOrDefault(stream)?.TrueForAll(static cursor => cursor.Needed == long.MaxValue) != false;
    }

    /// <summary>Finds the cursor of a subscription whose delivery has failed.</summary>
    public StreamCursor? FindFailed(StreamId stream, Guid subscription)
    {
        lock (Lock)
        {
            List<StreamCursor> failed = _cursors.GetValueOrDefault(stream)?.FindAll(static cursor => cursor.HasFailed) ?? [];
            // A cursor does not know its subscription if no call was made yet.
            return failed.Find(cursor => cursor.Subscription == subscription)
                ?? failed.Find(static cursor => cursor.Subscription == Guid.Empty);
        }
    }

    // The members below are for cursors, which hold the lock.

    /// <summary>Whether the recent records include all from a sequence number on.</summary>
    internal bool HasAllFrom(long sequence) => sequence > _recentAfter;

    /// <summary>The recent records from a sequence number on.</summary>
    internal IEnumerable<StreamRecord> RecentFrom(long sequence)
    {
        int first = _recent.Count;
        while (first > 0 && _recent[first - 1].Sequence >= sequence) first--;
        return _recent.Skip(first);
    }

    /// <summary>Asks the receiver for a cursor's next records.</summary>
    internal void RequestFetch(StreamCursor cursor)
    {
        if (_fetches.Add(cursor)) work.Set();
    }

    /// <summary>Makes the agent run the idle cursors of a stream.</summary>
    internal void Wake(StreamId stream)
    {
        if (_wakes.Add(stream)) work.Set();
    }

    /// <summary>Sets the position of the next cursor, which the agent creates in the same turn after a cursor has thrown.</summary>
    internal void ExpectRecovery(long sequence) => _recovery = sequence;

    /// <summary>Counts a record that waits in a cursor.</summary>
    internal void Hold(StreamCursor cursor, StreamRecord record)
    {
        _busy.Add(cursor);
        if (record.Readers++ == 0) _readyBytes += SizeOf(record);
    }

    /// <summary>Counts a record that has left a cursor.</summary>
    internal void Release(StreamRecord record)
    {
        if (--record.Readers > 0) return;
        bool wasHalfEmpty = IsHalfEmpty;
        _readyBytes -= SizeOf(record);
        if (IsHalfEmpty && !wasHalfEmpty) work.Set();
    }

    private static int SizeOf(StreamRecord record) => record.Value.Length + RecordOverhead;

    private StreamCursor? Recover(StreamId stream)
    {
        if (_recovery is not { } sequence) return null;
        _recovery = null;
        StreamCursor cursor = Add(stream, sequence);
        cursor.Pause();
        return cursor;
    }

    private StreamCursor Add(StreamId stream, long sequence)
    {
        StreamCursor cursor = new(this, stream, Math.Max(1, sequence));
        if (!_cursors.TryGetValue(stream, out List<StreamCursor>? cursors)) _cursors[stream] = cursors = [];
        cursors.Add(cursor);
        _busy.Add(cursor);
        return cursor;
    }
}
