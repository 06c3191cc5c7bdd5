using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>Large states of reentrant grains wait for memory. The test holds all of it, as other writes would.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class WaitingWriteTests : IDisposable
{
    private const int HeapBytes = 4 << 20;
    private static readonly string Large = new('x', HeapBytes / 20);
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly WriteLimiter _limiter = new(HeapBytes);
    private readonly MailCluster _cluster;
    private readonly WriteTurn _others;

    public WaitingWriteTests(MailCluster cluster)
    {
        (_cluster, _others) = (cluster, new WriteTurn(_limiter));
        Assert.True(_others.TryGrow(HeapBytes));
        Storage.Limiter = () => _limiter;
    }

    private QuorleansGrainStorage Storage =>
        (QuorleansGrainStorage)_cluster.Services.GetRequiredKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME);

    public void Dispose()
    {
        _others.Dispose();
        Storage.Limiter = static () => WriteLimiter.OfProcess;
    }

    [Fact]
    public async Task States_BeyondTheWholeHeap_WaitUnserialized_AndAreAllStored()
    {
        string[] grains = [.. Enumerable.Range(0, 30).Select(i => $"{_name}-{i}")];
        Task[] writes = [.. grains.Select(WriteLargeAsync)];
        await WaitingAsync(grains.Length);
        _others.Dispose();
        await Task.WhenAll(writes);
        foreach (string grain in grains) Assert.Equal("1", await StoredAsync(grain));
    }

    [Fact]
    public void State_WithoutRoom_IsOnlyCounted()
    {
        Purse purse = new() { Notes = new string('x', 1 << 20) };
        StateKey key = Storage.KeyOf(GrainId.Create("mail", _name), "purse");
        Assert.Null(Storage.Prepare(key, new Purse()).Error);
        using WriteTurn turn = new(_limiter);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Null(turn.TryPrepare(purse, state => Storage.Prepare(key, state)));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 19);
        Assert.InRange(turn.NeededBytes, 1 << 20, (1 << 20) + 1000);
    }

    [Fact]
    public async Task FirstEvent_ThatIsAddedWhileAWriteWaits_IsStoredWithItsChange()
    {
        Deliveries stream = await _cluster.ListenAsync(_name);
        Task write = WriteLargeAsync(_name);
        await WaitingAsync(1);
        await AddWithoutWriteAsync(2);
        _others.Dispose();
        await write;
        Assert.Equal("1, 2", await StoredAsync(_name));
        await stream.AreAsync(2);
    }

    [Fact]
    public async Task WriteWithEvents_KeepsItsContent_WhileAnotherCallChangesTheState()
    {
        Deliveries stream = await _cluster.ListenAsync(_name);
        Task write = SendLargeAsync(_name);
        await WaitingAsync(1);
        await AddWithoutWriteAsync(2);
        _others.Dispose();
        await write;
        Assert.Equal("1", await StoredAsync(_name));
        await stream.AreAsync(1);
        await _cluster.RunAsync(_name, static grain => grain.Purse.WriteStateAsync());
        await stream.AreAsync(1, 2);
    }

    [Fact]
    public async Task WritesWithEvents_BeyondASixthOfTheHeap_AreBusy()
    {
        Task[] waiting = [.. Enumerable.Range(0, 3).Select(i => SendLargeAsync($"{_name}-{i}"))];
        await WaitingAsync(waiting.Length);
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => SendLargeAsync(_name));
        Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        _others.Dispose();
        await Task.WhenAll(waiting);
        Assert.Empty(await _cluster.StoredAsync(_name));
    }

    [Fact]
    public async Task StateInParts_MarksAllOperationsButItsFirst_AsTheRestOfAWrite()
    {
        _others.Dispose();
        List<bool> marks = [];
        AsyncLocal<bool> isOwn = new();
        _cluster.Lossy.Writing = () =>
        {
            lock (marks)
            {
                if (isOwn.Value) marks.Add(StartedWrite.IsCurrent);
            }

            return Task.CompletedTask;
        };
        await _cluster.RunAsync(_name, async grain =>
        {
            await grain.Purse.WriteStateAsync();
            (isOwn.Value, grain.Purse.State.Notes) = (true, new string('x', 3 << 20));
            await grain.Purse.WriteStateAsync();
            Assert.False(StartedWrite.IsCurrent);
        });
        _cluster.Lossy.Writing = null;
        Assert.Equal([false, true, true, true, true, true], marks);
    }

    private async Task<string> StoredAsync(string grain) => string.Join(", ", await _cluster.StoredAsync(grain));

    private Task<TimeSpan> WaitingAsync(int writes) => Eventually.Holds($"{writes} writes wait", () => _limiter.Waiters == writes);

    private Task WriteLargeAsync(string name) => _cluster.RunAsync(name, static grain =>
    {
        (grain.Purse.State.Coins, grain.Purse.State.Notes) = ([1], Large);
        return grain.Purse.WriteStateAsync();
    });

    private Task SendLargeAsync(string name) => _cluster.RunAsync(name, static grain =>
    {
        grain.Purse.State.Notes = Large;
        return grain.SendAsync(grain.Purse, 1);
    });

    private Task AddWithoutWriteAsync(int coin) => _cluster.RunAsync(_name, grain =>
    {
        grain.Add(grain.Purse, coin);
        return Task.CompletedTask;
    }, interleaves: true);
}
