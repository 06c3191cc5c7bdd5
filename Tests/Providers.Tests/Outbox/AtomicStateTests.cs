using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Updates;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>The cases of <see cref="IAtomicState{TState}"/> that Tests/GrainPrograms does not generate.</summary>
[Collection(nameof(SharedMail))]
public sealed class AtomicStateTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    [Fact]
    public Task ConcurrentUpdates_ShareAWrite_AndFailAlone() => RunAsync(async (_, state) =>
    {
        int writes = 0;
        AsyncLocal<bool> isOwn = new() { Value = true };
        await AddAsync(state, 0);
        cluster.Lossy.Writing = () => Task.FromResult(isOwn.Value ? ++writes : 0);
        List<int> captured = [1];
        Task first = state.UpdateAsync((purse, _) => purse.Coins = captured);
        Task thrown = state.UpdateAsync(static (purse, _) =>
        {
            purse.Coins.Add(-1);
            throw new InvalidDataException();
        });
        Task refused = state.UpdateAsync(static (purse, _) => purse.Name = "\ud83d");
        Task cancelled = state.UpdateAsync(static (purse, _) => purse.Coins.Add(-2), new CancellationToken(canceled: true));
        Task last = AddAsync(state, 2);
        Assert.Equal([0], state.State.Coins);
        Assert.Equal(2, await state.UpdateAsync(static (purse, _) => purse.Coins.Count));
        await Task.WhenAll(first, last);
        await Assert.ThrowsAsync<InvalidDataException>(() => thrown);
        await Assert.ThrowsAsync<QuorleansStorageException>(() => refused);
        Assert.Equal((1, true), (writes, cancelled.IsCanceled));
        Assert.Equal((int[])[1, 2], await cluster.StoredAsync(_name));
    });

    [Theory]
    [InlineData(Loss.Request, new[] { 1, 3 })]
    [InlineData(Loss.Answer, new[] { 1, 2, 3 })]
    public Task UnknownOutcome_IsResolvedBeforeTheNextUpdate(Loss loss, int[] coins) =>
        cluster.WithoutReaderAsync(() => RunAsync(async (_, state) =>
        {
            await AddAsync(state, 1);
            cluster.Lossy.Lose(loss);
            cluster.Lossy.IsBlind = true;
            Assert.Equal(OperationOutcome.Unknown, (await Assert.ThrowsAsync<QuorleansStorageException>(() => AddAsync(state, 2))).Outcome);
            cluster.Lossy.IsBlind = false;
            await AddAsync(state, 3);
            Assert.Equal(coins, state.State.Coins);
        }));

    [Fact]
    public Task ChangeFromOutside_FailsOneUpdate_AndIsThenVisible() => RunAsync(async (grain, state) =>
    {
        grain.Purse.State.Coins.Add(1);
        await grain.Purse.WriteStateAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => AddAsync(state, 2));
        Assert.Equal([1], state.State.Coins);
        await AddAsync(state, 3);
        await grain.Purse.ReadStateAsync();
        Assert.Equal([1, 3], grain.Purse.State.Coins);
    });

    [Fact]
    public Task Function_ThatRefusesAnOutdatedContent_RunsAgain() => RunAsync(async (grain, state) =>
    {
        grain.Purse.State.Coins.Add(1);
        await grain.Purse.WriteStateAsync();
        Assert.Equal(1, await state.UpdateAsync(static (purse, _) => purse.Coins.Single()));
    });

    [Fact]
    public Task State_SharesNoObjectWithTheCaller() => RunAsync(async (_, state) =>
    {
        (await state.UpdateAsync(static (purse, _) => purse.Coins = [1])).Clear();
        Assert.Equal([1], state.State.Coins);
    });

    [Fact]
    public Task ImmutableCollection_BeginsEmpty() => cluster.RunAsync(_name, async grain =>
    {
        AtomicState<ImmutableList<int>> state = new(grain.GrainContext, new(grain.GrainContext, Provider("Default"), "immutable"));
        await state.OnStart();
        await state.ReplaceAsync(static (coins, _) => coins.Add(1));
        Assert.Equal([1], state.State);
    });

    [Fact]
    public Task Mistakes_AreRefused_AndStoreNothing() => RunAsync(async (grain, state) =>
    {
        await Assert.ThrowsAsync<ArgumentException>(() => state.UpdateAsync(static async (_, _) => await Task.Yield()));
        Action<Purse, IOutbox> unawaited = static async (_, _) => await Task.Yield();
        await Assert.ThrowsAsync<ArgumentException>(() => state.UpdateAsync(unawaited));
        await Assert.ThrowsAsync<ArgumentException>(() => state.UpdateAsync(static (_, _) => new Purse()));
        await Assert.ThrowsAsync<InvalidOperationException>(() => state.ReplaceAsync(static (_, _) => null!));
        await Assert.ThrowsAsync<InvalidOperationException>(() => state.UpdateAsync((_, _) => AddAsync(state, 1).Ignore()));
        await Assert.ThrowsAsync<InvalidOperationException>(() => Task.Run(() => AddAsync(state, 1)));
        await Assert.ThrowsAsync<NotSupportedException>(() => OpenAsync(grain, MailCluster.Memory));
        Assert.False(state.RecordExists);
        IOutbox late = await state.UpdateAsync(static (_, outbox) => outbox);
        Assert.Throws<InvalidOperationException>(() => late.Add(grain.Stream<int>(_name), 1));
    });

    [Fact]
    public Task OldProvidersState_IsMigrated_AndStaysCleared() => cluster.RunAsync(_name, async grain =>
    {
        await Provider(MailCluster.Memory).WriteStateAsync("purse", grain.GetGrainId(), new GrainState<Purse>(new() { Coins = [1] }));
        AtomicState<Purse> state = await OpenAsync(grain, MailCluster.Migrating);
        await AddAsync(state, 2);
        Assert.Equal((int[])[1, 2], await cluster.StoredAsync(_name));
        await state.ClearAsync();
        Assert.False((await OpenAsync(grain, MailCluster.Migrating)).RecordExists);
    });

    [Fact]
    public async Task Decorator_PassesEventsOn_AndMayChangeTheState()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.RunAsync(_name, async grain =>
        {
            await (await OpenAsync(grain, MailCluster.Decorated)).UpdateAsync((_, outbox) => outbox.Add(grain.Stream<int>(_name), 1));
            Assert.Equal("stamped", (await OpenAsync(grain)).State.Notes);
        });
        await stream.AreAsync(1);
    }

    [Fact]
    public async Task OnlyTheHandlersOneUpdate_CommitsItsEvent()
    {
        int calls = 0;
        await RunAsync((grain, state) => state.SubscribeAsync(grain.Stream<int>(_name), async (coin, inbox) =>
        {
            await AddAsync(state, 7);
            if (++calls == 1) throw new InvalidDataException("Once.");
            await AddAsync(inbox, coin);
            await Assert.ThrowsAsync<InvalidOperationException>(() => AddAsync(inbox, -1));
        }));
        await cluster.Stream(_name).OnNextBatchAsync([1, 2]);
        await HasAsync(7, 7, 1, 7, 2);
    }

    [Fact]
    public async Task Grain_ChangesOverAndBack_WithItsMarks()
    {
        StreamSequenceToken? first = null;
        await cluster.Stream(_name).SubscribeAsync((int _, StreamSequenceToken? token) => Task.FromResult(first ??= token));
        MailGrain.Handlers[_name] = static (grain, coin) => Task.FromResult(grain.Purse.State.Coins = [.. grain.Purse.State.Coins, coin]);
        await cluster.RunAsync(_name, grain => grain.SubscribeAsync(_name));
        await cluster.Stream(_name).OnNextAsync(1);
        await HasAsync(1);
        await Eventually.Holds("the token is known", () => first is not null);
        await RunAsync(async (grain, state) =>
            await state.ResumeAsync(await HandleOf(grain), (coin, inbox) => AddAsync(inbox, coin), first));
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 2);
        await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
        await cluster.RunAsync(_name, async grain =>
            await (await HandleOf(grain)).ResumeWithInboxAsync(grain.Purse, coin => MailGrain.Handlers[_name](grain, coin), first));
        await cluster.Stream(_name).OnNextAsync(3);
        await HasAsync(1, 2, 3);

        async Task<StreamSubscriptionHandle<int>> HandleOf(MailGrain grain) =>
            (await grain.Stream<int>(_name).GetAllSubscriptionHandles())[0];
    }

    private static Task AddAsync(IStateUpdater<Purse> state, int coin) => state.UpdateAsync((purse, _) => purse.Coins.Add(coin));

    private IGrainStorage Provider(string name) => cluster.Services.GetRequiredKeyedService<IGrainStorage>(name);

    // It has the same record as the grain's persistent state.
    private async Task<AtomicState<Purse>> OpenAsync(MailGrain grain, string provider = "Default")
    {
        AtomicState<Purse> state = new(grain.GrainContext, new(grain.GrainContext, Provider(provider), "purse"));
        await state.OnStart();
        return state;
    }

    private Task RunAsync(Func<MailGrain, IAtomicState<Purse>, Task> script) =>
        cluster.RunAsync(_name, async grain => await script(grain, await OpenAsync(grain)));

    private async Task HasAsync(params int[] coins)
    {
        int[] stored = [];
        await Eventually.Holds("the state is stored", async () => (stored = await cluster.StoredAsync(_name)).Contains(coins[^1]));
        Assert.Equal(coins, stored);
    }
}

/// <summary>Changes each state on its way to the default provider.</summary>
public sealed class StampingStorage(IGrainStorage next) : IGrainStorage
{
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        next.ReadStateAsync(stateName, grainId, grainState);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        (grainState.State as Purse)?.Notes = "stamped";
        return next.WriteStateAsync(stateName, grainId, grainState);
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        next.ClearStateAsync(stateName, grainId, grainState);
}
