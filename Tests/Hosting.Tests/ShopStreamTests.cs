using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The orders of Samples/Shop, in three processes.</summary>
public sealed class ShopStreamTests
{
    [Fact, Slow]
    public async Task EveryOrder_IsHandledAfterARestart_WhenAllProcessesWereKilledBefore()
    {
        string[] customers = ["ann", "bob", "cem", "dora", "eva", "finn"];
        await using ShopProcesses shop = new(Programs.Shop) { PackingSeconds = 3600 };
        await shop.StartAsync(0, 1, 2);
        foreach ((int i, string customer) in customers.Index()) Assert.True(await shop.TryOrderAsync(i % ShopProcesses.Copies, customer));
        Assert.Empty(await PackedAsync());
        await shop.KillAsync(0, 1, 2);
        shop.PackingSeconds = 0;
        await shop.StartAsync(0, 1, 2);
        await Eventually.Holds("all are packed", async () => (await PackedAsync()).Length >= customers.Length, Expected.FailedRequest);
        Assert.Equal(customers, await PackedAsync());

        async Task<string[]> PackedAsync() =>
            [.. (await shop.GetAsync(0, "/orders")).EnumerateArray().Select(Shipments.CustomerOf).Order(StringComparer.Ordinal)];
    }

    // The same check finds the fault of a shop without outbox and inbox.
    [Fact, Slow]
    public async Task WithSeparateCalls_AnOrderIsShippedTwice_WhenTheWarehouseDiesBeforeItsResponse()
    {
        await using ShopProcesses shop = new(Programs.UnsafeShop);
        await shop.StartAsync(0, 1, 2);
        Assert.True(await shop.TryOrderAsync(0, "ann"));
        int victim = -1;
        await Eventually.Holds("the order is shipped", () => (victim = shop.FindOutput("The warehouse waits for its end.")) >= 0);
        await shop.KillAsync(victim);
        await shop.StartAsync(victim);
        Assert.Matches("^ann has [2-9] parcels$", Assert.Single(await Shipments.FindFaultsAsync(shop, ["ann"])));
    }
}
