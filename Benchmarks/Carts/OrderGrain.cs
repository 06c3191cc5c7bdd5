using Orleans.Placement;

namespace Quorleans.Benchmarks.Carts;

public enum Category
{
    Food,
    Books,
    Tools,
}

[GenerateSerializer]
public readonly record struct Money(decimal Amount, string Currency);

[GenerateSerializer]
public sealed record OrderNote(string Text, DateTimeOffset Time);

[GenerateSerializer]
public sealed record OrderLine
{
    [Id(0)] public required string Name { get; init; }

    [Id(1)] public Category Category { get; set; }

    [Id(2)] public int Quantity { get; set; }

    [Id(3)] public Money Price { get; set; }

    [Id(4)] public float Weight { get; set; }

    [Id(5)] public DateOnly Delivery { get; set; }

    public decimal Total => Quantity * Price.Amount;
}

/// <summary>A state with the member types of ordinary applications. Benchmarks/README.md names their sources.</summary>
[GenerateSerializer]
public sealed class Order
{
    [Id(0)] public DateTime Changed { get; private set; }

    [Id(1)] public Dictionary<string, OrderLine> Lines { get; init; } = [];

    [Id(2)] public Queue<OrderNote> Notes { get; init; } = new();

    [Id(3)] public Dictionary<string, ICartGrain> Followers { get; init; } = [];

    // Orleans' own serializer cannot read the type that a collection expression would have here.
    [Id(4)] public IReadOnlyList<string> Tags { get; set; } = new List<string> { "gift", "express" };

    [Id(5)] public Uri? Tracking { get; set; }

    public void Touch() => Changed = DateTime.Now;
}

/// <summary>Does <see cref="Work.Write"/> and <see cref="Work.Read"/> with an <see cref="Order"/>.</summary>
[PreferLocalPlacement]
public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, ICartGrain
{
    public Task<int> GetProcessAsync() => Task.FromResult(Environment.ProcessId);

    public Task RunAsync(Work work, int lines)
    {
        if (work == Work.Read) return order.ReadStateAsync();
        if (order.State.Lines.Count == 0) Fill(order.State, lines);
        order.State.Lines.Values.First().Quantity++;
        order.State.Touch();
        return order.WriteStateAsync();
    }

    private void Fill(Order state, int lines)
    {
        Random random = Random.Shared;
        state.Tracking = new Uri($"https://example.com/parcels/{random.GetHexString(16)}");
        while (state.Notes.Count < 5) state.Notes.Enqueue(new(random.GetHexString(40), DateTimeOffset.Now));
        while (state.Followers.Count < 2) state.Followers[random.GetHexString(8)] = this.AsReference<ICartGrain>();
        while (state.Lines.Count < lines)
        {
            state.Lines[random.GetHexString(8)] = new()
            {
                Name = random.GetHexString(16), Category = (Category)random.Next(3), Quantity = random.Next(1, 10),
                Price = new(random.Next(100, 1000) * 0.01m, "EUR"), Weight = random.Next(1, 1000) / 100f,
                Delivery = new DateOnly(2030, 1, 1).AddDays(random.Next(365)),
            };
        }
    }
}
