using System.Collections.Concurrent;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The orders of Samples/Shop, in three processes.</summary>
public sealed class ShopStreamTests
{
    private const int Orders = 1000, Kills = 4, Customers = 8;

    [SlowFact]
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
            [.. (await shop.GetAsync(0, "/orders")).EnumerateArray().Select(CustomerOf).Order(StringComparer.Ordinal)];
    }

    // The same check finds the fault of a shop without outbox and inbox.
    [SlowFact]
    public async Task WithSeparateCalls_AnOrderIsShippedTwice_WhenTheWarehouseDiesBeforeItsResponse()
    {
        await using ShopProcesses shop = new(Programs.UnsafeShop);
        await shop.StartAsync(0, 1, 2);
        Assert.True(await shop.TryOrderAsync(0, "ann"));
        int victim = -1;
        await Eventually.Holds("the order is shipped", () => (victim = shop.FindOutput("The warehouse waits for its end.")) >= 0);
        await shop.KillAsync(victim);
        await shop.StartAsync(victim);
        Assert.Matches("^ann has [2-9] parcels$", Assert.Single(await FindFaultsAsync(shop, ["ann"])));
    }

    // Each order has a customer of its own. The orders between two kills are placed while the killed process starts again.
    [SlowFact]
    public async Task EveryAcknowledgedOrder_IsShippedOnce_WhileProcessesAreKilled()
    {
        await using ShopProcesses shop = new(Programs.Shop);
        await shop.StartAsync(0, 1, 2);
        ConcurrentQueue<string> acknowledged = [];
        (int last, int allowed, bool isOver) = (0, 0, false);
        Task load = Task.WhenAll(Enumerable.Range(0, Customers).Select(_ => OrderAsync()));
        try
        {
            // Each process dies once, so the readers of all queues do.
            int[] victims = [.. Enumerable.Range(0, Kills).Select(static kill => kill % ShopProcesses.Copies).Shuffle()];
            foreach ((int kill, int victim) in victims.Index())
            {
                Volatile.Write(ref allowed, Orders * (kill + 1) / Kills);
                int moment = allowed - Random.Shared.Next(20, 100);
                await Eventually.Holds($"{moment} orders are placed", () => acknowledged.Count >= moment);
                await shop.KillAsync(victim);
                await shop.StartAsync(victim);
            }

            await Eventually.Holds("all orders are placed", () => acknowledged.Count >= Orders);
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await load;
        }

        Assert.Empty(await FindFaultsAsync(shop, acknowledged));

        async Task OrderAsync()
        {
            using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(20));
            while (await pace.WaitForNextTickAsync() && !Volatile.Read(ref isOver))
            {
                if (acknowledged.Count >= Volatile.Read(ref allowed)) continue;
                string customer = $"c{Interlocked.Increment(ref last)}";
                if (await shop.TryOrderAsync(Random.Shared.Next(ShopProcesses.Copies), customer)) acknowledged.Enqueue(customer);
            }
        }
    }

    private static string CustomerOf(JsonElement order) => order.GetProperty("customer").GetString()!;

    private static async Task<string[]> FindFaultsAsync(ShopProcesses shop, IEnumerable<string> acknowledged)
    {
        // The queues are not read at one moment, so only two equal looks show that no event was on its way between them.
        string[] shipments = [];
        await Eventually.Holds("no event waits", async () =>
        {
            string[] before = shipments;
            bool isIdle = await IsIdleAsync(shop);
            shipments = [.. (await shop.GetAsync(0, "/shipments")).EnumerateArray()
                .Select(static order => $"{CustomerOf(order.GetProperty("order"))} has {order.GetProperty("parcels")} parcels")];
            return isIdle && before.SequenceEqual(shipments);
        }, Expected.FailedRequest);
        return
        [
            .. shipments.Where(static order => !order.EndsWith(" has 1 parcels", StringComparison.Ordinal)),
            .. shipments.CountBy(Name).Where(static orders => orders.Value > 1).Select(static orders => $"{orders.Key} has two orders"),
            .. acknowledged.Except(shipments.Select(Name)).Select(static customer => $"{customer} has no order"),
        ];

        static string Name(string shipment) => shipment.Split(' ')[0];
    }

    private static async Task<bool> IsIdleAsync(ShopProcesses shop)
    {
        (int status, string output, string error) = await ConsoleProcess.RunAsync(shop.Gateway, "streams", "--json");
        Assert.True(status == 0, error);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonSerializer.Deserialize<JsonElement>(line))
            .All(static queue => queue.GetProperty("backlog").GetInt64() + queue.GetProperty("outbox").GetInt64() == 0);
    }
}
