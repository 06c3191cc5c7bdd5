using Orleans.Concurrency;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>Gets all orders.</summary>
[Alias("shop.IWarehouseGrain")]
public interface IWarehouseGrain : IGrainWithStringKey
{
    /// <summary>The latest packed orders, the newest first. It answers while an order is being packed.</summary>
    [Alias("Latest"), AlwaysInterleave]
    Task<Order[]> Latest();
}

/// <summary>The warehouse. It listens to the stream of orders, and packs one after the other. The others wait in the stream.</summary>
/// <param name="orders">The latest orders, in the default storage.</param>
/// <param name="configuration">Has the setting <c>Shop:PackingSeconds</c>.</param>
/// <param name="time">The clock.</param>
[ImplicitStreamSubscription(Orders.Stream)]
public sealed class WarehouseGrain(
    [PersistentState("orders")] IPersistentState<List<Order>> orders, IConfiguration configuration, TimeProvider time)
    : Grain, IWarehouseGrain, IStreamSubscriptionObserver
{
    private const int Kept = 100;

    /// <inheritdoc/>
    public Task<Order[]> Latest() => Task.FromResult(orders.State.AsEnumerable().Reverse().Take(10).ToArray());

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Order>().ResumeWithInboxAsync(orders, ShipAsync);

    // The write also records that the order is handled, so a repeated delivery does not get here.
    private async Task ShipAsync(Order order)
    {
        await Task.Delay(TimeSpan.FromSeconds(configuration.GetValue("Shop:PackingSeconds", 2.0)), time);
        orders.State.Add(order);
        if (orders.State.Count > Kept) orders.State.RemoveAt(0);
        orders.AddToOutbox(Orders.ToOrder(this, order), new OrderNews(order, IsShipped: true));
        await orders.WriteStateAsync();
    }
}
