using Microsoft.AspNetCore.SignalR;
using Orleans.Streams.Core;
using Quorleans.Providers;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>The stored state of an order.</summary>
[GenerateSerializer, Alias("shop.OrderState")]
public sealed class OrderState
{
    /// <summary>The order; null before it is placed.</summary>
    [Id(0)]
    public Order? Order { get; set; }

    /// <summary>The parcels that the warehouse has shipped for it.</summary>
    [Id(1)]
    public int Parcels { get; set; }
}

/// <summary>An order; the key is its id. No grain keeps a list of a customer's orders: an index finds them.</summary>
/// <param name="state">The state, in the default storage.</param>
/// <param name="pages">The open pages of all processes.</param>
[ImplicitStreamSubscription(Orders.News)]
public sealed class OrderGrain([AtomicState(OrderGrain.StateName)] IAtomicState<OrderState> state, IHubContext<OrderHub> pages)
    : Grain, IGrainWithGuidKey, IStreamSubscriptionObserver
{
    /// <summary>The name of the state.</summary>
    public const string StateName = "order";

    /// <summary>Finds orders by their customer. Each write of an order changes this index in the same transaction.</summary>
    public static GrainIndex<OrderState, string> ByCustomer { get; } =
        new("customer", grainType: "order", StateName, stored => [stored.Order?.Customer]);

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        state.ResumeAsync(handleFactory.Create<OrderNews>(), RecordAsync);

    private async Task RecordAsync(OrderNews news, IStateUpdater<OrderState> inbox)
    {
        await inbox.UpdateAsync((stored, _) =>
        {
            stored.Order = news.Order;
            if (news.IsShipped) stored.Parcels++;
        });

        // A page reads its lists when the message arrives, so the write comes first.
        await pages.Clients.Group(news.Order.Customer).SendAsync("news", news);
    }
}
