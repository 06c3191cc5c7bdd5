using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Three processes of Samples/Shop with one store.</summary>
internal sealed class ShopProcesses : IAsyncDisposable
{
    public const int Copies = 3;

    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(20) };
    private readonly NodePlace[] _places = NodePlace.OnLoopback(Copies);
    private readonly ClusterProcesses _shops;

    public ShopProcesses(string program) => _shops = new(_folder.Path, _places)
    {
        Timeout = Eventually.Timeout,
        Command = place =>
        [
            program, "--contentRoot", _folder.Path, "--urls", $"http://127.0.0.1:{place.FirstPort + 2}",
            "--Logging:LogLevel:Default=Warning", $"--Shop:PackingSeconds={PackingSeconds}", $"--Orleans:Quorleans:Node={place.Name}",
            "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
            $"--Orleans:Endpoints:SiloPort={place.FirstPort}", $"--Orleans:Endpoints:GatewayPort={place.FirstPort + 1}",
            .. _places.Select(static (node, i) => $"--Orleans:Quorleans:Nodes:{i}=127.0.0.1:{node.FirstPort + 3}"), .. Settings,
        ],
    };

    /// <summary>The warehouse's time for an order, in processes that start from now on.</summary>
    public int PackingSeconds { get; set; }

    /// <summary>Further arguments of processes that start from now on.</summary>
    public string[] Settings { get; set; } = [];

    public int Gateway => _places[0].FirstPort + 1;

    /// <summary>Starts those of the processes that are not started, and waits until all of them answer.</summary>
    public async Task StartAsync(params int[] copies)
    {
        await _shops.BeginAsync([.. NamesOf(copies).Where(name => !_shops.Has(name))]);
        foreach (string name in NamesOf(copies)) await _shops.WaitReadyAsync(name);
    }

    public Task KillAsync(params int[] copies) => _shops.KillAsync([.. NamesOf(copies).Where(_shops.Has)]);

    /// <summary>The process that has printed a text, or -1.</summary>
    public int FindOutput(string text) =>
        Array.FindIndex(_places, place => _shops.Has(place.Name) && _shops[place.Name].Output.Contains(text, StringComparison.Ordinal));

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
        await _shops.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    public Uri Page(int copy, string path) => new(_shops.Http(_places[copy].Name), path);

    private IEnumerable<string> NamesOf(int[] copies) => copies.Select(copy => _places[copy].Name);
}
