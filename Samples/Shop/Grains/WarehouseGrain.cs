using Orleans.Concurrency;
using Orleans.Streams.Core;
using Quorleans.Providers;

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
    [AtomicState("orders")] IAtomicState<List<Order>> orders, IConfiguration configuration, TimeProvider time)
    : Grain, IWarehouseGrain, IStreamSubscriptionObserver
{
    private const int Kept = 100;

    /// <inheritdoc/>
    public Task<Order[]> Latest() => Task.FromResult(orders.State.AsEnumerable().Reverse().Take(10).ToArray());

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        orders.ResumeAsync(handleFactory.Create<Order>(), ShipAsync);

    // The update also records that the order is handled, so a repeated delivery does not get here.
    private async Task ShipAsync(Order order, IStateUpdater<List<Order>> inbox)
    {
        await Task.Delay(TimeSpan.FromSeconds(configuration.GetValue("Shop:PackingSeconds", 2.0)), time);
        await inbox.UpdateAsync((latest, outbox) =>
        {
            latest.Add(order);
            if (latest.Count > Kept) latest.RemoveAt(0);
            outbox.Add(Orders.ToOrder(this, order), new OrderNews(order, IsShipped: true));
        });
    }
}
