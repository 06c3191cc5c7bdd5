using System.Collections.Concurrent;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The orders of Samples/Shop, in three processes that are killed under load.</summary>
[Collection(nameof(SharedShop))]
public sealed class ShopKillTests(SharedShop shared)
{
    private const int Customers = 8;
    private const string Prefix = "buyer";
    private static readonly int Orders = Depth.IsThorough ? 1000 : 360, Kills = Depth.IsThorough ? 4 : ShopProcesses.Copies;

    // Each order has a customer of its own. The orders between two kills are placed while the killed process starts again.
    [Fact, Slow]
    public async Task EveryAcknowledgedOrder_IsShippedOnce_WhileProcessesAreKilled()
    {
        ShopProcesses shop = shared.Processes;
        await shop.StartAsync(0, 1, 2);
        ConcurrentQueue<string> acknowledged = [];
        (int last, int allowed, bool isOver) = (0, 0, false);
        Task load = Task.WhenAll(Enumerable.Range(0, Customers).Select(_ => OrderAsync()));
        try
        {
            // Each process dies, so the readers of all queues do.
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

        Assert.Empty(await Shipments.FindFaultsAsync(shop, acknowledged, Prefix));

        async Task OrderAsync()
        {
            using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(20));
            while (await pace.WaitForNextTickAsync() && !Volatile.Read(ref isOver))
            {
                if (acknowledged.Count >= Volatile.Read(ref allowed)) continue;
                string customer = $"{Prefix}{Interlocked.Increment(ref last)}";
                if (await shop.TryOrderAsync(Random.Shared.Next(ShopProcesses.Copies), customer)) acknowledged.Enqueue(customer);
            }
        }
    }
}
