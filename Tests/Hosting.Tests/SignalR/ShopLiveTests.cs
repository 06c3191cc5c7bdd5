using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>The Shop's page in Chromium, with SignalR's JavaScript client. Only the hub's messages fill its section "Live".</summary>
[Slow]
public sealed class ShopLiveTests
{
    private static readonly string[] Products = ["Apples", "Bread", "Cheese", "Coffee", "Olives", "Tea"];

    [Fact]
    public async Task Page_FollowsOrdersOfAllProcesses_ThroughTheKillOfAnother()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        await using ShopProcesses shop = new(Programs.Shop);
        shop.Settings = [$"--webroot={Path.Combine(Path.GetDirectoryName(Programs.ShopProject)!, "wwwroot")}"];
        await shop.StartAsync(0, 1, 2);
        await using Browser page = await Browser.OpenAsync(shop.Page(0, "/?customer=ann"), folder.Path);
        await ShowsAsync(page, "following", "Following the orders of ann.");
        await page.EvaluateAsync("window.closings = 0, hub.onclose(() => closings++)");

        // Orleans places each order's grain at random, so nearly every run has some in other processes.
        foreach (string product in Products)
        {
            Assert.True(await TryOrderAsync(shop, "ann", product));
            await ShowsAsync(page, "news", $"1 × {product}: placed");
            await ShowsAsync(page, "news", $"1 × {product}: shipped");
        }

        await shop.KillAsync(2);
        await page.EvaluateAsync("customer.value = 'cy', customer.onchange()");
        await ShowsAsync(page, "following", "Following the orders of cy.");
        foreach (string product in Products)
        {
            // Until Orleans has evicted the killed process, it may place the cart there.
            await Eventually.Holds("the order is placed", () => TryOrderAsync(shop, "cy", product));
            await ShowsAsync(page, "news", $"{product}: shipped");
        }

        Assert.Equal("0", await page.EvaluateAsync("closings"));
        if (Environment.GetEnvironmentVariable("QUORLEANS_PICTURES") is { } pictures)
            await page.SavePictureAsync(Path.Combine(pictures, "shop-live.png"), 1000, isDark: false);
    }

    private static async Task<bool> TryOrderAsync(ShopProcesses shop, string customer, string product) =>
        await shop.TryPostAsync(1, $"/carts/{customer}/items/{product}") && await shop.TryPostAsync(1, $"/carts/{customer}/checkout");

    private static Task<TimeSpan> ShowsAsync(Browser page, string id, string text) => Eventually.Holds($"the page shows '{text}'",
        async () => (await page.EvaluateAsync($"find('{id}').innerText")).Contains(text, StringComparison.Ordinal));
}
