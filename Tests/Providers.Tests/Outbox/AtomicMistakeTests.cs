using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Updates;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>Mistakes with <see cref="IAtomicState{TState}"/> that compile. Each is harmless, fails, or leaves a dead letter.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class AtomicMistakeTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    [Fact]
    public Task ConditionOnState_InASharedWrite_SeesEarlierUpdates() => RunAsync(async grain =>
    {
        IAtomicState<Purse> state = grain.Purse;
        Task<bool>[] created = [.. Enumerable.Range(0, 2).Select(_ => state.UpdateAsync((_, _) => !state.RecordExists))];
        Assert.Equal((bool[])[true, false], await Task.WhenAll(created));
        await AddAsync(state, 100);
        await Assert.ThrowsAsync<InvalidDataException>(() => Task.WhenAll(Enumerable.Range(0, 50).Select(_ =>
            state.UpdateAsync((purse, _) => purse.Coins[0] -= state.State.Coins[0] >= 10 ? 10 : throw new InvalidDataException()))));
        Assert.Equal([0], state.State.Coins);
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task ChangeOfState_InAFunction_FailsThatUpdateWithItsEvents(bool isCaptured, bool isFirst)
    {
        Deliveries sent = await cluster.ListenAsync(_name);
        await RunAsync(async grain =>
        {
            IAtomicState<Purse> state = grain.Purse;
            Task before = AddAsync(state, 1);
            if (isFirst) await before;
            List<int>? captured = isCaptured ? state.State.Coins : null;
            Task wrong = state.UpdateAsync((_, outbox) =>
            {
                (captured ?? state.State.Coins).Add(-1);
                outbox.Add(grain.Stream, -1);
            });
            await state.UpdateAsync((_, outbox) => outbox.Add(grain.Stream, state.State.Coins.Sum()));
            Assert.Contains("function's parameter", (await Assert.ThrowsAsync<InvalidOperationException>(() => wrong)).Message);
            Assert.Equal([1], state.State.Coins);
        });
        await sent.AreAsync(1);
    }

    [Fact]
    public Task ChangesOfState_ThatLoseNothing_AreAccepted() => RunAsync(async grain =>
    {
        IAtomicState<Purse> state = await OpenCheckedAsync(grain);
        state.State.Staged.Add(1);
        await state.UpdateAsync((_, _) => state.State.Staged.Add(2));
        await state.ReplaceAsync((_, _) =>
        {
            state.State.Coins.Add(3);
            return state.State;
        });
        Purse replaced = state.State;
        await AddAsync(state, 4);
        replaced.Coins.Clear();
        await AddAsync(state, 5);
        Assert.Equal([3, 4, 5], state.State.Coins);
    });

    [Fact]
    public Task ChangeOfState_OutsideAFunction_FailsTheNextUse_ButNotInProduction() => RunAsync(async grain =>
    {
        IAtomicState<Purse> state = await OpenCheckedAsync(grain);
        state.State.Coins.Add(-1);
        await Assert.ThrowsAsync<InvalidOperationException>(() => AddAsync(state, 1));
        cluster.Log.All.Clear();
        state.State.Coins.Add(-2);
        await Task.Yield();
        Assert.Contains(9114, cluster.Log.All);
        Assert.Throws<InvalidOperationException>(() => state.State);
        Assert.Empty(state.State.Coins);

        grain.Purse.State.Coins.Add(-3);
        await AddAsync(grain.Purse, 1);
        Assert.Equal([1], grain.Purse.State.Coins);
    });

    [Theory]
    [InlineData("in a loop")]
    [InlineData("at once")]
    [InlineData("caught")]
    public async Task SecondUpdateOfTheInbox_LeavesADeadLetter(string how)
    {
        await RunAsync(grain => grain.Purse.SubscribeAsync(grain.Stream, async (count, inbox) =>
        {
            IEnumerable<Task> updates = Enumerable.Range(0, count).Select(_ => AddAsync(inbox, count));
            if (how == "in a loop") foreach (Task update in updates) await update;
            else if (how == "at once") await Task.WhenAll(updates);
            else await Record.ExceptionAsync(() => Task.WhenAll(updates));
        }));
        await SendAsync(3, 1);
        await HasAsync(3, 1);
        SetAsideRecord letter = Assert.Single(await LettersAsync());
        Assert.Matches("twice.*first update is stored", letter.Error);
        Assert.Equal(1, letter.Events);
    }

    [Fact]
    public async Task FailedUpdate_ThatTheHandlerDoesNotAwait_RepeatsTheEvent()
    {
        int runs = 0;
        await RunAsync(grain => grain.Purse.SubscribeAsync(grain.Stream, (coin, inbox) =>
        {
            inbox.UpdateAsync((purse, _) => purse.Coins.Add(runs++ > 0 ? coin : throw new InvalidDataException())).Ignore();
            return Task.CompletedTask;
        }));
        await SendAsync(1, 2);
        await HasAsync(1, 2);
    }

    [Fact]
    public Task ChangeOfAnotherState_InAFunction_FailsTheUpdate() => RunAsync(async grain =>
    {
        IAtomicState<Purse> state = await OpenCheckedAsync(grain);
        await Assert.ThrowsAsync<InvalidOperationException>(() => state.UpdateAsync((purse, _) =>
        {
            purse.Coins.Add(-1);
            grain.Purse.State.Coins.Add(1);
        }));
        await state.UpdateAsync((purse, _) => purse.Coins.Add(grain.Purse.State.Coins.Count));
        Assert.Equal([0], state.State.Coins);
    });

    [Fact]
    public async Task UpdateAfterTheHandler_LeavesADeadLetter()
    {
        IStateUpdater<Purse>? kept = null;
        await RunAsync(grain => grain.Purse.SubscribeAsync(grain.Stream, (_, inbox) => Task.FromResult(kept = inbox)));
        await SendAsync(1);
        await Eventually.Holds("the handler has run", () => kept is not null);
        await RunAsync(_ => Assert.ThrowsAsync<InvalidOperationException>(() => AddAsync(kept!, 1)));
        Assert.Matches("after its end.*no effect", (await LetterAsync()).Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task EventsOfAnotherType_AreDeadLetters_OnlyWithAnInbox(bool hasInbox)
    {
        await RunAsync(grain => hasInbox ? SubscribeAsync(grain) : grain.Stream.SubscribeAsync((int coin, StreamSequenceToken? _) =>
            AddAsync(grain.Purse, coin)));
        await SendAsync(1, 2L, null, 3, 4L);
        await SendAsync(5);
        await HasAsync(1, 3, 5);
        List<SetAsideRecord> letters = await LettersAsync();
        Assert.Equal(hasInbox ? 3 : 0, letters.Sum(static letter => letter.Events));
        Assert.All(letters, static letter => Assert.Contains("is System.Int64, but the handler takes System.Int32", letter.Error));
    }

    [Fact]
    public async Task DeclaredFilter_LeavesNoDeadLetter_AndAnUndeclaredOneIsLoggedOnceForEachType()
    {
        await RunAsync(static grain => grain.Purse.SubscribeAsync(grain.Stream, HandleAsync, ignoreOtherTypes: true));
        await SendAsync('a', 1);
        await HasAsync(1);
        await ResumeAsync(ignoreOtherTypes: true);
        await SendAsync('b', 2);
        await DeliveredAsync();
        Assert.Empty(await LettersAsync());

        await ResumeAsync(ignoreOtherTypes: false);
        cluster.Log.All.Clear();
        await SendAsync('c', 0.5f, 'd');
        await SendAsync('e');
        await SendAsync(3);
        await HasAsync(1, 2, 3);
        Assert.Equal(4, (await LettersAsync()).Sum(static letter => letter.Events));
        Assert.Equal(2, cluster.Log.All.Count(static id => id == 353));

        static Task HandleAsync(int coin, IStateUpdater<Purse> inbox) => AddAsync(inbox, coin);

        Task ResumeAsync(bool ignoreOtherTypes) => RunAsync(async grain =>
            await grain.Purse.ResumeAsync((await grain.Stream.GetAllSubscriptionHandles())[0], HandleAsync, ignoreOtherTypes));
    }

    [Theory]
    [InlineData("filter", "no subscriber")]
    [InlineData("plain", "no subscriber")]
    [InlineData("batch", "no subscriber")]
    [InlineData("inbox", "the handler takes System.Int32")]
    public async Task TimedEvent_ThatItsOnlySubscriberSkips_IsOneDeadLetter(string kind, string reason)
    {
        await RunAsync(grain => kind switch
        {
            "filter" => SubscribeWithFilterAsync(grain),
            "plain" => grain.Stream.SubscribeAsync((int coin, StreamSequenceToken? _) => AddAsync(grain.Purse, coin)),
            "batch" => grain.Stream.SubscribeAsync((IList<SequentialItem<int>> coins) => AddAsync(grain.Purse, coins[0].Item)),
            _ => SubscribeAsync(grain),
        });
        await ScheduleAsync(Guid.Empty);
        await ScheduleAsync(1);
        await HasAsync(1);
        await DeliveredAsync();
        SetAsideRecord letter = Assert.Single(await LettersAsync());
        Assert.Contains(reason, letter.Error);
        await cluster.Outbox.Log.DiscardAsync(letter, default);
    }

    [Fact]
    public async Task TimedEvent_ThatOneSubscriberIgnores_IsNoDeadLetter_IfAnotherTakesIt()
    {
        TaskCompletionSource<char> taken = new();
        await RunAsync(SubscribeWithFilterAsync);
        await RunAsync("other", grain => StreamOf<char>(grain).SubscribeAsync((char letter, StreamSequenceToken? _) =>
            Task.FromResult(taken.TrySetResult(letter))));
        await ScheduleAsync('a');
        await ScheduleAsync(1);
        await HasAsync(1);
        Assert.Equal('a', await taken.Task.WaitAsync(Eventually.Timeout));
        await DeliveredAsync();
        Assert.Empty(await LettersAsync());
    }

    [Fact]
    public void ListOfUntakenEvents_SurvivesTheCallFromAnotherSilo()
    {
        Serializer serializer = cluster.Services.GetRequiredService<Serializer>();
        byte[] sent = serializer.SerializeToArray(OrleansInternals.ToHandshake(new UntakenToken { Records = [3, 5] }));
        Assert.Equal([3, 5], Assert.IsType<UntakenToken>(OrleansInternals.PositionIn(serializer.Deserialize<object>(sent))).Records);
    }

    [Fact]
    public async Task EventWithoutAHandler_IsADeadLetter_AndCanBeResent()
    {
        await RunAsync(SubscribeAsync);
        await RunAsync(static grain => grain.DeactivateAsync());
        await SendAsync(1, 2);
        SetAsideRecord letter = await LetterAsync();
        Assert.Contains("ResumeAsync", letter.Error);
        await RunAsync(static async grain => await grain.Purse.ResumeAsync(
            (await grain.Stream.GetAllSubscriptionHandles())[0], static (coin, inbox) => AddAsync(inbox, coin)));
        await cluster.Outbox.Log.ResendAsync(letter, toAll: false, default);
        await HasAsync(1, 2);
    }

    [Fact]
    public async Task SubscriptionInEachActivation_SetsOnlyTheMissedEventAside_Once()
    {
        CarelessGrain.Activations[_name] = SubscribeAsync;
        for (int i = 0; i < 3; i++) await RunAsync(static grain => grain.DeactivateAsync());
        await SendAsync(1);
        await DeliveredAsync();
        await SendAsync(2);
        await DeliveredAsync();

        // Orleans may begin the newest subscription early enough for the event that has activated the grain.
        int[] stored = await StoredAsync();
        Assert.Equal(2, stored[^1]);
        Assert.InRange((await LettersAsync()).Count, stored.Contains(1) ? 0 : 1, 1);
        Assert.Contains(9115, cluster.Log.All);
    }

    private static Task AddAsync(IStateUpdater<Purse> state, int coin) => state.UpdateAsync((purse, _) => purse.Coins.Add(coin));

    private static Task SubscribeAsync(CarelessGrain grain) =>
        grain.Purse.SubscribeAsync(grain.Stream, static (coin, inbox) => AddAsync(inbox, coin));

    private static Task SubscribeWithFilterAsync(CarelessGrain grain) =>
        grain.Purse.SubscribeAsync(grain.Stream, static (coin, inbox) => AddAsync(inbox, coin), ignoreOtherTypes: true);

    private IAsyncStream<T> StreamOf<T>(CarelessGrain grain) => grain.GetStreamProvider(MailCluster.Streams).GetStream<T>("mail", _name);

    // An activation may use a stream with only one type, so each type has its own sender.
    private Task ScheduleAsync<T>(T item) => RunAsync(typeof(T).Name, grain =>
        grain.Purse.UpdateAsync((_, outbox) => outbox.Add(StreamOf<T>(grain), item, at: DateTimeOffset.UtcNow)));

    private Task RunAsync(string neighbour, Func<CarelessGrain, Task> script) =>
        CarelessGrain.RunAsync(cluster.Services.GetRequiredService<IGrainFactory>(), _name + neighbour, script);

    private async Task<IAtomicState<Purse>> OpenCheckedAsync(CarelessGrain grain)
    {
        IGrainStorage storage = cluster.Services.GetRequiredService<IGrainStorage>();
        AtomicState<Purse> state = new(grain.GrainContext, new(grain.GrainContext, storage, "checked"), checksEverywhere: true);
        await state.OnStart();
        return state;
    }

    private Task RunAsync(Func<CarelessGrain, Task> script) =>
        CarelessGrain.RunAsync(cluster.Services.GetRequiredService<IGrainFactory>(), _name, script);

    private Task SendAsync(params object?[] events) => cluster.Services.GetRequiredKeyedService<IStreamProvider>(MailCluster.Streams)
        .GetStream<object?>("mail", _name).OnNextBatchAsync(events);

    private async Task DeliveredAsync()
    {
        long end = (await cluster.Outbox.Log.ReadPositionsAsync(default)).End.Sequence;
        await Eventually.Holds(
            "all is delivered", async () => (await cluster.Outbox.Log.ReadPositionsAsync(default)).Delivered.Sequence >= end);
    }

    private async Task<List<SetAsideRecord>> LettersAsync() =>
        await cluster.Outbox.Log.ListAsideAsync(long.MaxValue, default).Where(letter => letter.Stream == $"mail/{_name}").ToListAsync();

    private async Task<SetAsideRecord> LetterAsync()
    {
        await Eventually.Holds("an event is set aside", async () => (await LettersAsync()).Count > 0);
        return Assert.Single(await LettersAsync());
    }

    private async Task<int[]> StoredAsync()
    {
        GrainStates states = cluster.Services.GetRequiredService<GrainStates>();
        return [.. (await states.ReadAsync<Purse>(GrainId.Create("careless", _name), "purse"))?.State.Coins ?? []];
    }

    private async Task HasAsync(params int[] coins)
    {
        await Eventually.Holds("the state is stored", async () => (await StoredAsync()).Contains(coins[^1]));
        Assert.Equal(coins, await StoredAsync());
    }
}
