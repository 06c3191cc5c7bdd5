namespace Quorleans.Samples.Shop.Grains;

/// <summary>A customer's cart.</summary>
/// <param name="Items">Products and how many of each.</param>
/// <param name="Orders">How many orders the stream has not confirmed yet.</param>
[GenerateSerializer, Immutable, Alias("shop.Cart")]
public sealed record Cart(Dictionary<string, int> Items, int Orders);

/// <summary>An order.</summary>
/// <param name="Id">Its id, by which the warehouse recognizes an order that arrives twice.</param>
/// <param name="Customer">The customer.</param>
/// <param name="Items">Products and how many of each.</param>
/// <param name="At">The time of the order.</param>
[GenerateSerializer, Immutable, Alias("shop.Order")]
public sealed record Order(Guid Id, string Customer, Dictionary<string, int> Items, DateTimeOffset At);

/// <summary>Names of the stream of orders.</summary>
public static class Orders
{
    /// <summary>The stream provider.</summary>
    public const string Provider = "orders";

    /// <summary>The namespace of the stream.</summary>
    public const string Stream = "orders";

    /// <summary>The key of the stream, and of the warehouse that listens to it.</summary>
    public const string Warehouse = "warehouse";
}
