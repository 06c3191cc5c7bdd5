using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Checks what the Shop has shipped.</summary>
internal static class Shipments
{
    public static string CustomerOf(JsonElement order) => order.GetProperty("customer").GetString()!;

    /// <summary>Waits until no event is on its way. Each customer with the prefix must then have one order in one parcel.</summary>
    public static async Task<string[]> FindFaultsAsync(ShopProcesses shop, IEnumerable<string> acknowledged, string prefix = "")
    {
        // The queues are not read at one moment, so only two equal looks show that no event was on its way between them.
        string[] shipments = [];
        await Eventually.Holds("no event waits", async () =>
        {
            string[] before = shipments;
            bool isIdle = await IsIdleAsync(shop);
            shipments = [.. (await shop.GetAsync(0, "/shipments")).EnumerateArray()
                .Select(static order => $"{CustomerOf(order.GetProperty("order"))} has {order.GetProperty("parcels")} parcels")
                .Where(order => order.StartsWith(prefix, StringComparison.Ordinal))];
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
        (int status, string output, string error) = await Cli.RunAsync(shop.Gateway, "streams", "--json");
        Assert.True(status == 0, error);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonSerializer.Deserialize<JsonElement>(line))
            .All(static queue => queue.GetProperty("backlog").GetInt64() + queue.GetProperty("outbox").GetInt64() == 0);
    }
}
