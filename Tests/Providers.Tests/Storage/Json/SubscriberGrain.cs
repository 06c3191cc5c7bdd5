using Orleans.Streams;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>A grain that keeps Orleans' own objects in its state.</summary>
[Alias("test.subscriber")]
public interface ISubscriberGrain : IGrainWithGuidKey
{
    /// <summary>Stores a subscription and a token, and returns the subscription's id.</summary>
    [Alias("Subscribe")]
    Task<Guid> Subscribe();

    /// <summary>Reads the state, ends its subscription, and returns that one's id.</summary>
    [Alias("ReadAndUnsubscribe")]
    Task<Guid> ReadAndUnsubscribe();

    /// <summary>Writes a state that cannot be read.</summary>
    [Alias("WriteUnreadable")]
    Task WriteUnreadable();
}

/// <summary>The grain.</summary>
public sealed class SubscriberGrain([PersistentState("handles")] IPersistentState<List<object>> state) : Grain, ISubscriberGrain
{
    /// <inheritdoc/>
    public async Task<Guid> Subscribe()
    {
        IAsyncStream<int> stream = this.GetStreamProvider(ProviderCluster.Streams).GetStream<int>("numbers", this.GetPrimaryKey());
        StreamSubscriptionHandle<int> handle = await stream.SubscribeAsync(static (_, _) => Task.CompletedTask);
        state.State = [handle, new Orleans.Providers.Streams.Common.EventSequenceTokenV2(7, 0)];
        await state.WriteStateAsync();
        return handle.HandleId;
    }

    /// <inheritdoc/>
    public async Task<Guid> ReadAndUnsubscribe()
    {
        await state.ReadStateAsync();
        StreamSubscriptionHandle<int> handle = (StreamSubscriptionHandle<int>)state.State[0];
        await handle.UnsubscribeAsync();
        return handle.HandleId;
    }

    /// <inheritdoc/>
    public Task WriteUnreadable()
    {
        state.State = [new Unmarked()];
        return state.WriteStateAsync();
    }
}
