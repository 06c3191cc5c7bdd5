using Orleans.Storage;
using Orleans.Streams;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>The cart of one customer; the key is the customer's name.</summary>
[Alias("shop.ICartGrain")]
public interface ICartGrain : IGrainWithStringKey
{
    /// <summary>The cart.</summary>
    [Alias("Get")]
    Task<Cart> Get();

    /// <summary>Puts one piece of a product into the cart.</summary>
    [Alias("Add")]
    Task<Cart> Add(string product);

    /// <summary>Takes one piece of a product out of the cart.</summary>
    [Alias("Remove")]
    Task<Cart> Remove(string product);

    /// <summary>Orders what is in the cart.</summary>
    [Alias("CheckOut")]
    Task<Cart> CheckOut();
}

/// <summary>The stored state of a cart.</summary>
[GenerateSerializer, Alias("shop.CartState")]
public sealed class CartState
{
    /// <summary>Products and how many of each.</summary>
    [Id(0)]
    public Dictionary<string, int> Items { get; set; } = [];

    /// <summary>When the customer last changed the cart.</summary>
    [Id(2)]
    public DateTimeOffset ChangedAt { get; set; }
}

/// <summary>The cart. Its state is written before a call returns, so a customer who saw a product in the cart finds it there again, whatever happens to the process.</summary>
/// <param name="state">The state, in the default storage.</param>
/// <param name="configuration">Has the setting <c>Shop:CartMinutes</c>.</param>
/// <param name="time">The clock.</param>
public sealed class CartGrain([PersistentState("cart")] IPersistentState<CartState> state, IConfiguration configuration, TimeProvider time)
    : Grain, ICartGrain, IRemindable, IIncomingGrainCallFilter
{
    private const string CareReminder = "care";
    private static readonly TimeSpan CareEvery = TimeSpan.FromMinutes(1);

    /// <summary>Surrounds each call. An operator may correct the stored cart with <c>grains put</c> while this grain is active.</summary>
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.MethodName == nameof(Get)) await state.ReadStateAsync();
        try
        {
            await context.Invoke();
        }
        catch (InconsistentStateException) when (context.MethodName is nameof(Add) or nameof(Remove))
        {
            // A checkout is not repeated: the customer must see the corrected cart before ordering it.
            await state.ReadStateAsync();
            await context.Invoke();
        }
    }

    /// <inheritdoc/>
    public Task<Cart> Get() => Task.FromResult(new Cart(new Dictionary<string, int>(state.State.Items)));

    /// <inheritdoc/>
    public async Task<Cart> Add(string product)
    {
        if (state.State.Items.Count == 0) await this.RegisterOrUpdateReminder(CareReminder, CareEvery, CareEvery);
        state.State.Items[product] = state.State.Items.GetValueOrDefault(product) + 1;
        return await SaveAsync();
    }

    /// <inheritdoc/>
    public async Task<Cart> Remove(string product)
    {
        if (!state.State.Items.TryGetValue(product, out int count)) return await Get();
        if (count == 1) state.State.Items.Remove(product);
        else state.State.Items[product] = count - 1;
        return await SaveAsync();
    }

    /// <inheritdoc/>
    public async Task<Cart> CheckOut()
    {
        if (state.State.Items.Count == 0) return await Get();
        Order order = new(Guid.NewGuid(), this.GetPrimaryKeyString(), new Dictionary<string, int>(state.State.Items), time.GetUtcNow());
        state.State.Items.Clear();

        // The empty cart and both events are written together, or none of them is.
        state.AddToOutbox(Orders.ToOrder(this, order), new OrderNews(order, IsShipped: false));
        state.AddToOutbox(Orders.ToWarehouse(this), order);
        return await SaveAsync();
    }

    /// <summary>Empties the cart that the customer left.</summary>
    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        if (state.State.Items.Count > 0 && time.GetUtcNow() - state.State.ChangedAt >= TimeSpan.FromMinutes(configuration.GetValue("Shop:CartMinutes", 30)))
        {
            state.State.Items.Clear();
            await state.WriteStateAsync();
        }

        if (state.State.Items.Count == 0 && await this.GetReminder(CareReminder) is { } reminder) await this.UnregisterReminder(reminder);
    }

    private async Task<Cart> SaveAsync()
    {
        state.State.ChangedAt = time.GetUtcNow();
        await state.WriteStateAsync();
        return await Get();
    }
}
