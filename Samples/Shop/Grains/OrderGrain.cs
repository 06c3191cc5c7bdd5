using Quorleans.Providers;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>One order; the key is its id.</summary>
[Alias("shop.IOrderGrain")]
public interface IOrderGrain : IGrainWithGuidKey
{
    /// <summary>Stores the order. A second call with the same order does no harm.</summary>
    [Alias("Place")]
    Task Place(Order order);
}

/// <summary>The stored state of an order.</summary>
[GenerateSerializer, Alias("shop.OrderState")]
public sealed class OrderState
{
    /// <summary>The order; null before it is placed.</summary>
    [Id(0)]
    public Order? Order { get; set; }
}

/// <summary>An order. No grain keeps a list of a customer's orders: an index finds them.</summary>
/// <param name="state">The state, in the default storage.</param>
public sealed class OrderGrain([PersistentState(OrderGrain.StateName)] IPersistentState<OrderState> state) : Grain, IOrderGrain
{
    /// <summary>The name of the state.</summary>
    public const string StateName = "order";

    /// <summary>Finds orders by their customer. Each write of an order changes this index in the same transaction.</summary>
    public static GrainIndex<OrderState, string> ByCustomer { get; } =
        new("customer", grainType: "order", StateName, stored => [stored.Order?.Customer]);

    /// <inheritdoc/>
    public Task Place(Order order)
    {
        state.State.Order = order;
        return state.WriteStateAsync();
    }
}
