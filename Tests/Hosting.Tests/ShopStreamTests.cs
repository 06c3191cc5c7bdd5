using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The orders of Samples/Shop, in three processes.</summary>
public sealed class ShopStreamTests : IDisposable
{
    private const int Copies = 3, PortsOfOne = 4;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new() { Timeout = Eventually.Timeout };
    private readonly int _firstPort = Ports.FindRun(Copies * PortsOfOne);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [SlowFact]
    public async Task EveryOrder_IsHandledAfterARestart_WhenAllProcessesWereKilledBefore()
    {
        string[] customers = ["ann", "bob", "cem", "dora", "eva", "finn"];
        await RunAsync(packingSeconds: 3600, async () =>
        {
            for (int i = 0; i < customers.Length; i++) await OrderAsync(i % Copies, customers[i]);
            Assert.Empty(await PackedAsync());
        });
        await RunAsync(packingSeconds: 0, async () =>
        {
            await Eventually.Holds("the last order is packed", async () => (await PackedAsync()).Contains(customers[^1]));
            Assert.Equal(customers, await PackedAsync());
        });
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    // Starts the processes, and kills them at the end.
    private async Task RunAsync(int packingSeconds, Func<Task> work)
    {
        List<ChildProcess> processes = [];
        try
        {
            for (int copy = 0; copy < Copies; copy++) processes.Add(await StartAsync(copy, packingSeconds));
            for (int copy = 0; copy < Copies; copy++)
            {
                await Eventually.Holds("the shop answers", async () =>
                {
                    Assert.False(processes[copy].HasExited, processes[copy].ToString());
                    return (await _http.GetStringAsync(Page(copy, "/readyz"), Cancel)).Length > 0;
                });
            }

            await work();
        }
        finally
        {
            foreach (ChildProcess process in processes) process.KillNow();
            foreach (ChildProcess process in processes) await process.DisposeAsync();
        }
    }

    private Task<ChildProcess> StartAsync(int copy, int packingSeconds) => ChildProcess.StartAsync(Programs.Shop,
    [
        "--contentRoot", _folder.Path, "--urls", Text($"http://127.0.0.1:{PortOf(copy)}"), "--Logging:LogLevel:Default=Warning",
        Text($"--Shop:PackingSeconds={packingSeconds}"), Text($"--Orleans:Quorleans:Node=n{copy + 1}"),
        Text($"--Orleans:Endpoints:SiloPort={PortOf(copy) + 1}"), Text($"--Orleans:Endpoints:GatewayPort={PortOf(copy) + 2}"),
        "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
        .. Enumerable.Range(0, Copies).Select(node => Text($"--Orleans:Quorleans:Nodes:{node}=127.0.0.1:{PortOf(node) + 3}")),
    ]);

    // A request may exceed the timeout of the shop's Clerk. A repetition adds a piece of tea, but never a second order.
    private async Task OrderAsync(int copy, string customer)
    {
        await Eventually.Holds("the cart has tea", async () =>
        {
            await PostAsync(copy, $"/carts/{customer}/items/Tea");
            return true;
        });
        int attempts = 0;
        await Eventually.Holds("the cart has forgotten the order, so only the stream has it", async () =>
        {
            attempts++;
            int unconfirmed = (await PostAsync(copy, $"/carts/{customer}/checkout")).GetProperty("orders").GetInt32();
            // Only an interrupted checkout leaves its order to the cart's reminder.
            if (attempts == 1) Assert.Equal(0, unconfirmed);
            return unconfirmed == 0;
        });
    }

    private async Task<JsonElement> PostAsync(int copy, string path)
    {
        using HttpResponseMessage response = await _http.PostAsync(Page(copy, path), null, Cancel);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(Cancel);
    }

    // The customers of the packed orders, the oldest first.
    private async Task<string[]> PackedAsync()
    {
        JsonElement orders = await _http.GetFromJsonAsync<JsonElement>(Page(0, "/orders"), Cancel);
        return [.. orders.EnumerateArray().Reverse().Select(static order => order.GetProperty("customer").GetString()!)];
    }

    private Uri Page(int copy, string path) => new(Text($"http://127.0.0.1:{PortOf(copy)}{path}"));

    private int PortOf(int copy) => _firstPort + (copy * PortsOfOne);
}
