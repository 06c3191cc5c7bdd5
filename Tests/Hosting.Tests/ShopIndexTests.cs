using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The index of Samples/Shop, in three processes.</summary>
public sealed class ShopIndexTests : IAsyncDisposable
{
    private const int Copies = 3, PortsOfOne = 4;
    private static readonly string[] Customers = [.. Enumerable.Range(0, 12).Select(static i => $"customer{i}")];
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(20) };
    private readonly int _firstPort = Ports.FindRun(Copies * PortsOfOne);
    private readonly ChildProcess?[] _shops = new ChildProcess?[Copies];
    private readonly ConcurrentBag<string> _acknowledged = [];

    public async ValueTask DisposeAsync()
    {
        for (int copy = 0; copy < Copies; copy++) await KillAsync(copy);
        _http.Dispose();
        _folder.Dispose();
    }

    [SlowFact]
    public async Task OrdersByCustomer_EqualAFullScan_AfterSilosWereKilledUnderLoad()
    {
        await StartAsync(0, 1, 2);
        using CancellationTokenSource stop = new();
        Task load = Task.WhenAll(Customers.Select(customer => OrderAsync(customer, stop.Token)));
        try
        {
            await WaitForOrdersAsync();
            await KillAsync(0);
            await StartAsync(0);
            await WaitForOrdersAsync();
            await Task.WhenAll(KillAsync(0), KillAsync(1), KillAsync(2));
            await StartAsync(0, 1, 2);
            await WaitForOrdersAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await load;
        }

        // A checkout may still be running. An index that equals the scans before and after it was compared with a store at rest.
        string[] scanned = [], found = [];
        await Eventually.Holds("no order arrives during the comparison", async () =>
        {
            (scanned, found) = (await ScanAsync(), await FindAsync());
            return (await ScanAsync()).Length == scanned.Length;
        });
        Assert.Equal(scanned, found);
        foreach (IGrouping<string, string> orders in _acknowledged.GroupBy(static customer => customer))
            Assert.InRange(
                found.Count(order => order.StartsWith(orders.Key + " ", StringComparison.Ordinal)), orders.Count(), int.MaxValue);
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private async Task OrderAsync(string customer, CancellationToken stop)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(50));
        for (int turn = 0; !stop.IsCancellationRequested; turn++)
        {
            try
            {
                await pace.WaitForNextTickAsync(stop);
                using HttpResponseMessage added = await _http.PostAsync(Page(turn % Copies, $"/carts/{customer}/items/Tea"), null, stop);
                if (!added.IsSuccessStatusCode) continue;
                using HttpResponseMessage ordered = await _http.PostAsync(Page(turn % Copies, $"/carts/{customer}/checkout"), null, stop);
                if (ordered.IsSuccessStatusCode) _acknowledged.Add(customer);
            }
            catch (Exception e) when (e is HttpRequestException or System.Net.Sockets.SocketException or OperationCanceledException)
            {
                // The process is dead, or the test has ended.
            }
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
        .. (await _http.GetFromJsonAsync<JsonElement>(Page(0, "/orders/all"))).EnumerateArray()
            .Select(static order => $"{order.GetProperty("customer")} {order.GetProperty("id")}").Order(StringComparer.Ordinal),
    ];

    private async Task<string[]> FindAsync()
    {
        List<string> found = [];
        foreach (string customer in Customers)
        {
            for (string? query = ""; query is not null;)
            {
                JsonElement page = await _http.GetFromJsonAsync<JsonElement>(Page(1, $"/customers/{customer}/orders{query}"));
                found.AddRange(page.GetProperty("orders").EnumerateArray().Select(order => $"{customer} {order.GetProperty("id")}"));
                query = page.GetProperty("continuation").GetString() is { } token ? $"?continuation={token}" : null;
            }
        }

        return [.. found.Order(StringComparer.Ordinal)];
    }

    private async Task StartAsync(params int[] copies)
    {
        foreach (int copy in copies)
        {
            _shops[copy] = await ChildProcess.StartAsync(Programs.Shop,
            [
                "--contentRoot", _folder.Path, "--urls", Text($"http://127.0.0.1:{PortOf(copy)}"), "--Logging:LogLevel:Default=Warning",
                "--Shop:PackingSeconds=0", Text($"--Orleans:Quorleans:Node=n{copy + 1}"),
                "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
                Text($"--Orleans:Endpoints:SiloPort={PortOf(copy) + 1}"), Text($"--Orleans:Endpoints:GatewayPort={PortOf(copy) + 2}"),
                .. Enumerable.Range(0, Copies).Select(node => Text($"--Orleans:Quorleans:Nodes:{node}=127.0.0.1:{PortOf(node) + 3}")),
            ]);
        }

        foreach (int copy in copies)
        {
            await Eventually.Holds("the shop answers", async () =>
            {
                Assert.False(_shops[copy]!.HasExited, _shops[copy]!.ToString());
                return (await _http.GetStringAsync(Page(copy, "/process"))).Length > 0;
            });
        }
    }

    private async Task KillAsync(int copy)
    {
        if (Interlocked.Exchange(ref _shops[copy], null) is not { } shop) return;
        await shop.KillAsync();
        await shop.DisposeAsync();
    }

    private Uri Page(int copy, string path) => new(Text($"http://127.0.0.1:{PortOf(copy)}{path}"));

    private int PortOf(int copy) => _firstPort + (copy * PortsOfOne);
}
