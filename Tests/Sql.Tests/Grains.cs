namespace Quorleans.Sql.Tests;

public enum Status { Open, Paid, Shipped = 7 }

public interface ICustomerGrain : IGrainWithIntegerKey;

public interface IOrderGrain : IGrainWithGuidKey;

[GenerateSerializer]
public sealed record Customer(string Name);

[GenerateSerializer]
public sealed record Line(string Product, int Quantity, decimal Price);

[GenerateSerializer]
public sealed record Order(
    ICustomerGrain? Buyer, Status Status, string? Note, long Big, double Weight, DateTimeOffset At, TimeSpan Wait, List<Line> Lines,
    Dictionary<int, decimal> Taxes);

public sealed class CustomerGrain([PersistentState("state")] IPersistentState<Customer> state) : Grain, ICustomerGrain
{
    public Customer State => state.State;
}

public sealed class OrderGrain([PersistentState("state")] IPersistentState<Order> state) : Grain, IOrderGrain
{
    public Order State => state.State;
}
