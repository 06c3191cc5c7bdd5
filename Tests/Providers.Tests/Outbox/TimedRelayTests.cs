using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>The relay of timed events, step by step, on a real store.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class TimedRelayTests(MailCluster cluster)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly QueueOutbox _outbox = new StreamStore(cluster.Clerk, $"test/{Guid.NewGuid():N}", 1, TimeProvider.System).Outboxes[0];
    private (long Read, long Delivered) _progress;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Events_MoveOnce_InTheOrderOfTheirTimes_AndNeverEarly()
    {
        await StoreAsync(Entry(3, Hour + TimeSpan.FromTicks(1)), Entry(2, Hour), Entry(1, -Hour));
        TimedRelay one = await OpenAsync(), other = await OpenAsync();
        await StepAsync(one, 1);
        _time.Advance(Hour);
        await StepAsync(one, 1, 2);
        _time.Advance(Hour);
        TimeSpan late = Hour - TimeSpan.FromMilliseconds(1);
        Assert.Equal(new TimedBacklog(1, late), await _outbox.Timed.ReadBacklogAsync(_time.GetUtcNow(), Cancel));
        await Task.WhenAll(one.StepAsync(Cancel), other.StepAsync(Cancel));
        await StepAsync(one, 1, 2, 3);
        Assert.Equal(Timeout.InfiniteTimeSpan, await one.StepAsync(Cancel));
    }

    [Fact]
    public async Task Relay_DoesNotUseTheStore_UntilTheNextTime()
    {
        await StoreAsync(Entry(1, Hour));
        TimedRelay relay = await OpenAsync();
        await StepAsync(relay);
        CancellationToken failsEachRequest = new(canceled: true);
        _time.Advance(Hour / 2);
        await relay.StepAsync(failsEachRequest);
        _time.Advance(Hour / 2);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => relay.StepAsync(failsEachRequest));
        await StepAsync(relay, 1);
    }

    [Fact]
    public async Task WrongClock_MovesNothing_UntilAMajorityHasItsTime()
    {
        NodeClocks clocks = new(_time);
        clocks.Set(2 * Hour, "n1");
        clocks.Silent.Add("n3");
        using ClusterClock calendar = await clocks.OpenAsync("n1");
        await StoreAsync(Entry(1, Hour));
        TimedRelay relay = await OpenAsync(calendar);
        await StepAsync(relay);

        clocks.Silent.Clear();
        await calendar.CompareAsync(Cancel);
        await StepAsync(relay);

        clocks.Set(2 * Hour, "n2");
        await calendar.CompareAsync(Cancel);
        await StepAsync(relay, 1);
    }

    [Fact]
    public async Task Burst_WaitsForTheReader_AndForAWhileForTheSubscribers()
    {
        await StoreAsync([.. Enumerable.Range(0, 3 * TimedRelay.PageEntries).Select(_ => Entry(1, -Hour))]);
        await _outbox.Log.AppendAsync([Record(1)], Cancel);
        TimedRelay relay = await OpenAsync();
        await HasMovedAsync(pages: 1);
        _time.Advance(TimedRelay.LongestDelivery);
        await HasMovedAsync(pages: 1);
        _progress.Read = long.MaxValue;
        await HasMovedAsync(pages: 2);
        await HasMovedAsync(pages: 2);
        _progress.Delivered = long.MaxValue;
        await HasMovedAsync(pages: 3);

        async Task HasMovedAsync(int pages)
        {
            await relay.StepAsync(Cancel);
            Assert.Equal(1 + (pages * TimedRelay.PageEntries), (await _outbox.Log.ReadPositionsAsync(Cancel)).End.Events);
        }
    }

    [Fact]
    public async Task HeldEntries_DelayNoOther_MoveAfterTheirCommit_AndVanishAfterACrash()
    {
        await HoldAsync(Entry(8, -3 * Hour), Entry(9, Hour));
        OutboxHold slow = await HoldAsync(Entry(2, -2 * Hour));
        await StoreAsync(Entry(1, -Hour));
        TimedRelay relay = await OpenAsync();
        await StepAsync(relay, 1);
        await cluster.Clerk.TransactAsync(Txn.If(slow.IsOpen).Then(slow.Commit), Cancel);
        await StepAsync(relay, 1, 2);
        _time.Advance(OutboxRelay.LongestHold);
        await StepAsync(relay, 1, 2);
        Assert.Equal(default, await _outbox.Timed.ReadBacklogAsync(_time.GetUtcNow(), Cancel));
    }

    // These bytes are a fixture of version 0.9, and never change.
    [Fact]
    public async Task StoredEntry_KeepsItsFormat()
    {
        byte[] key = [.. _outbox.Timed.Prefix, .. "000000DC6B069A80/{shop/order/7}/0000000000000000-0123456789ABCDEF"u8];
        byte[] value = Convert.FromHexString(
            "012C000000" + "01809A066BDC00000001000000" + "00000000000000000000000000000000" + "010000000100000000000000616207");
        Assert.Equal("$timed/shop/orders/3/", Encoding.ASCII.GetString(new TimedOutbox(cluster.Clerk, "shop/orders/3").Prefix));
        Assert.Equal("$streams/{shop/orders/3}/head/deadlines", Encoding.ASCII.GetString(new QueueKeys("shop/orders", 3).HasTimed));
        Assert.Equal(key[..^QueueOutbox.RandomDigits], Entry(7, Hour).Key[..^QueueOutbox.RandomDigits].ToArray());
        Assert.Equal(value, Entry(7, Hour).Value.ToArray());

        await StoreAsync(Do.Put(key, value));
        _time.Advance(Hour);
        await StepAsync(await OpenAsync(), 7);
    }

    private StreamRecord Record(byte content) => StreamRecord.Create(StreamId.Create("a", "b"), _time.GetUtcNow(), 1, [], [content]);

    private TransactionStep Entry(byte content, TimeSpan delay)
    {
        long dueMs = TimedOutbox.ToDueMs(_time.GetUtcNow() + delay);
        StreamRecord record = Record(content);
        record.Postpone(dueMs);
        return _outbox.Timed.Put("{shop/order/7}"u8.ToArray(), dueMs, QueueOutbox.Encode([record], KeyValueLimits.Default)).Single();
    }

    private async Task StoreAsync(params TransactionStep[] entries)
    {
        await _outbox.EnableTimedAsync(Cancel);
        foreach (TransactionStep[] some in entries.Chunk(100)) await cluster.Clerk.TransactAsync(Txn.Of(some), Cancel);
    }

    private async Task<OutboxHold> HoldAsync(params TransactionStep[] entries)
    {
        OutboxHold hold = OutboxHold.For(cluster.Clerk, entries);
        await hold.StageAsync(entries, KeyValueLimits.Default, Cancel);
        return hold;
    }

    private async Task<TimedRelay> OpenAsync(TimeProvider? calendar = null)
    {
        TimedRelay relay = new(_outbox, KeyValueLimits.Default, _time)
        {
            Calendar = calendar ?? _time, Progress = () => _progress,
        };
        relay.Observe(await _outbox.Log.WatchAsync(Cancel).FirstAsync(Cancel));
        return relay;
    }

    private async Task StepAsync(TimedRelay relay, params byte[] queued)
    {
        await relay.StepAsync(Cancel);
        List<StreamRecord> records = await _outbox.Log.ReadAsync(0, long.MaxValue - 1, 10, Cancel);
        Assert.Equal(queued, records.Select(static record => record.Events.Span[0]));
    }
}
