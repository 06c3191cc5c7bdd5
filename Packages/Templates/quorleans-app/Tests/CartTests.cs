using System.Net.Http.Json;
using Microsoft.AspNetCore.Mvc.Testing;

namespace Company.App.Tests;

public sealed class CartTests
{
    [Fact]
    public async Task AddedProduct_IsInTheCart()
    {
        // Each factory gets an empty temporary store and free ports.
        await using WebApplicationFactory<Program> factory = new();
        using HttpClient client = factory.CreateClient();

        await client.PostAsync("/carts/ann/items/tea", null, TestContext.Current.CancellationToken);

        Cart? cart = await client.GetFromJsonAsync<Cart>("/carts/ann", TestContext.Current.CancellationToken);
        Assert.Equal(1, cart?.Items["tea"]);
    }
}
