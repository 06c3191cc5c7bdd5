using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>Handlers beside other calls, in the cases that Tests/GrainPrograms does not generate.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class HandlerTests(MailCluster cluster) : IDisposable
{
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly TaskCompletionSource _waits = new(TaskCreationOptions.RunContinuationsAsynchronously), _resumes = new();

    private OutboxStateFactory Factory => cluster.Services.GetRequiredService<OutboxStateFactory>();

    public void Dispose() => Factory.Time = TimeProvider.System;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Handler_MayWaitForACallThatWritesItsState(bool changesFirst)
    {
        int calls = 0;
        await SendAsync(async (grain, coin) =>
        {
            if (changesFirst) grain.Purse.State.Coins.Add(coin);
            await cluster.RunAsync(_name + "-other", _ => cluster.RunAsync(_name, static same => AddAsync(same, 7), interleaves: true));
            if (changesFirst) return;

            // The other call's write must not have recorded the event.
            if (++calls == 1) throw new InvalidDataException("Once.");
            await AddAsync(grain, coin);
        });
        await HasAsync(changesFirst ? [1, 7] : [7, 7, 1]);
    }

    [Fact]
    public async Task Write_DoesNotWait_ForAHandlerThatHasOnlyReadTheState()
    {
        await SendAsync(async (grain, coin) =>
        {
            Purse purse = grain.Purse.State;
            await PauseAsync();
            purse.Coins.Add(coin);
        });
        await _waits.Task;
        await cluster.RunAsync(_name, static grain => AddAsync(grain, 7), interleaves: true);
        Assert.Equal((int[])[7], await cluster.StoredAsync(_name));
        _resumes.SetResult();
        await HasAsync(7, 1);
    }

    [Fact]
    public async Task Write_ThatWaitsTooLongForAHandlerWithChanges_FailsWithTheRemedy()
    {
        FakeTimeProvider time = new();
        Factory.Time = time;
        await SendAsync((grain, coin) =>
        {
            grain.Purse.State.Coins.Add(coin);
            return PauseAsync();
        });
        await _waits.Task;
        Task write = cluster.RunAsync(_name, LookAndWriteAsync, interleaves: true);
        await Eventually.Holds("the write ends", () =>
        {
            time.Advance(Factory.LongestHold);
            return write.IsCompleted;
        });
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => write);
        Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        Assert.Contains("before its changes", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(nameof(QuorleansStreamOptions.CommitEventsEarly), refusal.Message, StringComparison.Ordinal);
        Assert.Empty(await cluster.StoredAsync(_name));
        _resumes.SetResult();
        await HasAsync(1);
    }

    [Fact]
    public async Task Handler_ThatWaitsForAnotherCallsWrite_IsCommittedByIt_AndLaterAtOnce_InItsActivation()
    {
        FakeTimeProvider time = new();
        Factory.Time = time;
        TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously), flushed = new();
        await SendAsync((grain, coin) =>
        {
            grain.Purse.State.Coins.Add(coin);
            (coin == 1 ? _waits : changed).SetResult();
            return coin != 2 ? flushed.Task : _resumes.Task;
        });
        await _waits.Task;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => FlushAsync(expires: true));
        await FlushAsync(expires: true);
        flushed.SetResult();
        await cluster.Stream(_name).OnNextAsync(2);
        await changed.Task;
        await FlushAsync(expires: false);
        _resumes.SetResult();
        await HasAsync(1, 2);
        Assert.Contains(9112, cluster.Log.All);

        await cluster.RunAsync(_name, static grain => grain.DeactivateAsync());
        (changed, flushed) = (new(TaskCreationOptions.RunContinuationsAsynchronously), new());
        await cluster.Stream(_name).OnNextAsync(3);
        await changed.Task;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => FlushAsync(expires: true));
        flushed.SetResult();
        await HasAsync(1, 2, 3);

        Task FlushAsync(bool expires) => cluster.RunAsync(_name, async grain =>
        {
            Task write = LookAndWriteAsync(grain);
            await Task.Yield();
            if (expires) time.Advance(Factory.LongestHold);
            await write;
        }, interleaves: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task FailedHandler_KeepsTheUnsavedChangesOfCallsThatHaveInterleaved(bool handlerChanges)
    {
        int calls = 0;
        await cluster.RunAsync(_name, static grain => Task.FromResult(grain.Purse.State.Coins = [6]));
        await SendAsync(async (grain, coin) =>
        {
            Purse purse = grain.Purse.State;
            if (++calls == 1) await PauseAsync();
            if (handlerChanges || calls > 1) purse.Coins.Add(coin);
            if (calls == 1) throw new InvalidDataException("Once.");
        });
        await _waits.Task;
        await cluster.RunAsync(_name, static grain => Task.FromResult(grain.Purse.State.Coins = [6, 7]), interleaves: true);
        _resumes.SetResult();
        await HasAsync(6, 7, 1);
    }

    [Fact]
    public async Task FailedHandler_KeepsAChange_ThatWasMadeThroughAReferenceAfterTheLastWrite()
    {
        List<int> coins = [];
        int calls = 0;
        await SendAsync((grain, coin) =>
        {
            (coins = grain.Purse.State.Coins).Add(coin);
            return ++calls == 2 ? throw new InvalidDataException("Once.") : grain.Purse.WriteStateAsync();
        });
        await HasAsync(1);
        await cluster.RunAsync(_name, _ =>
        {
            coins.Add(7);
            return Task.CompletedTask;
        });
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 7, 2);
    }

    [Fact]
    public async Task Write_Fails_IfARollbackHasDroppedItsChange_AlsoBehindARead()
    {
        int calls = 0;
        await SendAsync(async (grain, coin) =>
        {
            grain.Purse.State.Coins.Add(coin);
            if (++calls > 1) return;
            await PauseAsync();
            throw new InvalidDataException("Once.");
        });
        await _waits.Task;
        Task read = Task.CompletedTask;
        await cluster.RunAsync(_name, grain =>
        {
            read = grain.Purse.ReadStateAsync();
            return Task.CompletedTask;
        }, interleaves: true);
        await cluster.RunAsync(_name, async grain =>
        {
            Task write = AddAsync(grain, 7);
            _resumes.SetResult();
            await read;
            await Assert.ThrowsAsync<InconsistentStateException>(() => write);
        }, interleaves: true);
        await HasAsync(1);
    }

    [Fact]
    public async Task Event_IsNotSent_IfAClearDropsItsChange_AfterARollbackHasKeptIt()
    {
        int calls = 0;
        await SendAsync(async (grain, coin) =>
        {
            if (++calls == 1) await PauseAsync();
            grain.Purse.State.Coins.Add(coin);
            if (calls == 1) throw new InvalidDataException("Once.");
        });
        await _waits.Task;
        Func<Task> endClear = null!;
        await cluster.RunAsync(_name, async grain =>
        {
            await AddAsync(grain, 5);
            endClear = await cluster.HoldAsync(grain.Purse.ClearStateAsync);
        }, interleaves: true);
        await cluster.RunAsync(_name, grain =>
        {
            grain.Add(grain.Purse, 7);
            return Task.CompletedTask;
        }, interleaves: true);
        _resumes.SetResult();
        await cluster.RunAsync(_name, _ => endClear(), interleaves: true);

        // The grain follows the stream of its own events.
        await cluster.Stream(_name).OnNextAsync(2);
        await Eventually.Holds("both are handled", async () => (await cluster.StoredAsync(_name)).Contains(2));
        await cluster.RunAsync(_name, static grain => grain.SendAsync(grain.Purse, 3));
        await HasAsync(1, 2, 3, 3);
    }

    [Fact]
    public async Task Grain_ThatKeepsTheObjectInAField_LosesNoEventAfterARollback()
    {
        ConditionalWeakTable<MailGrain, Purse> fields = [];
        int calls = 0;
        await SendAsync((grain, coin) =>
        {
            fields.GetValue(grain, static own => own.Purse.State).Coins.Add(coin);
            return ++calls == 1 ? throw new InvalidDataException("Once.") : grain.Purse.WriteStateAsync();
        });
        await HasAsync(1);
    }

    [Fact]
    public async Task Write_Fails_IfAReadDropsItsChange_ThatTheRollbackOfAHandlerHadKept()
    {
        Task paused = cluster.RunAsync(_name, async grain =>
        {
            grain.Purse.State.Coins.Add(7);
            await PauseAsync();
            await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
        }, interleaves: true);
        await _waits.Task;

        // The first attempt fails. The second one reads the state, before any other call has accessed the restored object.
        int calls = 0;
        await SendAsync(async (grain, coin) =>
        {
            if (++calls == 1)
            {
                grain.Purse.State.Coins.Add(coin);
                throw new InvalidDataException("Once.");
            }

            await grain.Purse.ReadStateAsync();
            await AddAsync(grain, coin);
        });
        await HasAsync(1);
        _resumes.SetResult();
        await paused;
    }

    [Fact]
    public Task Write_Fails_IfItsCallHasChangedAnObjectFromSeveralReplacementsAgo() => cluster.RunAsync(_name, async grain =>
    {
        Purse first = grain.Purse.State;
        for (int i = 0; i < 3; i++)
        {
            await cluster.RunAsync(_name, static same => same.Purse.ReadStateAsync(), interleaves: true);
            await grain.Purse.WriteStateAsync();
        }

        first.Coins.Add(1);
        grain.Purse.AddToOutbox(grain.Stream<int>(_name), 1);
        await Assert.ThrowsAsync<InconsistentStateException>(grain.Purse.WriteStateAsync);
    });

    [Fact]
    public async Task Handler_ThatChangesTheStateAfterItsWrite_IsStoredWhole_AndReported()
    {
        await SendAsync(static async (grain, coin) =>
        {
            await AddAsync(grain, coin);
            grain.Purse.State.Coins.Add(2);
        });
        await HasAsync(1, 2);
        await Eventually.Holds("the warning is logged", () => cluster.Log.All.Contains(9110));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CallOfItsOwnGrain_IsAPartOfTheHandler(bool writes)
    {
        int calls = 0;
        await SendAsync(async (_, coin) =>
        {
            await cluster.RunAsync(_name, same =>
            {
                same.Purse.State.Coins.Add(coin);
                return writes ? same.Purse.WriteStateAsync() : Task.CompletedTask;
            }, interleaves: true);
            if (++calls == 1) throw new InvalidDataException("Once.");
        });
        await cluster.Stream(_name).OnNextAsync(2);
        await HasAsync(1, 2);
        List<SetAsideRecord> aside = await cluster.Outbox.Log.ListAsideAsync(long.MaxValue, default)
            .Where(one => one.Subscriber == $"mail/{_name}").ToListAsync();
        Assert.Equal(writes ? 1 : 0, aside.Count);
        Assert.All(aside, static one => Assert.Matches("committed the event early.*Once", one.Error));
    }

    [Fact]
    public async Task Write_ThatHasNotSeenTheHandlersChanges_LeavesThemOut()
    {
        int calls = 0;
        await cluster.RunAsync(_name, static grain => Task.FromResult(grain.Purse.State.Coins = [7]));
        await SendAsync(async (grain, coin) =>
        {
            grain.Purse.State.Coins.Add(coin);
            await PauseAsync();
            if (++calls == 1) throw new InvalidDataException("Once.");
        });
        await _waits.Task;
        for (int i = 0; i < 3; i++) await cluster.RunAsync(_name, static grain => grain.Purse.WriteStateAsync(), interleaves: true);
        Assert.Equal((int[])[7], await cluster.StoredAsync(_name));
        _resumes.SetResult();
        await HasAsync(7, 1);
    }

    [Fact]
    public async Task Write_CommitsTheEvent_IfTheProviderSaysSo()
    {
        await cluster.RunAsync(_name, grain => grain.Stream<int>(_name, MailCluster.Direct).SubscribeWithInboxAsync(grain.Indexed, coin =>
        {
            grain.Indexed.State.Coins.Add(coin);
            return PauseAsync();
        }));
        await cluster.Stream(_name, MailCluster.Direct).OnNextAsync(1);
        await _waits.Task;
        await cluster.RunAsync(_name, static async grain =>
        {
            grain.Indexed.State.Coins.Add(7);
            await grain.Indexed.WriteStateAsync();
            await grain.Indexed.ReadStateAsync();
            Assert.Equal([1, 7], grain.Indexed.State.Coins);
        }, interleaves: true);
        _resumes.SetResult();
    }

    [Fact]
    public async Task FailedHandler_LosesItsChangesOfMembersThatAreNotStored()
    {
        int calls = 0;
        await SendAsync((grain, coin) =>
        {
            grain.Purse.State.Staged.Add(coin);
            if (++calls == 1) throw new InvalidDataException("Once.");
            grain.Purse.State.Coins.AddRange(grain.Purse.State.Staged);
            return Task.CompletedTask;
        });
        await HasAsync(1);
    }

    [Fact]
    public async Task Handler_ThatChangesNothing_CreatesNoState_AndFailsNoWrite()
    {
        int calls = 0;
        await SendAsync((grain, _) => grain.Purse.State.Coins.Count + ++calls == 1 ? throw new InvalidDataException() : Task.CompletedTask);
        await Eventually.Holds("the event is repeated", () => calls == 2);
        await cluster.RunAsync(_name, static grain =>
        {
            Assert.False(grain.Purse.RecordExists);
            return AddAsync(grain, 7);
        });
    }

    private static Task LookAndWriteAsync(MailGrain grain)
    {
        _ = grain.Purse.State;
        return grain.Purse.WriteStateAsync();
    }

    private static Task AddAsync(MailGrain grain, int coin)
    {
        grain.Purse.State.Coins.Add(coin);
        return grain.Purse.WriteStateAsync();
    }

    private Task PauseAsync()
    {
        _waits.TrySetResult();
        return _resumes.Task;
    }

    private async Task SendAsync(Func<MailGrain, int, Task> handler)
    {
        MailGrain.Handlers[_name] = handler;
        await cluster.RunAsync(_name, grain => grain.SubscribeAsync(_name));
        await cluster.Stream(_name).OnNextAsync(1);
    }

    private async Task HasAsync(params int[] coins)
    {
        int[] stored = [];
        await Eventually.Holds("the state is stored", async () => (stored = await cluster.StoredAsync(_name)).Length >= coins.Length);
        Assert.Equal(coins, stored);
    }
}
