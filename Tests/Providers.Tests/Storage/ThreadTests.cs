using Orleans.Storage;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>The threads on which reads and writes of states end.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class ThreadTests(OneNode node)
{
    private IThreadGrain Grain => node.Grains.GetGrain<IThreadGrain>(Guid.NewGuid());

    [Fact]
    public async Task AGrainThatBlocksOnCallsWithoutAToken_DoesNotDeadlock() => Assert.True(await Grain.Block());

    [Fact]
    public async Task AGrainThatBlocksOnCallsWithAToken_DoesNotDeadlock() => Assert.True(await Grain.BlockWithToken());

    // A read takes the loop's way if a tick is due or the node has other work, so not every read ends at once.
    [Fact]
    public async Task ReadsOfAGrain_BesideASingleVoter_DoNotLeaveItsThread() => Assert.InRange(await Grain.CountReadsAtOnce(500), 50, 500);

    [Fact]
    public async Task CallsOutsideOfGrains_EndOnThePool_AndNotOnTheCallersScheduler()
    {
        IGrainStorage storage = node.Services.Storage(ProviderCluster.Keeping);
        (GrainId grain, WatchedState state) = (StorageCalls.NewGrain(), new());
        await Task.Factory.StartNew(
            () => storage.WriteStateAsync("cart", grain, state).Wait(), CancellationToken.None, TaskCreationOptions.None,
            new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.True(state.WasOnPool);
    }
}

/// <summary>Records where its ETag was last set.</summary>
internal sealed class WatchedState : IGrainState<Cart>
{
    public bool WasOnPool { get; private set; }

    public Cart? State { get; set; } = new();

    public bool RecordExists { get; set; }

    public string? ETag
    {
        get;
        set => (field, WasOnPool) = (value, Thread.CurrentThread.IsThreadPoolThread);
    }
}

[Alias("test.thread")]
public interface IThreadGrain : IGrainWithGuidKey
{
    [Alias("Block")]
    Task<bool> Block();

    [Alias("BlockWithToken")]
    Task<bool> BlockWithToken();

    [Alias("CountReadsAtOnce")]
    Task<int> CountReadsAtOnce(int reads);
}

public sealed class ThreadGrain(IServiceProvider services) : Grain, IThreadGrain
{
    private readonly IGrainStorage _storage = services.Storage(ProviderCluster.Keeping);
    private readonly WatchedState _state = new();

    public Task<bool> Block()
    {
        _storage.WriteStateAsync("cart", this.GetGrainId(), _state).GetAwaiter().GetResult();
        _storage.ClearStateAsync("cart", this.GetGrainId(), _state).GetAwaiter().GetResult();
        _storage.ReadStateAsync("cart", this.GetGrainId(), _state).GetAwaiter().GetResult();
        return Task.FromResult(!_state.RecordExists);
    }

    public Task<bool> BlockWithToken()
    {
        _storage.WriteStateAsync("cart", this.GetGrainId(), _state, CancellationToken.None).GetAwaiter().GetResult();
        _storage.ClearStateAsync("cart", this.GetGrainId(), _state, CancellationToken.None).GetAwaiter().GetResult();
        _storage.ReadStateAsync("cart", this.GetGrainId(), _state, CancellationToken.None).GetAwaiter().GetResult();
        return Task.FromResult(!_state.RecordExists);
    }

    public async Task<int> CountReadsAtOnce(int reads)
    {
        await _storage.WriteStateAsync("cart", this.GetGrainId(), _state, CancellationToken.None);
        int count = 0;
        for (int i = 0; i < reads; i++)
        {
            Task read = _storage.ReadStateAsync("cart", this.GetGrainId(), _state, CancellationToken.None);
            if (read.IsCompleted) count++;
            await read;
        }

        return _state.RecordExists ? count : 0;
    }
}
