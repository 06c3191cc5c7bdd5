using Orleans.Streams;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>A customer's cart.</summary>
/// <param name="Items">Products and how many of each.</param>
[GenerateSerializer, Immutable, Alias("shop.Cart")]
public sealed record Cart(Dictionary<string, int> Items);

/// <summary>An order.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Customer">The customer.</param>
/// <param name="Items">Products and how many of each.</param>
/// <param name="At">The time of the order.</param>
[GenerateSerializer, Immutable, Alias("shop.Order")]
public sealed record Order(Guid Id, string Customer, Dictionary<string, int> Items, DateTimeOffset At);

/// <summary>An order was placed, or a parcel with it was shipped.</summary>
/// <param name="Order">The order.</param>
/// <param name="IsShipped">Whether the warehouse has sent this event.</param>
[GenerateSerializer, Immutable, Alias("shop.OrderNews")]
public sealed record OrderNews(Order Order, bool IsShipped);

/// <summary>The streams of orders.</summary>
public static class Orders
{
    /// <summary>The stream provider.</summary>
    public const string Provider = "orders";

    /// <summary>The namespace of the warehouse's stream.</summary>
    public const string Stream = "orders";

    /// <summary>The key of that stream, and of the warehouse that listens to it.</summary>
    public const string Warehouse = "warehouse";

    /// <summary>The namespace of the streams of single orders.</summary>
    public const string News = "news";

    /// <summary>The stream to the warehouse.</summary>
    public static IAsyncStream<Order> ToWarehouse(Grain sender) => sender.GetStreamProvider(Provider).GetStream<Order>(Stream, Warehouse);

    /// <summary>The stream to an order's own grain.</summary>
    public static IAsyncStream<OrderNews> ToOrder(Grain sender, Order order) =>
        sender.GetStreamProvider(Provider).GetStream<OrderNews>(News, order.Id);
}
