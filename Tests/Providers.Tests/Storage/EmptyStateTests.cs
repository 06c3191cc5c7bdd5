using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>States of the types that Orleans' activator cannot create.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class EmptyStateTests(OneNode cluster)
{
    [Theory]
    [InlineData(ProviderCluster.Keeping)]
    [InlineData(ProviderCluster.Deleting)]
    public async Task State_WithoutAConstructor_IsEmptyWhenMissingOrCleared(string provider)
    {
        IGrainStorage storage = cluster.Services.Storage(provider);
        await CheckAsync<string>(storage, "tea", "");
        await CheckAsync<byte[]>(storage, [1, 2], []);
        await CheckAsync<string[]>(storage, ["tea"], []);
        await CheckAsync<int?>(storage, 7, null);
        await CheckAsync<IList<int>?>(storage, new List<int> { 7 }, null);
    }

    [Fact]
    public async Task String_ThatIsStoredAsNull_IsReadAsEmpty()
    {
        IGrainStorage storage = cluster.Services.Storage(ProviderCluster.Keeping);
        GrainId grain = StorageCalls.NewGrain();
        GrainState<string> state = new();
        await storage.WriteStateAsync(StorageCalls.Name, grain, state);

        await storage.ReadStateAsync(StorageCalls.Name, grain, state);
        StoredState<string>? stored = await cluster.Services.GetRequiredService<GrainStates>().ReadAsync<string>(grain, StorageCalls.Name);

        Assert.True(state is { State: "", RecordExists: true });
        Assert.Equal("", stored?.State);
    }

    private static async Task CheckAsync<T>(IGrainStorage storage, T value, T empty)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<T> state = new() { State = value }, read = new() { State = value };
        await storage.ReadStateAsync(StorageCalls.Name, grain, state);
        Check(state, empty, exists: false);

        state.State = value;
        await storage.WriteStateAsync(StorageCalls.Name, grain, state);
        await storage.ReadStateAsync(StorageCalls.Name, grain, state);
        Check(state, value, exists: true);

        await storage.ClearStateAsync(StorageCalls.Name, grain, state);
        await storage.ReadStateAsync(StorageCalls.Name, grain, read);
        Check(state, empty, exists: false);
        Check(read, empty, exists: false);
        Assert.Equal(read.ETag, state.ETag);
    }

    private static void Check<T>(GrainState<T> state, T expected, bool exists)
    {
        Assert.Equal<T?>(expected, state.State);
        Assert.Equal(exists, state.RecordExists);
    }
}
