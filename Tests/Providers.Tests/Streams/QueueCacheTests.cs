using Microsoft.Extensions.Time.Testing;
using Orleans.Streams;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>The delivered position and the memory of a queue's reader. The tests act as Orleans' pulling agent.</summary>
public sealed class QueueCacheTests
{
    private static readonly StreamId Stream = StreamId.Create("orders", "ann");
    private readonly FakeTimeProvider _time = new();
    private readonly QueueCache _cache;
    private long _last;

    public QueueCacheTests() => _cache = new QueueCache(null!, _time, new Signal(_time));

    private long Delivered => _cache.Advance().Delivered.Sequence;

    [Fact]
    public void Delivered_StaysBeforeRecords_ThatHaveNoCursorYet_OrAreOnTheirWay()
    {
        Announcement first = Read(3);
        Assert.Equal(0, Delivered);
        StreamCursor cursor = Open(first);
        _cache.Resume(CancellationToken.None);
        Assert.Equal((1L, 2L), (Take(cursor), Take(cursor)));
        cursor.BeginAttempt(Guid.NewGuid(), default);
        Assert.Equal(1, Delivered);

        // After a second handshake the agent goes on without reporting that the attempt has failed.
        Assert.Equal((2L, 3L, 0L), (Take(cursor), Take(cursor), Take(cursor)));
        Assert.Equal(3, Delivered);
    }

    [Fact]
    public void Delivered_WaitsForASubscriberInItsHandshake()
    {
        Guid subscription = Guid.NewGuid();
        _cache.BeginHandshake(subscription);
        Read(2);
        _cache.Resume(CancellationToken.None);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(0, Delivered);
        _cache.EndHandshake(subscription, isRepeated: false);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2, Delivered);
    }

    [Fact]
    public void Cursors_ThatAShutdownDisposesOf_KeepTheirPosition()
    {
        using CancellationTokenSource stopping = new();
        StreamCursor cursor = Open(Read(3));
        _cache.Resume(stopping.Token);
        Assert.Equal((1L, 2L), (Take(cursor), Take(cursor)));
        stopping.Cancel();
        cursor.Dispose();
        Assert.Equal(1, Delivered);
    }

    [Fact]
    public void Stream_ThatTheAgentDropsWithUndeliveredRecords_IsAnnouncedAgain()
    {
        StreamCursor cursor = Open(Read(3));
        _cache.Resume(CancellationToken.None);
        Assert.Equal((1L, 2L), (Take(cursor), Take(cursor)));
        cursor.Dispose();
        Assert.Equal(1, Delivered);
        List<IBatchContainer> announcements = [];
        _cache.TakeWakes(announcements);
        Assert.Equal(1, Delivered);
        Assert.Equal(2, Take(Open(Assert.Single(announcements))));
    }

    [Fact]
    public void Backlog_OfAStalledCursor_LeavesMemory_AndIsFetchedLater()
    {
        StreamCursor cursor = Open(Read(1));
        Assert.Equal(1, Take(cursor));
        for (int i = 0; i < 50; i++) Read(1, bytes: 100_000);
        Assert.True(_cache.IsFull);
        _cache.Shed();
        Assert.Equal((0L, false), (cursor.ReadyBytes, _cache.IsFull));
        Assert.InRange(_cache.RecentFrom(0).Sum(static record => record.Value.Length), 1, QueueCache.RecentBytes);
        Assert.Equal(0, Take(cursor));
        Assert.Equal([(cursor, 2L)], _cache.PeekFetches(10));
    }

    [Fact]
    public void Marks_OfALongBacklog_StayCloseToEveryPosition()
    {
        const int Records = 20 * ReadMarks.MostMarks;
        ReadMarks marks = new(default);
        byte[] value = StreamRecord.Create(Stream, default, 1, [], []).Value;
        for (int i = 1; i <= Records; i++) marks.Add(StreamRecord.Decode(i, value));
        for (int needed = 100; needed < Records; needed += 9973)
        {
            marks.DeliverBefore(needed);
            Assert.InRange(marks.Delivered.Events, needed - 64, needed - 1);
        }
    }

    [Fact]
    public void Round_BlamesTheSubscriber_OnlyWithoutAnOutage_OrAfterManyTimeouts()
    {
        FailureRound round = new();
        Assert.False(End(new OrleansException("Wrapped.", new SiloUnavailableException()), new InvalidDataException()));
        for (int i = 1; i < FailureRound.TimeoutRounds; i++) Assert.False(End(new TimeoutException()));
        Assert.True(End(new TimeoutException()));
        Assert.True(End(new InvalidDataException()));

        bool End(params Exception[] failures)
        {
            foreach (Exception failure in failures) round.Add(FailureRound.KindOf(failure), failure);
            return round.End();
        }
    }

    // Returns 0 if the cursor has no data.
    private static long Take(StreamCursor cursor) => cursor.MoveNext() ? cursor.GetCurrent(out _)!.SequenceToken.SequenceNumber : 0;

    private StreamCursor Open(IBatchContainer first) => (StreamCursor)_cache.GetCacheCursor(Stream, first.SequenceToken);

    private Announcement Read(int count, int bytes = 0)
    {
        byte[] value = StreamRecord.Create(Stream, _time.GetUtcNow(), 1, [], new byte[bytes]).Value;
        Announcement[] all =
            [.. Enumerable.Range(0, count).Select(_ => new Announcement(Stream, ++_last, StreamRecord.Decode(_last, value)))];
        _cache.AddToCache([.. all]);
        return all[0];
    }
}
