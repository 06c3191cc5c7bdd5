using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Writes whose outcome the Clerk does not know.</summary>
[Slow]
public sealed class LostAnswerTests : IClassFixture<OneNode>
{
    private readonly OneNode _cluster;
    private readonly LossyClerk _clerk;
    private readonly IGrainStorage _storage;
    private readonly GrainId _grain = StorageCalls.NewGrain();

    public LostAnswerTests(OneNode cluster)
    {
        _cluster = cluster;
        _clerk = (LossyClerk)cluster.Services.GetRequiredKeyedService<IClerk>(ProviderCluster.Lossy);
        (_clerk.IsBlind, _clerk.Reading) = (false, null);
        _storage = cluster.Services.Storage(ProviderCluster.Lossy);
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request)]
    public async Task Write_WithoutAnAnswer_IsLookedUpAndSucceeds(Loss loss)
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        for (int i = 0; i < 5; i++)
        {
            _clerk.Lose(loss);
            state.State!.Items = i;
            await _storage.WriteStateAsync(StorageCalls.Name, _grain, state);
            GrainState<Cart> read = await _storage.ReadAsync(_grain);
            Assert.Equal((state.State, state.ETag), (read.State, read.ETag));
        }
    }

    [Fact]
    public async Task Write_WhoseAnswersAreLostAgainAndAgain_Succeeds()
    {
        _clerk.Lose(Loss.Request, Loss.Request, Loss.Answer);
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "third time");
        Assert.Equal(state.ETag, (await _storage.ReadAsync(_grain)).ETag);
    }

    [Fact]
    public async Task Write_ThatNeverArrives_FailsAndChangesNothing()
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        string? etag = state.ETag;
        _clerk.Lose(Loss.Request, Loss.Request, Loss.Request);
        QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(() => _storage.WriteStateAsync(StorageCalls.Name, _grain, state));
        Assert.Contains("may have been written", failure.Message, StringComparison.Ordinal);
        Assert.Equal((ClerkError.DeadlineExceeded, OperationOutcome.Unknown), (failure.Error, failure.Outcome));
        Assert.Equal(etag, state.ETag);
        await _storage.WriteStateAsync(StorageCalls.Name, _grain, state);
    }

    [Fact]
    public async Task Failures_TellTheStoresErrorAndTheOutcome()
    {
        _clerk.Writing = static () => throw new ClerkException(ClerkError.DiskFull, OperationOutcome.DidNotHappen, "No space.");
        try
        {
            await AssertFailsAsync(ClerkError.DiskFull, OperationOutcome.DidNotHappen, () => _storage.WriteAsync(_grain, "refused"));
        }
        finally
        {
            _clerk.Writing = null;
        }

        _clerk.IsBlind = true;
        await AssertFailsAsync(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen, () => _storage.ReadAsync(_grain));
        // The last error is that of a read, which did not happen.
        _clerk.Lose(Loss.Answer);
        await AssertFailsAsync(ClerkError.DeadlineExceeded, OperationOutcome.Unknown, () => _storage.WriteAsync(_grain, "lost"));

        QuorleansReminderTable reminders = new(
            _clerk, new ReminderKeys("failures", ""), TimeProvider.System, NullLogger<QuorleansReminderTable>.Instance);
        ReminderEntry entry = new() { GrainId = _grain, ReminderName = "r", StartAt = DateTime.UnixEpoch, Period = TimeSpan.FromDays(1) };
        await AssertFailsAsync(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen, () => reminders.ReadRow(_grain, "r"));
        _clerk.Lose(Loss.Answer, Loss.Answer);
        await AssertFailsAsync(ClerkError.DeadlineExceeded, OperationOutcome.Unknown, () => reminders.UpsertRow(entry));
        await AssertFailsAsync(ClerkError.DeadlineExceeded, OperationOutcome.Unknown, () => reminders.RemoveRow(_grain, "r", "1"));

        async Task AssertFailsAsync(ClerkError error, OperationOutcome outcome, Func<Task> call)
        {
            QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(call);
            Serializer serializer = _cluster.Services.GetRequiredService<Serializer>();
            Exception? sent = serializer.Deserialize<Exception>(serializer.SerializeToArray<Exception>(failure));
            QuorleansStorageException received = Assert.IsType<QuorleansStorageException>(sent);
            Assert.Equal((error, outcome, error, outcome), (failure.Error, failure.Outcome, received.Error, received.Outcome));
        }
    }

    [Fact]
    public async Task Write_ThatAnotherActivationOvertook_Conflicts()
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        _clerk.Lose(Loss.Request);
        _clerk.Reading = async () =>
        {
            _clerk.Reading = null;
            await _cluster.Services.Storage(ProviderCluster.Keeping).WriteAsync(_grain, "another", state.ETag);
        };
        await Assert.ThrowsAsync<InconsistentStateException>(() => _storage.WriteStateAsync(StorageCalls.Name, _grain, state));
        Assert.Equal("another", (await _storage.ReadAsync(_grain)).State!.Owner);
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request)]
    public async Task NextWrite_AfterAnUnknownOutcome_IsNoConflictWithTheGrainsOwnWrite(Loss loss)
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        for (int i = 0; i < 3; i++)
        {
            _clerk.Lose(loss);
            _clerk.IsBlind = true;
            state.State = new Cart { Owner = $"unknown {i}" };
            await Assert.ThrowsAsync<QuorleansStorageException>(() => _storage.WriteStateAsync(StorageCalls.Name, _grain, state));
        }

        _clerk.IsBlind = false;
        await NextWriteSucceedsAsync(_storage, state);
    }

    [Fact]
    public async Task NextWrite_AfterAnUnknownOutcome_ConflictsWithOtherActivations()
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        _clerk.Lose(Loss.Answer);
        _clerk.IsBlind = true;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => _storage.WriteStateAsync(StorageCalls.Name, _grain, state));
        _clerk.IsBlind = false;
        await _storage.WriteAsync(_grain, "another", (await _storage.ReadAsync(_grain)).ETag);
        await Assert.ThrowsAsync<InconsistentStateException>(() => _storage.WriteStateAsync(StorageCalls.Name, _grain, state));
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request)]
    public async Task NextWrite_AfterADeletionOfUnknownOutcome_IsNoConflictWithIt(Loss loss)
    {
        IGrainStorage storage = _cluster.Services.Storage(ProviderCluster.LossyDeleting);
        GrainState<Cart> state = await storage.WriteAsync(_grain, "before");
        _clerk.Lose(loss);
        _clerk.IsBlind = true;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.ClearStateAsync(StorageCalls.Name, _grain, state));
        _clerk.IsBlind = false;
        await NextWriteSucceedsAsync(storage, state);
    }

    private async Task NextWriteSucceedsAsync(IGrainStorage storage, GrainState<Cart> state)
    {
        state.State = new Cart { Owner = "after" };
        await storage.WriteStateAsync(StorageCalls.Name, _grain, state);
        GrainState<Cart> read = await storage.ReadAsync(_grain);
        Assert.Equal((state.State, state.ETag), (read.State, read.ETag));
    }

    [Fact]
    public async Task NextWrite_AfterAWriteOfUnknownOutcome_ConflictsWithTheDeletionOfAnotherActivation()
    {
        IGrainStorage storage = _cluster.Services.Storage(ProviderCluster.LossyDeleting);
        GrainState<Cart> state = await storage.WriteAsync(_grain, "before");
        _clerk.Lose(Loss.Answer);
        _clerk.IsBlind = true;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.WriteStateAsync(StorageCalls.Name, _grain, state));
        _clerk.IsBlind = false;
        await storage.ClearStateAsync(StorageCalls.Name, _grain, await storage.ReadAsync(_grain));
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(StorageCalls.Name, _grain, state));
    }

    [Theory]
    [InlineData(Loss.Answer, ProviderCluster.Lossy)]
    [InlineData(Loss.Request, ProviderCluster.Lossy)]
    [InlineData(Loss.Answer, ProviderCluster.LossyDeleting)]
    [InlineData(Loss.Request, ProviderCluster.LossyDeleting)]
    public async Task Clear_WithoutAnAnswer_IsLookedUpAndSucceeds(Loss loss, string name)
    {
        IGrainStorage storage = _cluster.Services.Storage(name);
        GrainState<Cart> state = await storage.WriteAsync(_grain, "before");
        _clerk.Lose(loss);
        await storage.ClearStateAsync(StorageCalls.Name, _grain, state);
        GrainState<Cart> read = await storage.ReadAsync(_grain);
        Assert.Equal((state.ETag, false), (read.ETag, read.RecordExists));
        await storage.WriteStateAsync(StorageCalls.Name, _grain, state);
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request)]
    public async Task LargeWrite_WithoutAnAnswer_IsLookedUpAndSucceeds(Loss loss)
    {
        GrainState<Cart> state = new() { State = new Cart { Picture = new byte[1 << 20] } };
        // The list of parts, two parts, and then the transaction that makes them the state.
        _clerk.Lose(Loss.None, Loss.None, Loss.None, loss);
        await _storage.WriteStateAsync(StorageCalls.Name, _grain, state);
        GrainState<Cart> read = await _storage.ReadAsync(_grain);
        Assert.Equal(state.ETag, read.ETag);
        Assert.Equal(state.State.Picture, read.State!.Picture);
    }

    [Fact]
    public async Task SmallWrite_IsOneCall()
    {
        GrainState<Cart> state = await _storage.WriteAsync(_grain, "before");
        int before = _clerk.Writes;
        _clerk.Reading = static () => throw new InvalidOperationException("A write must not read.");
        await _storage.WriteStateAsync(StorageCalls.Name, _grain, state);
        Assert.Equal(before + 1, _clerk.Writes);
    }

    [Fact]
    public async Task Grain_WhoseAnswersAreLost_CountsEachCallOnce()
    {
        ICounterGrain counter = _cluster.Grains.GetGrain<ICounterGrain>(Guid.NewGuid());
        for (int i = 1; i <= 20; i++)
        {
            _clerk.Lose(i % 3 == 0 ? Loss.Answer : i % 3 == 1 ? Loss.Request : Loss.None);
            Assert.Equal(i, await counter.Add());
        }
    }
}
