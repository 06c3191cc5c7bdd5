namespace Company.App;

[GenerateSerializer, Alias("Cart")]
public sealed class Cart
{
    [Id(0)] public Dictionary<string, int> Items { get; set; } = [];
}

public interface ICartGrain : IGrainWithStringKey
{
    Task<Cart> Get();

    Task<Cart> Add(string product);

    Task Empty();
}

public sealed class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, ICartGrain
{
    public Task<Cart> Get() => Task.FromResult(cart.State);

    public async Task<Cart> Add(string product)
    {
        cart.State.Items[product] = cart.State.Items.GetValueOrDefault(product) + 1;
        await cart.WriteStateAsync();
        return cart.State;
    }

    public Task Empty()
    {
        cart.State.Items.Clear();
        return cart.WriteStateAsync();
    }
}
