using System.Collections.Concurrent;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The index of Samples/Shop, in three processes.</summary>
[Collection(nameof(SharedShop))]
public sealed class ShopIndexTests(SharedShop shared)
{
    private static readonly string[] Customers = [.. Enumerable.Range(0, 12).Select(static i => $"customer{i}")];
    private readonly ShopProcesses _shop = shared.Processes;
    private readonly ConcurrentBag<string> _acknowledged = [];
    private volatile bool _isStarting;

    [Fact, Slow]
    public async Task OrdersByCustomer_EqualAFullScan_AfterSilosWereKilledUnderLoad()
    {
        await _shop.StartAsync(0, 1, 2);
        using CancellationTokenSource stop = new();
        Task load = Task.WhenAll(Customers.Select(customer => OrderAsync(customer, stop.Token)));
        try
        {
            await WaitForOrdersAsync();
            await RestartAsync(0);
            await WaitForOrdersAsync();
            await RestartAsync(0, 1, 2);
            await WaitForOrdersAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        await Eventually.Holds("the index has each acknowledged order", async () => await FindAsync() is var orders && _acknowledged
            .CountBy(static customer => customer + " ")
            .All(placed => orders.Count(order => order.StartsWith(placed.Key, StringComparison.Ordinal)) >= placed.Value),
            Expected.FailedRequest);

        // A checkout may still be running. An index that equals the scans before and after it was compared with a store at rest.
        string[] scanned = [], found = [], listed = [];
        await Eventually.Holds("no order arrives during the comparison", async () =>
        {
            (scanned, found) = (await ScanAsync(), await FindAsync());
            listed = await ListAsync(Customers[0]);
            return (await ScanAsync()).Length == scanned.Length;
        }, Expected.FailedRequest);
        Assert.Equal(scanned, found);
        Assert.Equal(scanned.Where(static order => order.StartsWith(Customers[0] + " ", StringComparison.Ordinal)), listed);
        JsonElement filtered = await _shop.GetAsync(2, $"/customers/{Customers[0]}/orders/recent?product=unknown");
        Assert.Equal(0, filtered.GetProperty("orders").GetArrayLength());
    }

    // The kill comes under the full load. A tenth of it remains during the start, unless the run is thorough.
    private async Task RestartAsync(params int[] copies)
    {
        await _shop.KillAsync(copies);
        _isStarting = !Depth.IsThorough;
        await _shop.StartAsync(copies);
        _isStarting = false;
    }

    private async Task OrderAsync(string customer, CancellationToken stop)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(50));
        for (int turn = 0; await pace.WaitForNextTickAsync(CancellationToken.None) && !stop.IsCancellationRequested; turn++)
        {
            if (_isStarting && turn % 10 != 0) continue;
            if (await _shop.TryOrderAsync(turn % ShopProcesses.Copies, customer)) _acknowledged.Add(customer);
        }
    }

    private async Task WaitForOrdersAsync()
    {
        int enough = _acknowledged.Count + 60;
        await Eventually.Holds("orders are placed", () => _acknowledged.Count >= enough);
    }

    // Both lists have the customer and the id of each order.
    private async Task<string[]> ScanAsync() =>
    [
        .. (await _shop.GetAsync(0, "/orders/all")).EnumerateArray()
            .Where(static order => Customers.Contains(Shipments.CustomerOf(order)))
            .Select(static order => $"{order.GetProperty("customer")} {order.GetProperty("id")}").Order(StringComparer.Ordinal),
    ];

    private async Task<string[]> ListAsync(string customer)
    {
        List<JsonElement> orders = [];
        for (string? token = ""; token is not null;)
        {
            int copy = orders.Count % ShopProcesses.Copies;
            JsonElement page = await _shop.GetAsync(copy, $"/customers/{customer}/orders/recent?continuation={token}");
            orders.AddRange(page.GetProperty("orders").EnumerateArray().Select(static row => row.GetProperty("order")));
            token = page.GetProperty("continuation").GetString();
        }

        DateTimeOffset[] times = [.. orders.Select(static order => order.GetProperty("at").GetDateTimeOffset())];
        Assert.Equal(times.OrderDescending(), times);
        return [.. orders.Select(order => $"{customer} {order.GetProperty("id")}").Order(StringComparer.Ordinal)];
    }

    private async Task<string[]> FindAsync()
    {
        List<string> found = [];
        foreach (string customer in Customers)
        {
            for (string? query = ""; query is not null;)
            {
                JsonElement page = await _shop.GetAsync(1, $"/customers/{customer}/orders{query}");
                found.AddRange(page.GetProperty("orders").EnumerateArray().Select(order => $"{customer} {order.GetProperty("id")}"));
                query = page.GetProperty("continuation").GetString() is { } token ? $"?continuation={token}" : null;
            }
        }

        return [.. found.Order(StringComparer.Ordinal)];
    }
}
