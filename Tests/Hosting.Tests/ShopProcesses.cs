using System.Net.Http.Json;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Three processes of Samples/Shop with one store.</summary>
internal sealed class ShopProcesses(string program) : IAsyncDisposable
{
    public const int Copies = 3;

    private const int PortsOfOne = 4;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(20) };
    private readonly int _firstPort = Ports.FindRun(Copies * PortsOfOne);
    private readonly ChildProcess?[] _shops = new ChildProcess?[Copies];

    /// <summary>The warehouse's time for an order, in processes that start from now on.</summary>
    public int PackingSeconds { get; set; }

    /// <summary>Further arguments of processes that start from now on.</summary>
    public string[] Settings { get; set; } = [];

    public int Gateway => PortOf(0) + 2;

    /// <summary>Starts those of the processes that are not started, and waits until all of them answer.</summary>
    public async Task StartAsync(params int[] copies)
    {
        foreach (int copy in copies)
        {
            _shops[copy] ??= await ChildProcess.StartAsync(program,
            [
                "--contentRoot", _folder.Path, "--urls", $"http://127.0.0.1:{PortOf(copy)}", "--Logging:LogLevel:Default=Warning",
                $"--Shop:PackingSeconds={PackingSeconds}", $"--Orleans:Quorleans:Node=n{copy + 1}",
                "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
                $"--Orleans:Endpoints:SiloPort={PortOf(copy) + 1}", $"--Orleans:Endpoints:GatewayPort={PortOf(copy) + 2}",
                .. Enumerable.Range(0, Copies).Select(node => $"--Orleans:Quorleans:Nodes:{node}=127.0.0.1:{PortOf(node) + 3}"),
                .. Settings,
            ]);
        }

        foreach (int copy in copies)
        {
            await Eventually.Holds("the shop answers", async () =>
            {
                Assert.False(_shops[copy]!.HasExited, _shops[copy]!.ToString());
                return (await _http.GetStringAsync(Page(copy, "/readyz"))).Length > 0;
            }, Expected.FailedRequest);
        }
    }

    public Task KillAsync(params int[] copies) => Task.WhenAll(copies.Select(async copy =>
    {
        if (Atomic.Take(ref _shops[copy]) is not { } shop) return;
        await shop.KillAsync();
        await shop.DisposeAsync();
    }));

    /// <summary>The process that has printed a text, or -1.</summary>
    public int FindOutput(string text) => Array.FindIndex(_shops, shop => shop?.Output.Contains(text, StringComparison.Ordinal) == true);

    public Task<JsonElement> GetAsync(int copy, string path) => _http.GetFromJsonAsync<JsonElement>(Page(copy, path));

    /// <summary>Puts tea into a customer's cart, and orders it.</summary>
    /// <returns>Whether the order was acknowledged. Otherwise it may have been placed.</returns>
    public async Task<bool> TryOrderAsync(int copy, string customer) =>
        await TryPostAsync(copy, $"/carts/{customer}/items/Tea") && await TryPostAsync(copy, $"/carts/{customer}/checkout");

    /// <returns>Whether the request has succeeded.</returns>
    public async Task<bool> TryPostAsync(int copy, string path)
    {
        try
        {
            using HttpResponseMessage response = await _http.PostAsync(Page(copy, path), null);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (Expected.FailedRequest(e))
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync(0, 1, 2);
        _http.Dispose();
        _folder.Dispose();
    }

    public Uri Page(int copy, string path) => new($"http://127.0.0.1:{PortOf(copy)}{path}");

    private int PortOf(int copy) => _firstPort + (copy * PortsOfOne);
}
