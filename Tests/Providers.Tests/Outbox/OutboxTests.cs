using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Core;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Outbox.MailCluster;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>A state and its events become durable together, and the events enter their stream once and in order.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class OutboxTests(MailCluster cluster) : IDisposable
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => cluster.Lossy.KeepsOutboxes = false;

    [Fact]
    public async Task Events_EnterTheirQueueWithTheState_AgainAfterTheOutboxHasEmptied()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            for (int coin = 0; coin < 120; coin++) grain.Add(grain.Purse, coin);
            await grain.Purse.WriteStateAsync();
            await grain.SendAsync(grain.Second, 120);
            Assert.Equal(0, await WaitingAsync());
            cluster.Lossy.KeepsOutboxes = true;
            await grain.SendAsync(grain.Purse, 121);
            cluster.Lossy.KeepsOutboxes = false;
            await grain.SendAsync(grain.Second, 122);
            Assert.Equal(2, await WaitingAsync());
        }));
        await stream.AreAsync([.. Enumerable.Range(0, 123)]);
        await cluster.WithoutReaderAsync(async () =>
        {
            await RunAsync(static grain => grain.SendAsync(grain.Purse, 123));
            Assert.Equal(0, await WaitingAsync());
        });
        await stream.AreAsync([.. Enumerable.Range(0, 124)]);

        // A rewind finds the records by the index that the store has written.
        StreamPage indexed = await cluster.Outbox.Log.ReadStreamAsync(cluster.Stream(_name).StreamId, 0, long.MaxValue - 1, Cancel);
        Assert.Equal(124, indexed.Records.Count);

        async Task<int> WaitingAsync() => await cluster.Outbox.ListAsync([], Cancel)
            .CountAsync(entry => entry.Records![0].Stream.GetKeyAsString() == _name, Cancel);
    }

    [Theory]
    [InlineData("refusal")]
    [InlineData("activation")]
    [InlineData("read")]
    [InlineData("hold")]
    public async Task Events_KeepTheirOrder_BehindAnEntryInTheOutbox(string between)
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(async () =>
        {
            await RunAsync(async grain =>
            {
                for (int i = 0; between == "hold" && i < 6; i++)
                    grain.Purse.AddToOutbox(grain.Stream<byte[]>("large"), new byte[400 << 10]);
                cluster.Lossy.KeepsOutboxes = true;
                await grain.SendAsync(grain.Purse, 1);
                (cluster.Lossy.KeepsOutboxes, cluster.Lossy.IsFull) = (false, true);
                if (between == "refusal") await FailureAsync(() => grain.SendAsync(grain.Purse, -1));
                cluster.Lossy.IsFull = false;
                if (between == "read") await grain.Purse.ReadStateAsync();
                if (between == "activation") await grain.DeactivateAsync();
            });
            foreach (int coin in (int[])[2, 3]) await RunAsync(grain => grain.SendAsync(grain.Second, coin));
        });
        await stream.AreAsync(1, 2, 3);
    }

    [Fact]
    public async Task Events_OfSeveralStatesAndActivations_ArriveInOrder_WithoutAnotherActivation()
    {
        cluster.Lossy.KeepsOutboxes = true;
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(async () =>
        {
            for (int coin = 0; coin < 600; coin += 100)
            {
                await RunAsync(async grain =>
                {
                    // More entries than a page has, and one write with more events than an entry has.
                    for (int i = 0; i < 100; i++) await grain.SendAsync(i % 2 == 0 ? grain.Purse : grain.Second, coin + i);
                    await grain.DeactivateAsync();
                });
            }

            await RunAsync(async grain =>
            {
                for (int coin = 600; coin < 720; coin++) grain.Add(grain.Purse, coin);
                await grain.Purse.WriteStateAsync();
                await grain.DeactivateAsync();
            });
            Assert.Equal(720, (await cluster.Outbox.ReadBacklogAsync([], Cancel)).Events);
        });
        await stream.AreAsync([.. Enumerable.Range(0, 720)]);
        Assert.Equal(default, await cluster.Outbox.ReadBacklogAsync([], Cancel));
    }

    [Fact]
    public async Task Events_OfManyGrains_EnterOnce_AlthoughTheRelayLosesRequestsAndResponses()
    {
        cluster.Lossy.KeepsOutboxes = true;
        string[] grains = [.. Enumerable.Range(0, 20).Select(i => _name + i)];
        Deliveries[] streams = await Task.WhenAll(grains.Select(grain => cluster.ListenAsync(grain)));
        await cluster.WithoutReaderAsync(async () =>
        {
            await Task.WhenAll(grains.Select(name => cluster.RunAsync(name, async grain =>
            {
                for (int coin = 0; coin < 5; coin++) await grain.SendAsync(grain.Purse, coin);
            })));

            // A second relay has read the same entries, and moves them late.
            QueueOutbox late = cluster.Outbox;
            List<OutboxEntry> entries = (await late.ReadAsync([], shards: null, Cancel)).Entries[..3];
            long epoch = (await late.Log.WatchAsync(Cancel).FirstAsync(Cancel)).Epoch;
            Assert.False(await late.MoveAsync(entries, epoch + 1, Cancel));
            Assert.True(await cluster.Outbox.MoveAsync(entries[..1], epoch, Cancel));
            Assert.False(await late.MoveAsync(entries, epoch, Cancel));
            cluster.Lossy.Lose(Loss.Answer, Loss.Request, Loss.Answer);
        });
        await Task.WhenAll(streams.Select(static stream => stream.AreAsync(0, 1, 2, 3, 4)));
        await Task.WhenAll(grains.Select(name => cluster.RunAsync(name, static grain => grain.SendAsync(grain.Purse, 5))));
        await Task.WhenAll(streams.Select(static stream => stream.AreAsync(0, 1, 2, 3, 4, 5)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Events_KeepTheirOrder_IfAnotherStateIsReadDuringAWrite(bool keepsOutboxes)
    {
        cluster.Lossy.KeepsOutboxes = keepsOutboxes;
        Deliveries stream = await cluster.ListenAsync(_name);
        foreach (int coin in (int[])[1, 2, 3]) await RunAsync(grain => grain.SendAsync(grain.Second, coin));
        await stream.AreAsync(1, 2, 3);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            Func<Task> release = await cluster.HoldAsync(() => grain.SendAsync(grain.Purse, 4));
            await grain.Second.ReadStateAsync();
            await grain.SendAsync(grain.Second, 5);
            await release();
            await grain.SendAsync(grain.Purse, 6);
        }));
        await stream.AreAsync(1, 2, 3, 4, 5, 6);
    }

    [Fact]
    public Task State_WhoseEventIsRefusedDuringAnEarlierWrite_StillRefusesWrites() => RunAsync(async grain =>
    {
        Func<Task> release = await cluster.HoldAsync(grain.Purse.WriteStateAsync);
        Assert.Throws<NotSupportedException>(() => grain.Add(grain.Purse, 1, Memory));
        await release();
        await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
    });

    [Fact]
    public async Task Conflict_SendsNothing_AndAReadDropsTheEvents()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await RunAsync(async grain =>
        {
            await cluster.Services.GetRequiredKeyedService<IGrainStorage>("Default")
                .WriteStateAsync("purse", grain.GetGrainId(), new GrainState<Purse>(new() { Coins = [1] }));
            await Assert.ThrowsAsync<InconsistentStateException>(() => grain.SendAsync(grain.Purse, 2));
            await grain.Purse.ReadStateAsync();
            await grain.SendAsync(grain.Purse, 3);
        });
        await stream.AreAsync(3);
        Assert.Equal((int[])[1, 3], await cluster.StoredAsync(_name));
    }

    [Theory]
    [InlineData(Loss.Request)]
    [InlineData(Loss.Answer)]
    public async Task Write_WithoutAResponse_SendsItsEventsOnce(Loss loss)
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            await grain.SendAsync(grain.Purse, 1);
            cluster.Lossy.Lose(loss);
            await grain.SendAsync(grain.Purse, 2);
            await grain.SendAsync(grain.Purse, 3);
        }));
        await stream.AreAsync(1, 2, 3);
    }

    [Theory]
    [InlineData(Loss.Request, new[] { 1, 3 })]
    [InlineData(Loss.Answer, new[] { 1, 2, 3 })]
    public async Task UnknownOutcome_RefusesWritesUntilARead_SoStateAndEventsAgree(Loss loss, int[] expected)
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            await grain.SendAsync(grain.Purse, 1);
            cluster.Lossy.Lose(loss);
            cluster.Lossy.IsBlind = true;
            Assert.Equal(OperationOutcome.Unknown, (await FailureAsync(() => grain.SendAsync(grain.Purse, 2))).Outcome);
            cluster.Lossy.IsBlind = false;
            await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
            await grain.Purse.ReadStateAsync();
            await grain.SendAsync(grain.Purse, 3);
        }));
        await stream.AreAsync(expected);
        Assert.Equal(expected, await cluster.StoredAsync(_name));
    }

    [Fact]
    public async Task FullDisk_RefusesTheWrite_WhoseRepetitionHasTheEvents_AndHoldsUpTheRelay()
    {
        cluster.Lossy.KeepsOutboxes = true;
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            await grain.SendAsync(grain.Purse, 1);
            cluster.Lossy.IsFull = true;
            Assert.Equal(ClerkError.DiskFull, (await FailureAsync(() => grain.SendAsync(grain.Purse, 2))).Error);
        }));
        await stream.AreAsync(1);
        await cluster.WithoutReaderAsync(async () =>
        {
            await RunAsync(static grain => grain.Purse.WriteStateAsync());
            cluster.Lossy.IsFull = true;
            await cluster.StartReaderAsync();
            await Eventually.Holds("the metric shows the event", static () => Waiting() == 1);
        });
        await stream.AreAsync(1, 2);
        await Eventually.Holds("the metric is 0", static () => Waiting() == 0);
    }

    [Fact]
    public async Task Clear_SendsEvents_AndDeletesTheRecordIfTheProviderDoes()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            grain.Add(grain.Purse, 1);
            await grain.Purse.ClearStateAsync();
            grain.Add(grain.Deleted, 2);
            cluster.Lossy.Lose(Loss.Answer);
            await grain.Deleted.ClearStateAsync();
            await grain.Deleted.ReadStateAsync();
            Assert.Null(grain.Deleted.Etag);
            await grain.SendAsync(grain.Deleted, 3);
        }));
        await stream.AreAsync(1, 2, 3);
    }

    [Fact]
    public async Task Events_GoWithIndexes_Parts_Expiry_AndMigration()
    {
        Deliveries stream = await cluster.ListenAsync(_name, Direct);
        GrainStates indexed = cluster.Services.GetRequiredKeyedService<GrainStates>(Indexed);
        await indexed.WaitForIndexAsync(ByName, cancellationToken: Cancel);
        await cluster.RunAsync(_name + "-owner", grain =>
        {
            grain.Indexed.State.Name = _name;
            return grain.Indexed.WriteStateAsync();
        });
        await RunAsync(async grain =>
        {
            grain.Indexed.State.Name = _name;
            await Assert.ThrowsAsync<UniqueIndexException>(() => grain.SendAsync(grain.Indexed, -1, Direct));
            await grain.Indexed.ReadStateAsync();
            (grain.Indexed.State.Name, grain.Indexed.State.Notes) = (_name + "-own", new string('n', 3 << 20));
            await grain.SendAsync(grain.Indexed, 1, Direct);
            await grain.SendAsync(grain.Expiring, 2, Direct);
            grain.Add(grain.Migrated, -2, Direct);
            await grain.Migrated.ReadStateAsync();
            await grain.SendAsync(grain.Migrated, 3, Direct);
        });
        await stream.AreAsync(1, 2, 3);
        Assert.Single((await indexed.FindAsync(ByName, _name + "-own", cancellationToken: Cancel)).Items);
    }

    [Fact]
    public Task OtherProviders_AreRefusedAtOnce_WithTheReason() => RunAsync(async grain =>
    {
        Assert.Contains("MemoryGrainStorage", Refusal(() => grain.Add(grain.Memory, 1)), StringComparison.Ordinal);
        Assert.Contains("AddQuorleansStreams", Refusal(() => grain.Add(grain.Purse, 1, Memory)), StringComparison.Ordinal);
        Assert.Contains("ClerkKey", Refusal(() => grain.Add(grain.Purse, 1, Direct)), StringComparison.Ordinal);
        await Assert.ThrowsAsync<NotSupportedException>(
            () => grain.Stream<int>(_name, Memory).SubscribeWithInboxAsync(grain.Purse, static _ => Task.CompletedTask));

        // The coins in memory have no events.
        await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);

        static string Refusal(Action add) => Assert.Throws<NotSupportedException>(add).Message;
    });

    [Fact]
    public Task TooLargeEvents_AreRefused_BeforeAnythingIsWritten() => RunAsync(async grain =>
    {
        IAsyncStream<byte[]> large = grain.Stream<byte[]>("large");
        byte[] most = new byte[Mailbox.MostEventBytes - 1024];
        for (int i = 0; i < Mailbox.MostBytes / Mailbox.MostEventBytes; i++) grain.Purse.AddToOutbox(large, most);
        Assert.Equal(
            ClerkError.TransactionTooLarge, Assert.Throws<QuorleansStorageException>(() => grain.Purse.AddToOutbox(large, most)).Error);
        await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
        await grain.Purse.ReadStateAsync();
        Assert.Equal(ClerkError.ValueTooLarge, Assert.Throws<QuorleansStorageException>(
            () => grain.Second.AddToOutbox(large, new byte[Mailbox.MostEventBytes])).Error);
        (byte[] huge, long before) = (new byte[100 << 20], GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(ClerkError.ValueTooLarge, Assert.Throws<QuorleansStorageException>(
            () => grain.Second.AddToOutbox(large, huge)).Error);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, huge.Length / 4);
        Assert.Empty(await cluster.StoredAsync(_name));
    });

    [Fact]
    public async Task FailedWrite_WhoseChangeIsTakenBack_NeverSendsItsEvent()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(() => RunAsync(async grain =>
        {
            await grain.SendAsync(grain.Purse, 1);
            cluster.Lossy.IsFull = true;
            await FailureAsync(() => grain.SendAsync(grain.Purse, 2));
            cluster.Lossy.IsFull = false;
            grain.Purse.State.Coins.Remove(2);
            await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
            await grain.Purse.ReadStateAsync();
            await grain.SendAsync(grain.Purse, 3);
        }));
        await stream.AreAsync(1, 3);
    }

    [Fact]
    public Task CancelledWrite_WithEvents_RefusesFurtherWrites() => RunAsync(async grain =>
    {
        grain.Add(grain.Purse, 1);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => grain.Purse.WriteStateAsync(new CancellationToken(canceled: true)));
        await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
    });

    [Fact]
    public async Task Outage_OfALaterCallsWrite_KeepsTheChangesAndEventsOfEarlierCalls()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.WithoutReaderAsync(async () =>
        {
            await RunAsync(static grain => grain.SendAsync(grain.Purse, 1));
            await RunAsync(static grain =>
            {
                grain.Add(grain.Purse, 2);
                return Task.CompletedTask;
            });
            cluster.Lossy.IsFull = true;
            await RunAsync(static grain => FailureAsync(grain.Purse.WriteStateAsync));
        });
        await RunAsync(static grain => grain.SendAsync(grain.Purse, 3));
        await stream.AreAsync(1, 2, 3);
    }

    [Fact]
    public async Task Events_ThatExceedOneTransaction_CommitWithTheState_InOrder()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await RunAsync(async grain =>
        {
            await grain.SendAsync(grain.Purse, 0);
            grain.Purse.State.Notes = new string('n', 1_000_000);
            for (int coin = 1; coin < 6; coin++)
            {
                grain.Purse.AddToOutbox(grain.Stream<byte[]>("large"), new byte[400 << 10]);
                grain.Add(grain.Purse, coin);
            }

            await grain.Purse.WriteStateAsync();
            await grain.SendAsync(grain.Purse, 6);
        });
        await stream.AreAsync(0, 1, 2, 3, 4, 5, 6);
        Assert.Empty((await cluster.Clerk.ScanAsync(new() { Prefix = "$outbox-holds/"u8.ToArray() }, Cancel)).Items);
    }

    [Fact]
    public async Task Events_ThatACrashedWriteHasStoredAhead_AreDiscarded_AndHoldUpOnlyUntilThen()
    {
        FakeTimeProvider time = new();
        QueueOutbox outbox = new StreamStore(cluster.Clerk, $"test/{_name}", 1, TimeProvider.System).Outboxes[0];
        OutboxOrder order = new("{grain}"u8.ToArray());
        TransactionStep[] crashed = await order.PutAsync(outbox, [Entry(1), Entry(2)], null, Cancel);
        OutboxHold hold = OutboxHold.For(cluster.Clerk, crashed);
        await hold.StageAsync(crashed, KeyValueLimits.Default, Cancel);
        await cluster.Clerk.ExecuteAsync((await order.PutAsync(outbox, [Entry(3)], null, Cancel))[0], Cancel);
        OutboxRelay relay = new(outbox, KeyValueLimits.Default, time);
        relay.Observe(await outbox.Log.WatchAsync(Cancel).FirstAsync(Cancel) with { HasOutbox = true });

        Assert.NotEqual(Timeout.InfiniteTimeSpan, await relay.StepAsync(Cancel));
        await hold.CheckAsync(Cancel);
        Assert.Empty(await outbox.Log.ReadAsync(0, long.MaxValue - 1, 10, Cancel));
        time.Advance(OutboxRelay.LongestHold);
        await relay.StepAsync(Cancel);
        Assert.Equal(Timeout.InfiniteTimeSpan, await relay.StepAsync(Cancel));
        Assert.Equal([3], Assert.Single(await outbox.Log.ReadAsync(0, long.MaxValue - 1, 10, Cancel)).Events.ToArray());
        Assert.False((await cluster.Clerk.TransactAsync(Txn.If(hold.IsOpen).Then(hold.Commit), Cancel)).Succeeded);
        Assert.Equal(default, await outbox.ReadBacklogAsync([], Cancel));

        static byte[] Entry(byte content) => QueueOutbox.Encode(
            [StreamRecord.Create(StreamId.Create("a", "b"), DateTimeOffset.UnixEpoch, 1, [], [content])], KeyValueLimits.Default).Single();
    }

    [Fact]
    public async Task Grain_WhoseEventsPileUp_IsRefused_UntilTheyHaveMoved()
    {
        QueueOutbox outbox = new StreamStore(cluster.Clerk, $"test/{_name}", 1, TimeProvider.System).Outboxes[0];
        OutboxOrder order = new("{grain}"u8.ToArray());
        byte[][] most = [.. Enumerable.Repeat(new byte[1], OutboxOrder.MostEntries)], one = [new byte[1]];
        var stored = (await order.PutAsync(outbox, one, null, Cancel))[0];
        await cluster.Clerk.ExecuteAsync(stored, Cancel);
        Assert.Equal(ClerkError.Busy, (await Assert.ThrowsAsync<ClerkException>(() => order.PutAsync(outbox, most, null, Cancel))).Error);
        await cluster.Clerk.DeleteAsync(stored.Key, Cancel);
        Assert.Equal(most.Length, (await order.PutAsync(outbox, most, null, Cancel)).Length);
    }

    [Fact]
    public async Task Entry_OfAnUnknownFormat_HoldsUpOnlyItsGrain()
    {
        cluster.Lossy.KeepsOutboxes = true;
        Deliveries stream = await cluster.ListenAsync(_name);
        byte[] key = cluster.Outbox.NewKey("{!first}"u8.ToArray(), 1);
        await cluster.Clerk.PutAsync(key, new byte[] { 9, 9 }, Cancel);
        await RunAsync(static grain => grain.SendAsync(grain.Purse, 1));
        await stream.AreAsync(1);
        Assert.True(await cluster.Clerk.DeleteAsync(key, Cancel));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Read_WithdrawsAnEvent_AlsoBehindAnotherCallsWrite(bool hasSentBefore)
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        if (hasSentBefore) await RunAsync(grain => AddAsync(grain, 1, grain.Plain.WriteStateAsync));
        Task both = null!;

        // Both calls wait for the end of this turn, and then run in one.
        await RunAsync(grain => Task.FromResult(both = Task.WhenAll(
            cluster.RunAsync(_name, static same => same.Plain.WriteStateAsync(), interleaves: true),
            cluster.RunAsync(_name, same => AddAsync(same, 2, same.Plain.ReadStateAsync), interleaves: true))));
        await both;
        await RunAsync(async grain =>
        {
            Func<Task> release = await cluster.HoldAsync(grain.Plain.WriteStateAsync);
            await Task.WhenAll(AddAsync(grain, 3, grain.Plain.ReadStateAsync), release());
            await AddAsync(grain, 4, grain.Plain.WriteStateAsync);
            Assert.Equal(hasSentBefore ? [1, 4] : [4], grain.Plain.State);
        });
        await stream.AreAsync(hasSentBefore ? [1, 4] : [4]);

        Task AddAsync(MailGrain grain, int coin, Func<Task> then)
        {
            grain.Plain.State.Add(coin);
            grain.Plain.AddToOutbox(grain.Stream<int>(_name), coin);
            return then();
        }
    }

    [Fact]
    public async Task Events_GoWithAWrite_ThroughACast_OrFromBeforeTheFirstEvent()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await RunAsync(async grain =>
        {
            Task early = grain.Purse.WriteStateAsync();
            grain.Add(grain.Purse, 1);
            await early;
            await stream.AreAsync(1);
            StateStorageBridge<Purse> cast = (StateStorageBridge<Purse>)grain.Purse;
            grain.Add(grain.Purse, 2);
            await cast.WriteStateAsync();
            Assert.Equal((grain.Purse.Etag, grain.Purse.State), (cast.Etag, cast.State));
        });
        await stream.AreAsync(1, 2);
    }

    [Fact]
    public async Task StateClassOfTheApplication_HasOutboxAndInbox()
    {
        Deliveries next = await cluster.ListenAsync(_name + "-next");
        int calls = 0;
        await RunAsync(async grain =>
        {
            OwnState own = new(grain.GrainContext, cluster.Services.GetRequiredService<IGrainStorage>());
            await own.ReadStateAsync();
            await grain.Stream<int>(_name).SubscribeWithInboxAsync(own, coin =>
            {
                own.State.Coins.Add(coin);
                own.AddToOutbox(grain.Stream<int>(_name + "-next"), coin);
                return ++calls == 1 ? throw new InvalidDataException("Once.") : Task.CompletedTask;
            });
        });
        await cluster.Stream(_name).OnNextBatchAsync([1, 2]);
        await next.AreAsync(1, 2);
        Assert.Equal((int[])[1, 0, 2, 0], await cluster.StoredAsync(_name));
    }

    private static async Task<QuorleansStorageException> FailureAsync(Func<Task> write) =>
        Assert.IsType<QuorleansStorageException>((await Assert.ThrowsAnyAsync<OrleansException>(write)).GetBaseException());

    private static double? Waiting()
    {
        double? waiting = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, to) =>
        {
            if (instrument.Name == "quorleans.streams.outbox") to.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) =>
            waiting = tags[0].Value is MailCluster.Streams ? value : waiting);
        listener.Start();
        listener.RecordObservableInstruments();
        return waiting;
    }

    private Task RunAsync(Func<MailGrain, Task> script) => cluster.RunAsync(_name, script);

    private sealed class OwnState(IGrainContext grain, IGrainStorage storage)
        : StateStorageBridge<Purse>("purse", grain, storage), IPersistentState<Purse>
    {
        Task IStorage.WriteStateAsync()
        {
            State.Coins.Add(0);
            return WriteStateAsync();
        }
    }
}
