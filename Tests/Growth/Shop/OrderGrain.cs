using Orleans.Placement;

namespace Quorleans.Growth;

/// <summary>An order, whose content follows from its number.</summary>
[GenerateSerializer]
public sealed record Order
{
    public const int MeanLength = ShortLength + ((LongLength - ShortLength) / LongEvery);
    public const int Customers = 1000;

    private const int ShortLength = 1000;
    private const int LongLength = 13_000;
    private const int LongEvery = 20;

    /// <summary>The variable that makes all orders long, so that disks fill sooner.</summary>
    public const string AllLong = "QUORLEANS_GROWTH_LONG";

    private static readonly bool AreAllLong = Environment.GetEnvironmentVariable(AllLong) is not null;

    [Id(0)]
    public string Customer { get; set; } = "";

    [Id(1)]
    public string Text { get; set; } = "";

    public static string CustomerOf(int number) => $"c{number % Customers}";

    public static Order Of(int number)
    {
        int length = AreAllLong || number % LongEvery == 0 ? LongLength : ShortLength;
        return new Order { Customer = CustomerOf(number), Text = new Random(number).GetHexString(length) };
    }
}

public interface IOrderGrain : IGrainWithIntegerKey
{
    Task PlaceAsync();

    Task<bool> IsStoredAsync();
}

/// <summary>Deactivates after each call, so that the orders of a year fit into minutes.</summary>
[PreferLocalPlacement]
public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrderGrain
{
    private int Number => (int)this.GetPrimaryKeyLong();

    public async Task PlaceAsync()
    {
        DeactivateOnIdle();
        order.State = Order.Of(Number);
        await order.WriteStateAsync();
        if (!AuditGrain.IsAudited(Number)) return;
        StreamId stream = StreamId.Create(AuditGrain.Streams, AuditGrain.KeyOf(Number));
        await this.GetStreamProvider(AuditGrain.Streams).GetStream<int>(stream).OnNextAsync(Number);
    }

    public Task<bool> IsStoredAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult(order.State == Order.Of(Number));
    }
}
