using Orleans.Storage;
using Quorleans.Providers;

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
public sealed class CartGrain([AtomicState("cart")] IAtomicState<CartState> state, IConfiguration configuration, TimeProvider time)
    : Grain, ICartGrain, IRemindable, IIncomingGrainCallFilter
{
    private const string CareReminder = "care";
    private static readonly TimeSpan CareEvery = TimeSpan.FromMinutes(1);

    /// <summary>Surrounds each call. An operator may correct the stored cart with <c>grains put</c> while this grain is active.</summary>
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.MethodName == nameof(Get)) await state.RefreshAsync();
        try
        {
            await context.Invoke();
        }
        catch (InconsistentStateException) when (context.MethodName is nameof(Add) or nameof(Remove))
        {
            // A checkout is not repeated: the customer must see the corrected cart before ordering it.
            await context.Invoke();
        }
    }

    /// <inheritdoc/>
    public Task<Cart> Get() => Task.FromResult(new Cart(new Dictionary<string, int>(state.State.Items)));

    /// <inheritdoc/>
    public async Task<Cart> Add(string product)
    {
        if (state.State.Items.Count == 0) await this.RegisterOrUpdateReminder(CareReminder, CareEvery, CareEvery);
        return await ChangeAsync((cart, _) => cart.Items[product] = cart.Items.GetValueOrDefault(product) + 1);
    }

    /// <inheritdoc/>
    public Task<Cart> Remove(string product) => !state.State.Items.ContainsKey(product) ? Get() : ChangeAsync((cart, _) =>
    {
        if (cart.Items.GetValueOrDefault(product) > 1) cart.Items[product]--;
        else cart.Items.Remove(product);
    });

    /// <inheritdoc/>
    public Task<Cart> CheckOut() => state.State.Items.Count == 0 ? Get() : ChangeAsync((cart, outbox) =>
    {
        // An earlier checkout without a response may have emptied the cart.
        if (cart.Items.Count == 0) return;
        Order order = new(Guid.NewGuid(), this.GetPrimaryKeyString(), cart.Items, time.GetUtcNow());
        cart.Items = [];

        // The empty cart and both events are written together, or none of them is.
        outbox.Add(Orders.ToOrder(this, order), new OrderNews(order, IsShipped: false));
        outbox.Add(Orders.ToWarehouse(this), order);
    });

    /// <summary>Empties the cart that the customer left.</summary>
    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        DateTimeOffset left = time.GetUtcNow() - TimeSpan.FromMinutes(configuration.GetValue("Shop:CartMinutes", 30));
        if (state.State.Items.Count > 0 && state.State.ChangedAt <= left)
            await state.UpdateAsync((cart, _) => { if (cart.ChangedAt <= left) cart.Items.Clear(); });
        if (state.State.Items.Count == 0 && await this.GetReminder(CareReminder) is { } reminder) await this.UnregisterReminder(reminder);
    }

    private async Task<Cart> ChangeAsync(Action<CartState, IOutbox> change)
    {
        await state.UpdateAsync((cart, outbox) =>
        {
            change(cart, outbox);
            cart.ChangedAt = time.GetUtcNow();
        });
        return await Get();
    }
}
