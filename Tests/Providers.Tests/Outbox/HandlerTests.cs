using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>Handlers beside other calls, in the cases that Tests/GrainPrograms does not generate.</summary>
[Collection(nameof(SharedMail))]
public sealed class HandlerTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly TaskCompletionSource _waits = new(TaskCreationOptions.RunContinuationsAsynchronously), _resumes = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Handler_MayWaitForACallThatWritesItsState(bool changesFirst)
    {
        int calls = 0;
        await SendAsync(async (grain, coin) =>
        {
            if (changesFirst) grain.Purse.State.Coins.Add(coin);
            await cluster.RunAsync(_name, static same => AddAsync(same, 7), interleaves: true);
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
        OutboxStateFactory factory = cluster.Services.GetRequiredService<OutboxStateFactory>();
        FakeTimeProvider time = new();
        factory.Time = time;
        await SendAsync((grain, coin) =>
        {
            grain.Purse.State.Coins.Add(coin);
            return PauseAsync();
        });
        await _waits.Task;
        Task write = cluster.RunAsync(_name, static grain => grain.Purse.WriteStateAsync(), interleaves: true);
        await Eventually.Holds("the write ends", () =>
        {
            time.Advance(factory.LongestHold);
            return write.IsCompleted;
        });
        factory.Time = TimeProvider.System;
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => write);
        Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        Assert.Contains("before its changes", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(await cluster.StoredAsync(_name));
        _resumes.SetResult();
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
