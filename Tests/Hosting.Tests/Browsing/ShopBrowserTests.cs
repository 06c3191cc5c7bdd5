using System.Net;
using System.Text;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Three processes of the Shop in Production, with an archive and an operator's password.</summary>
public sealed class ArchivedShop : IAsyncLifetime
{
    private const string Password = "example-password";

    internal static string Login { get; } = "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"operator:{Password}"));

    internal TestDirectory Folder { get; } = TestDirectory.OnDisk();

    internal ShopProcesses Processes { get; } = new(Programs.Shop);

    public async ValueTask InitializeAsync()
    {
        string archive = Path.Combine(Folder.Path, "archive");
        Processes.Settings = [$"--Shop:OperatorPassword={Password}", $"--Orleans:Quorleans:Archive={archive}", "--Orleans:ServiceId=shop"];
        await Processes.StartAsync(0, 1, 2);
        // Writes before the first base would appear as one.
        string bases = Path.Combine(archive, "base");
        await Eventually.Holds("the archive has a base", () => Directory.Exists(bases) && Directory.GetFiles(bases).Length > 0);
    }

    public async ValueTask DisposeAsync()
    {
        await Processes.DisposeAsync();
        Folder.Dispose();
    }
}

/// <summary>The browser in Chromium, used with the keyboard. With <c>QUORLEANS_PICTURES=FOLDER</c> the pictures are kept.</summary>
[Slow]
public sealed class ShopBrowserTests(ArchivedShop shop) : IClassFixture<ArchivedShop>
{
    private const string Home = "/quorleans/browser";

    [Fact]
    public async Task Order_IsFoundByItsIndex_AndItsHistoryShowsACorrection()
    {
        await PostAsync("/carts/ann/items/Tea", "/carts/ann/items/Coffee", "/carts/ann/checkout");
        await PostAsync("/carts/bob/items/Tea", "/carts/bob/checkout");
        await using Browser page = await OpenAsync(copy: 1, Home, isOperator: true);
        await ShowsAsync(page, ".types", "order");
        await LookAtAsync(page, "types");
        await FollowAsync(page, "order");
        await ShowsAsync(page, "tbody", "\"bob\"");
        await LookAtAsync(page, "states");

        await page.LeaveAsync(() => page.EnterAsync("e.name === 'value'", "ann"));
        await ShowsAsync(page, "tbody", "\"ann\"");
        Assert.Equal("1", await page.EvaluateAsync("document.querySelectorAll('tbody tr').length"));
        await page.LeaveAsync(() => page.EnterAsync("e.matches('tbody a')"));
        await ShowsAsync(page, ".tree", "Coffee: 1");
        await ShowsAsync(page, ".tree", "Parcels: 1");
        await LookAtAsync(page, "grain");

        string[] order = [await TextAsync(page, "h1")];
        string state = await RunAsync(["grains", "get", .. order]), file = Path.Combine(shop.Folder.Path, "order.json");
        await File.WriteAllTextAsync(file, state.Replace("\"Parcels\": 1", "\"Parcels\": 7", StringComparison.Ordinal));
        await RunAsync(["grains", "put", .. order, "--file", file, "--force"]);
        await FollowAsync(page, "History");
        await ShowsAsync(page, ".timeline", "Parcels: 1 → 7");
        Assert.Contains("\"Customer\":\"ann\"", await TextAsync(page, ".timeline > li:last-child ins"), StringComparison.Ordinal);
        await FollowAsync(page, "Streams");
        await ShowsAsync(page, "h2", "Provider shop/orders");
        await LookAtAsync(page, "streams");

        await FollowAsync(page, "Status");
        await Eventually.Holds("the status page has the archive's bar, and links back", async () => await page.EvaluateAsync(
            $"document.querySelector('#times i')?.offsetWidth > 0 && !!document.querySelector('#links a[href=\"{Home}\"]')") == "true");
        await LookAtAsync(page, "status");
    }

    [Fact]
    public async Task CopiedCommand_RestoresTheChosenVersion()
    {
        await using Browser page = await OpenAsync(copy: 2, $"{Home}?view=history&service=shop&type=cart&key=ada&state=cart", true);
        // Each change waits for its own restore point.
        foreach ((string product, string change) in ((string, string)[])
            [("Tea", "Tea"), ("Coffee", "Items.Coffee: 1"), ("Tea", "Items.Tea: 1 → 2"), ("Bread", "Items.Bread: 1")])
        {
            await PostAsync($"/carts/ada/items/{product}");
            await ShowsAsync(page, ".timeline > li", change);
        }

        await page.LeaveAsync(() => page.EnterAsync("e.matches('.timeline > li:nth-child(2) > a')"));
        await LookAtAsync(page, "history");
        await page.EnterAsync("e.id === 'copy'");
        await Eventually.Holds("the command is copied", async () => await TextAsync(page, "#copied") == "Copied.");
        string[] command = (await page.EvaluateAsync("getSelection().toString()")).Trim().Split(' ');

        string oldest = await page.EvaluateAsync(
            "new URL(document.querySelector('.timeline > li:last-child > a').href).searchParams.get('to')");
        await page.LeaveAsync(() => page.EnterAsync("e.name === 'from'", oldest));
        Assert.Contains("Items.Tea: 1 → 2Items.Coffee: 1", await TextAsync(page, "#difference"), StringComparison.Ordinal);

        await RunAsync([.. command[1..], "--yes"]);
        Assert.Equal("""{"Tea":2,"Coffee":1}""", (await shop.Processes.GetAsync(0, "/carts/ada")).GetProperty("items").GetRawText());
    }

    [Fact]
    public async Task AnonymousVisitor_AndPlantedScript_GetNothing()
    {
        const string script = "\"'><img src=x onerror=document.title='hacked'><script>document.title='hacked'";
        string planted = Uri.EscapeDataString(script), cart = $"{Home}?service=shop&type=cart&key={planted}&view=";
        await PostAsync($"/carts/{planted}/items/{planted}");
        await using Browser page = await OpenAsync(copy: 0, "/process", isOperator: false);
        using HttpClient anonymous = new(new SocketsHttpHandler { UseProxy = false });
        foreach (string path in (string[])[Home, cart + "grain", cart + "history", cart + "download&state=cart", "/quorleans/archive.json"])
        {
            using HttpResponseMessage response = await anonymous.GetAsync(shop.Processes.Page(0, path));
            Assert.Equal((HttpStatusCode.Unauthorized, ""), (response.StatusCode, await response.Content.ReadAsStringAsync()));
            Assert.Equal("401 ", await page.EvaluateAsync(
                $"fetch(\"{path}\", {{ credentials: 'omit' }}).then(async answer => answer.status + ' ' + await answer.text())"));
        }

        await page.SetHeaderAsync("Authorization", ArchivedShop.Login);
        foreach (string view in (string[])["grain", "history", $"type&search={planted}"])
        {
            await page.GoAsync(shop.Processes.Page(0, cart + view));
            await ShowsAsync(page, view == "history" ? ".timeline" : view == "grain" ? ".tree" : "tbody", "<img src=x onerror=");
            Assert.Equal("0 1", await page.EvaluateAsync("document.images.length + ' ' + document.scripts.length"));
            Assert.EndsWith("· Quorleans", await page.EvaluateAsync("document.title"), StringComparison.Ordinal);
        }

        // Markup that got into the page nevertheless could neither run nor send anything.
        Assert.Equal("connect-src script-src-attr script-src-elem", await page.EvaluateAsync("""
            new Promise(done => {
              const refused = [];
              addEventListener('securitypolicyviolation', e => refused.push(e.effectiveDirective) === 3 && done(refused.sort().join(' ')));
              document.body.append(Object.assign(document.createElement('script'), { text: 'done("ran")' }));
              document.body.insertAdjacentHTML('beforeend', '<b onclick="document.title=1"></b>');
              document.body.lastChild.click();
              fetch('/process').catch(() => 0);
            })
            """));
        Assert.Equal("0", await page.EvaluateAsync("performance.getEntriesByType('resource').filter(one => one.responseStatus).length"));
    }

    private static Task<string> TextAsync(Browser page, string element) =>
        page.EvaluateAsync($"document.querySelector('{element}')?.textContent ?? ''");

    private static Task FollowAsync(Browser page, string link) =>
        page.LeaveAsync(() => page.EnterAsync($"e.matches('a') && e.textContent === '{link}'"));

    // The page never renews itself.
    private static Task<TimeSpan> ShowsAsync(Browser page, string element, string text) =>
        Eventually.Holds($"{element} shows {text}", async () =>
        {
            if ((await TextAsync(page, element)).Contains(text, StringComparison.Ordinal)) return true;
            await page.LeaveAsync(() => page.EvaluateAsync("setTimeout(() => location.reload())"));
            throw Eventually.NotYet(await TextAsync(page, "main"));
        });

    private async Task LookAtAsync(Browser page, string name)
    {
        string folder = Environment.GetEnvironmentVariable("QUORLEANS_PICTURES") ?? shop.Folder.Path;
        await page.SavePictureAsync(Path.Combine(folder, $"{name}-phone.png"), width: 390, isDark: true);
        Assert.Equal("390 rgb(16, 20, 26)", await page.EvaluateAsync(
            "document.documentElement.scrollWidth + ' ' + getComputedStyle(document.body).backgroundColor"));
        await page.SavePictureAsync(Path.Combine(folder, $"{name}.png"), width: 1200, isDark: false);
    }

    private async Task<Browser> OpenAsync(int copy, string path, bool isOperator)
    {
        Browser page = await Browser.OpenAsync(shop.Processes.Page(copy, "/process"), Path.Combine(shop.Folder.Path, $"browser{copy}"));
        if (isOperator) await page.SetHeaderAsync("Authorization", ArchivedShop.Login);
        await page.GoAsync(shop.Processes.Page(copy, path));
        return page;
    }

    private async Task<string> RunAsync(string[] command)
    {
        (int status, string output, string error) = await Cli.RunAsync(shop.Processes.Gateway, command);
        Assert.True(status == 0, output + error);
        return output;
    }

    private async Task PostAsync(params string[] paths)
    {
        foreach (string path in paths) Assert.True(await shop.Processes.TryPostAsync(0, path), path);
    }
}
