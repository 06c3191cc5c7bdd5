using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>An event takes effect once, however often it is delivered.</summary>
[Collection(nameof(SharedMail))]
public sealed class InboxTests(MailCluster cluster)
{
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
    public async Task Marks_OfManyStreams_AreFolded_AndStillKnowRepetitions()
    {
        const int Count = 3 * InboxMarks.MarksOfQueue;
        await SubscribeAsync(static (_, _) => Task.CompletedTask);
        QueuePosition before = await EndAsync();
        for (int coin = 0; coin < Count; coin++)
        {
            await cluster.RunAsync(_name, grain => grain.SubscribeAsync($"{_name}-{coin}"));
            await cluster.Stream($"{_name}-{coin}").OnNextAsync(coin);
            await HasAsync([.. Enumerable.Range(0, coin + 1)]);
            if (coin % 24 == 23) await Eventually.Holds("the queue has delivered all", IsDrainedAsync);
        }

        Assert.InRange(Assert.Single(await MarksAsync()).Value.Length / 36, 1, 2 * InboxMarks.MarksOfQueue);
        await RepeatAsync(before);
        await Eventually.Holds("the queue has delivered all again", IsDrainedAsync);
        Assert.Equal(Enumerable.Range(0, Count), _calls);

        async Task<bool> IsDrainedAsync() => await cluster.Outbox.Log.ReadPositionsAsync(Cancel) is var (_, done, end) && done == end;
    }

    [Fact]
    public async Task Marks_ExpireWithTheirState()
    {
        await cluster.RunAsync(_name, grain =>
            grain.Stream<int>(_name, MailCluster.Direct).SubscribeWithInboxAsync(grain.Expiring, static _ => Task.CompletedTask));
        IWatch watch = cluster.Clerk.WatchPrefix($"$inbox/{MailCluster.Expiring}/", WatchStart.State);
        await using IAsyncEnumerator<WatchEvent> changes = watch.GetAsyncEnumerator(Cancel);
        Assert.Equal(WatchEventKind.Ready, await NextAsync());
        await cluster.Stream(_name, MailCluster.Direct).OnNextAsync(1);
        Assert.Equal((WatchEventKind.Put, WatchEventKind.Delete), (await NextAsync(), await NextAsync()));

        async Task<WatchEventKind?> NextAsync() =>
            await changes.MoveNextAsync().AsTask().WaitAsync(Eventually.Timeout, Cancel) ? changes.Current.Kind : null;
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
    public void Marks_FoldOnlyWhatTheQueueHasDelivered_AndHaveALimit()
    {
        InboxMarks marks = InboxMarks.None;
        for (int i = 1; i <= InboxMarks.MostMarks; i++) marks = marks.With(Id(i), new EventPosition(i, 1));
        Assert.Equal(ClerkError.Busy, Assert.Throws<ClerkException>(() => marks.With(Id(0), default)).Error);
        marks = InboxMarks.Decode(new StateKey([], null), marks.Fold(queue: 7, delivered: 100).Encode());
        Assert.Equal(1 + (36 * (InboxMarks.MostMarks - 99)), marks.Encode().Length);
        Assert.Equal((true, false), (marks.Has(Id(50), new(50, 1)), marks.Has(Id(50), new(101, 0))));
        Assert.Equal((true, false), (marks.Has(Id(200), new(200, 1)), marks.Has(Id(200), new(200, 2))));
        Assert.False(marks.Has(Id(50) with { Queue = 8 }, new(50, 1)));

        static MarkId Id(int subscription) => new(7, new Guid(subscription, 1, 0, new byte[8]));
    }

    [Fact]
    public void StoredBytes_StayReadable()
    {
        const string Marks = "01" + "0700000000000000" + "01000000010000000000000000000000" + "0500000000000000" + "02000000";
        InboxMarks marks = InboxMarks.None.With(new MarkId(7, new Guid(1, 1, 0, new byte[8])), new EventPosition(5, 2));
        Assert.Equal(Marks, Convert.ToHexString(marks.Encode()));
        Assert.Throws<QuorleansStorageException>(() => InboxMarks.Decode(new StateKey([], null), Convert.FromHexString("02" + Marks[2..])));

        StreamRecord record = StreamRecord.Create(StreamId.Create("a", "b"), DateTimeOffset.UnixEpoch, 1, [], [9]);
        Assert.Equal([1, 44, 0, 0, 0, .. record.Value], Assert.Single(QueueOutbox.Encode([record])));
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
