using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>An event takes effect once, however often it is delivered.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class InboxTests(MailCluster cluster)
{
    private const string Floor = "0700000000000000" + "00000000000000000000000000000000" + "6400000000000000" + "FFFFFF7F";
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<int> _calls = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RepeatedDelivery_DoesNotReachTheHandler_AlsoInANewActivation(bool handlerWrites)
    {
        await SubscribeAsync((grain, _) => handlerWrites ? grain.Purse.WriteStateAsync() : Task.CompletedTask);
        Deliveries plain = await cluster.ListenAsync(_name);
        QueuePosition before = await EndAsync();
        await cluster.Stream(_name).OnNextBatchAsync([1, 2, 3]);
        await HasAsync(1, 2, 3);
        await RepeatAsync(before);
        await cluster.Stream(_name).OnNextAsync(4);
        await HasAsync(1, 2, 3, 4);
        await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
        await RepeatAsync(before);
        await cluster.Stream(_name).OnNextAsync(5);
        await HasAsync(1, 2, 3, 4, 5);
        Assert.Equal([1, 2, 3, 4, 5], _calls);
        await plain.AreAsync(1, 2, 3, 4, 5);
    }

    [Theory]
    [InlineData(false, new[] { 1, 1, 2 })]
    [InlineData(true, new[] { 1, 2 })]
    public async Task Handler_ThatThrows_HasOneEffect_AndSendsItsEventOnce(bool afterItsWrite, int[] calls)
    {
        Deliveries next = await cluster.ListenAsync(_name + "-next");
        await SubscribeAsync(async (grain, coin) =>
        {
            grain.Purse.AddToOutbox(grain.Stream<int>(_name + "-next"), coin);
            if (afterItsWrite) await grain.Purse.WriteStateAsync();
            if (_calls.Count == 1) throw new InvalidDataException("Once.");
        });
        await cluster.Stream(_name).OnNextAsync(1);
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 2);
        await next.AreAsync(1, 2);
        Assert.Equal(calls, _calls);
        if (afterItsWrite) Assert.Contains(9111, cluster.Log.All);
    }

    [Fact]
    public async Task Handler_ThatThrowsDuringAnEarlierWrite_HasOneEffect()
    {
        Func<Task>? release = null;
        await SubscribeAsync((grain, coin) =>
        {
            if (_calls.Count > 1) return Task.CompletedTask;
            _ = Task.Factory.StartNew(release!, CancellationToken.None, TaskCreationOptions.None, TaskScheduler.Current);
            throw new InvalidDataException("Once.");
        });
        await cluster.RunAsync(_name, async grain => release = await cluster.HoldAsync(grain.Purse.WriteStateAsync));
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1);
    }

    [Fact]
    public async Task Marks_OutliveAClear_AndARepairFromOutside()
    {
        await SubscribeAsync(static (grain, coin) => coin == 2 ? grain.Purse.ClearStateAsync() : Task.CompletedTask);
        QueuePosition before = await EndAsync();
        await cluster.Stream(_name).OnNextBatchAsync([1, 2, 3]);
        await HasAsync(3);
        IGrainStorage storage = cluster.Services.GetRequiredKeyedService<IGrainStorage>("Default");
        GrainState<Purse> state = new();
        await storage.ReadStateAsync("purse", GrainId.Create("mail", _name), state);
        state.State!.Coins = [30];
        await storage.WriteStateAsync("purse", GrainId.Create("mail", _name), state);
        await RepeatAsync(before);
        await cluster.Stream(_name).OnNextAsync(4);
        await HasAsync(30, 4);
    }

    [Fact]
    public async Task Marks_OfManyStreams_KnowRepetitions()
    {
        const int Count = 96;
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        QueuePosition before = await EndAsync();
        for (int coin = 0; coin < Count; coin++)
        {
            await cluster.RunAsync(_name, grain => grain.SubscribeAsync($"{_name}-{coin}"));
            await cluster.Stream($"{_name}-{coin}").OnNextAsync(coin);
            await HasAsync([.. Enumerable.Range(0, coin + 1)]);
        }

        Assert.Equal(Count + 1, (await MarksAsync()).Count);
        await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
        await RepeatAsync(before);
        await Eventually.Holds("the queue has delivered all again", IsDrainedAsync);
        Assert.Equal(Enumerable.Range(0, Count), _calls);

        async Task<bool> IsDrainedAsync() => await cluster.Outbox.Log.ReadPositionsAsync(Cancel) is var (_, done, end) && done == end;
    }

    [Fact]
    public async Task Marks_AreDeleted_WhenTheirEventsAre_AndARewindRepeatsNothing()
    {
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1);
        StreamSequenceToken? first = null;
        IAsyncStream<int> brief = cluster.Stream(_name, MailCluster.Brief);
        await brief.SubscribeAsync((int _, StreamSequenceToken? token) => Task.FromResult(first ??= token));
        await cluster.RunAsync(_name, grain => Brief(grain).SubscribeWithInboxAsync(grain.Expiring, CountAsync));
        await brief.OnNextAsync(2);
        await Eventually.Holds("the event is handled", () => _calls.Contains(2) && first is not null);
        await Eventually.Holds("only the marks of the kept event remain", async () =>
            await MarksAsync() is [var one, var other] && one.Key.Span.EndsWith("/purse"u8) && other.Key.Span.StartsWith(one.Key.Span));

        // The reader still has the event in memory.
        await cluster.RunAsync(_name, async grain =>
            await (await Brief(grain).GetAllSubscriptionHandles())[0].ResumeWithInboxAsync(grain.Expiring, CountAsync, first));
        await brief.OnNextAsync(3);
        await Eventually.Holds("the next event is handled", () => _calls.Contains(3));
        Assert.Equal([1, 2, 3], _calls);

        IAsyncStream<int> Brief(MailGrain grain) => grain.Stream<int>(_name, MailCluster.Brief);
    }

    [Fact]
    public async Task Subscriptions_AtTheSameTime_EachGetAllEvents()
    {
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        await cluster.RunAsync(_name, grain => grain.SubscribeAsync(_name));
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1, 1);
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 1, 2, 2);
    }

    [Fact]
    public async Task Rewind_BeforeTheSubscription_HandlesOnlyTheEventsThatItHasMissed()
    {
        StreamSequenceToken? first = null;
        await cluster.Stream(_name).SubscribeAsync((int _, StreamSequenceToken? token) => Task.FromResult(first ??= token));
        await cluster.Stream(_name).OnNextAsync(1);
        await Eventually.Holds("the token is known", () => first is not null);
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(2);
        await cluster.RunAsync(_name, async grain => await (await grain.Stream<int>(_name).GetAllSubscriptionHandles())[0]
            .ResumeWithInboxAsync(grain.Purse, coin => MailGrain.Handlers[_name](grain, coin), first));
        await cluster.Stream(_name).OnNextAsync(3);
        await HasAsync(2, 1, 3);
    }

    [Fact]
    public async Task Marks_OfVersion05_AreObeyed_AndThatVersionFindsTheNewOnes()
    {
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        MarkId id = default;
        await cluster.RunAsync(_name, async grain =>
        {
            StreamSubscriptionHandle<int> handle = (await grain.Stream<int>(_name).GetAllSubscriptionHandles())[0];
            id = MarkId.Of(cluster.Outbox.Prefix.Span, [.. handle.HandleId.ToByteArray(), .. handle.StreamId.FullKey.Span]);
        });
        QuorleansGrainStorage storage = (QuorleansGrainStorage)cluster.Services.GetRequiredService<IGrainStorage>();
        byte[] key = storage.KeyOf(GrainId.Create("mail", _name), "purse").Inbox;

        // The earlier version handles the odd coins. It removes the subscription's mark, and adds its own at the end.
        foreach (int coin in (int[])[1, 3])
        {
            await cluster.WithoutReaderAsync(async () =>
            {
                await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
                await cluster.Stream(_name).OnNextAsync(coin);
                byte[] others = [.. (await cluster.Clerk.GetAsync(key, Cancel)).Value.ToArray().Skip(1 + 36)];
                await cluster.Clerk.PutAsync(key, (byte[])[1, .. others, .. MarkOf((await EndAsync()).Sequence)], Cancel);
            });
            await cluster.Stream(_name).OnNextAsync(coin + 1);
            await HasAsync(coin == 1 ? [2] : [2, 4]);
            byte[] expected = [1, .. MarkOf((await EndAsync()).Sequence), .. new byte[36]];
            Assert.Equal(expected, (await cluster.Clerk.GetAsync(key, Cancel)).Value.ToArray());
        }

        byte[] MarkOf(long sequence) =>
            [.. BitConverter.GetBytes(id.Queue), .. id.Subscription.ToByteArray(), .. BitConverter.GetBytes(sequence), 0, 0, 0, 0];
    }

    [Fact]
    public async Task Rewind_SkipsHandledEvents_AndAnEventThatIsSentAgainIsNew()
    {
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        StreamSequenceToken? first = null;
        await cluster.Stream(_name).SubscribeAsync((int _, StreamSequenceToken? token) => Task.FromResult(first ??= token));
        await cluster.Stream(_name).OnNextAsync(1);
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 2);
        await Eventually.Holds("the token is known", () => first is not null);
        await cluster.RunAsync(_name, async grain => await (await grain.Stream<int>(_name).GetAllSubscriptionHandles())[0]
            .ResumeWithInboxAsync(grain.Purse, coin => MailGrain.Handlers[_name](grain, coin), first));
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1, 2, 1);
    }

    [Fact]
    public async Task Marks_ForVersion05_End_WhenNoSuchSiloCanExist()
    {
        QuorleansGrainStorage separate = (QuorleansGrainStorage)cluster.Services.GetRequiredService<IGrainStorage>();
        QuorleansGrainStorage own = (QuorleansGrainStorage)cluster.Services.GetRequiredKeyedService<IGrainStorage>(MailCluster.Indexed);
        QueuePosition start = await EndAsync();
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1);
        Assert.Equal(2, (await MarksAsync()).Count);
        (Func<bool> before, separate.CopiesMarks) = (separate.CopiesMarks, own.CopiesMarks);
        try
        {
            await cluster.Stream(_name).OnNextAsync(2);
            await HasAsync(1, 2);
            await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
            await RepeatAsync(start);
            await cluster.Stream(_name).OnNextAsync(3);
            await HasAsync(1, 2, 3);
            Assert.Equal(InboxRanges.Format, Assert.Single(await MarksAsync()).Value.Span[0]);
        }
        finally
        {
            separate.CopiesMarks = before;
        }
    }

    [Fact]
    public void Marks_ForVersion05_HaveALimit_AndKeepThoseOfThatVersion()
    {
        InboxMarks marks = InboxMarks.Decode(Convert.FromHexString("01" + Floor));
        for (int i = 1; i <= 2 * InboxMarks.MostCopies; i++) marks = InboxMarks.Decode(marks.With(Id(i), new EventPosition(i, 1)).Encode());
        Assert.Equal(1 + (36 * (InboxMarks.MostCopies + 2)), marks.Encode().Length);
        Assert.Equal(new EventPosition(100, int.MaxValue), marks.HandledByEarlierVersion(Id(500)));
        Assert.Null(marks.HandledByEarlierVersion(Id(500) with { Queue = 8 }));
        Assert.Equal(new EventPosition(100, int.MaxValue), Assert.Single(marks.Without(Id(500)).All).Last);
    }

    [Fact]
    public void StoredBytes_StayReadable()
    {
        const string Mark = "0700000000000000" + "01000000010000000000000000000000" + "0500000000000000" + "02000000";
        Assert.Equal(new EventPosition(5, 2), InboxMarks.Decode(Convert.FromHexString("01" + Mark + Floor)).HandledByEarlierVersion(Id(1)));
        Assert.Equal("01" + Mark + new string('0', 72), Convert.ToHexString(InboxMarks.Decode([]).With(Id(1), new(5, 2)).Encode()));
        Assert.Throws<QuorleansStorageException>(() => InboxMarks.Decode(Convert.FromHexString("02" + Mark)));

        const string Ranges = "02" + Mark + "0900000000000000" + "00000000";
        HandledRange range = new(Id(1).Subscription, new(5, 2), new(9, 0));
        Assert.Equal(Ranges, Convert.ToHexString(new InboxRanges(7, [range]).Encode()));
        Assert.Equal([range], InboxRanges.Decode(Convert.FromHexString(Ranges)).All);
        Assert.Throws<QuorleansStorageException>(() => InboxRanges.Decode(Convert.FromHexString("03" + Ranges[2..])));

        StreamRecord record = StreamRecord.Create(StreamId.Create("a", "b"), DateTimeOffset.UnixEpoch, 1, [], [9]);
        Assert.Equal([1, 44, 0, 0, 0, .. record.Value], Assert.Single(QueueOutbox.Encode([record], KeyValueLimits.Default)));
    }

    private static MarkId Id(int subscription) => new(7, new Guid(subscription, 1, 0, new byte[8]));

    private Task CountAsync(int coin)
    {
        _calls.Enqueue(coin);
        return Task.CompletedTask;
    }

    private Task SubscribeAsync(Func<MailGrain, int, Task> then)
    {
        MailGrain.Handlers[_name] = (grain, coin) =>
        {
            _calls.Enqueue(coin);
            grain.Purse.State.Coins.Add(coin);
            return then(grain, coin);
        };
        return cluster.RunAsync(_name, grain => grain.SubscribeAsync(_name));
    }

    private async Task HasAsync(params int[] coins)
    {
        int[] stored = [];
        await Eventually.Holds($"the state has {coins[^1]}", async () =>
            (stored = await cluster.StoredAsync(_name)).Length >= coins.Length && stored[^1] == coins[^1]);
        Assert.Equal(coins, stored);
    }

    private async Task<QueuePosition> EndAsync() => (await cluster.Outbox.Log.ReadPositionsAsync(Cancel)).End;

    // The next reader begins at an earlier position, as after a crash.
    private Task RepeatAsync(QueuePosition from) =>
        cluster.WithoutReaderAsync(() => cluster.Clerk.PutAsync(new QueueKeys(cluster.ProviderName, 0).Delivered, from.Encode(), Cancel));

    private async Task<List<ScanItem>> MarksAsync() => await cluster.Clerk.ScanAllAsync(new() { Prefix = "$inbox/"u8.ToArray() }, Cancel)
        .Where(item => System.Text.Encoding.ASCII.GetString(item.Key.Span).Contains(_name, StringComparison.Ordinal)).ToListAsync(Cancel);
}
