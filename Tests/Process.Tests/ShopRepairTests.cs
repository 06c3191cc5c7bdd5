using System.Text.Json;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>An operator corrects a cart of Samples/Shop while the shop runs and the cart's grain is active.</summary>
public sealed class ShopRepairTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.Timeout };
    private readonly int _port = Ports.FindRun(4);

    public void Dispose()
    {
        _http.Dispose();
        _data.Dispose();
    }

    [Fact, Slow]
    public async Task CorrectedCart_ShowsInTheBrowser_AndItsTextStaysText()
    {
        const string markup = "<img src=x onerror=document.title=1>";
        await using ChildProcess shop = await StartAsync();
        await AddAsync("bob", "Tea");
        await using Browser page = await Browser.OpenAsync(Page("/?customer=ann"), Path.Combine(_data.Path, "browser"));
        await ShowsAsync(page, "#cart", "Nothing yet");
        await page.EvaluateAsync("document.querySelector('button[title=\"Add Tea to the cart\"]').click()");
        await ShowsAsync(page, "#cart", "1 × Tea");

        await CorrectAsync("ann", $"\"Coffee\": 3, \"{markup}\": 1");

        await ShowsAsync(page, "#cart", "3 × Coffee");
        await ShowsAsync(page, "#cart", markup);
        Assert.DoesNotContain("Tea", await page.EvaluateAsync("document.querySelector('#cart').textContent"), StringComparison.Ordinal);

        // No page reads this cart, so its grain learns of the correction only from the conflict of its next write.
        await CorrectAsync("bob", "\"Bread\": 2");
        Assert.Equal("""{"Bread":3}""", (await AddAsync("bob", "Bread")).GetProperty("items").GetRawText());

        string lines = Path.Combine(_data.Path, "odd.jsonl");
        await File.WriteAllTextAsync(lines, $$"""{"service":"shop","type":"{{markup}}","key":"k","name":"n","state":1}""");
        await SucceedsAsync("grains", "import", lines);
        await page.EvaluateAsync("setTimeout(() => location.href = '/quorleans'); 1");
        await ShowsAsync(page, "#grains", markup);
        await ShowsAsync(page, "#grains", "cartshop220");
        Assert.Equal("0", await page.EvaluateAsync("document.querySelectorAll('img').length"));
        string pictures = Environment.GetEnvironmentVariable("QUORLEANS_PICTURES") ?? _data.Path;
        await page.SavePictureAsync(Path.Combine(pictures, "grains.png"), width: 1200, isDark: false);
        await page.SavePictureAsync(Path.Combine(pictures, "grains-phone.png"), width: 390, isDark: false);
        Assert.Equal("true", await page.EvaluateAsync("document.documentElement.scrollWidth <= innerWidth"));
    }

    private static Task<TimeSpan> ShowsAsync(Browser page, string element, string text) =>
        Eventually.Holds($"{element} shows {text}", async () =>
            await page.EvaluateAsync($"document.querySelector('{element}')?.textContent ?? ''") is var shown
            && (shown.Contains(text, StringComparison.Ordinal) ? true : throw Eventually.NotYet($"It shows: {shown}")));

    private async Task<ChildProcess> StartAsync()
    {
        ChildProcess shop = await ChildProcess.StartAsync(Programs.Shop,
        [
            "--contentRoot", Path.GetDirectoryName(Programs.ShopProject)!, "--environment", "Development", "--urls", Page("/").ToString(),
            $"--Orleans:Quorleans:DataDirectory={Path.Combine(_data.Path, "store")}", $"--Orleans:Endpoints:SiloPort={_port + 1}",
            $"--Orleans:Endpoints:GatewayPort={_port + 2}", $"--Orleans:Quorleans:Port={_port + 3}",
        ]);
        await Eventually.Holds("the shop is ready", async () =>
        {
            Assert.False(shop.HasExited, shop.ToString());
            return (await _http.GetStringAsync(Page("/readyz"))).Length > 0;
        }, Expected.FailedRequest);
        return shop;
    }

    private async Task CorrectAsync(string customer, string items)
    {
        ClientRun got = await SucceedsAsync("grains", "get", "cart", customer);
        string file = Path.Combine(_data.Path, "cart.json");
        await File.WriteAllTextAsync(file, got.Output.Replace("\"Tea\": 1", items, StringComparison.Ordinal));
        await SucceedsAsync("grains", "put", "cart", customer, "--file", file, "--etag", got.Error.Split("ETag ")[1].Trim());
    }

    private async Task<ClientRun> SucceedsAsync(params string[] arguments)
    {
        ClientRun run = await ClientProcess.RunHereAsync(
            [.. arguments, "--gateway", $"127.0.0.1:{_port + 2}", "--cluster-id", "shop", "--timeout", "60"]);
        Assert.True(run.Status == 0, run.Error);
        return run;
    }

    private async Task<JsonElement> AddAsync(string customer, string product)
    {
        using HttpResponseMessage response = await _http.PostAsync(Page($"/carts/{customer}/items/{product}"), null);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
    }

    private Uri Page(string path) => new($"http://127.0.0.1:{_port}{path}");
}
