using System.Net;
using System.Text.RegularExpressions;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>
/// Real processes of the Shop with all default ports. Each machine is an address of a random loopback network, which only Linux has.
/// </summary>
public sealed partial class ShopDeploymentTests : IAsyncDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly Dictionary<int, ChildProcess> _shops = [];
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(15) };
    private readonly string _network = FormattableString.Invariant($"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(1, 255)}.");
    private readonly string _secret = ClusterSecret.Create();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess shop in _shops.Values) await shop.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact, Slow]
    public async Task ThreeCopiesWithoutSettings_FormOneCluster_AndSurviveAKill()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "It needs further loopback addresses.");
        Dictionary<string, string> common = new()
        {
            ["Orleans__Endpoints__AdvertisedIPAddress"] = AddressOf(0), ["Orleans__Quorleans__DataDirectory"] = _folder.Path,
        };
        int[] all = [0, 1, 2];
        foreach (int copy in all) await BeginAsync(copy, common);
        foreach (int copy in all) await AnswersAsync(copy, "/may-stop");
        await AddAsync(0, "tea");
        Assert.Equal(["n1", "n2", "n3"], Directory.GetDirectories(_folder.Path).Select(Path.GetFileName).Order());
        foreach (int copy in all) await KillAsync(copy);
        foreach (int copy in all[1..]) await BeginAsync(copy, common);
        await AnswersAsync(2, "/carts/ada", "tea");
    }

    [Fact, Slow]
    public async Task SettingsOfTheStatefulSet_ScaleUpAndDown_AndBringBackAPodWithoutItsVolume()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "It needs further loopback addresses.");
        foreach (int pod in (int[])[0, 1, 2]) await BeginPodAsync(pod);
        foreach (int pod in (int[])[0, 1, 2]) await AnswersAsync(pod, "/readyz");
        await AddAsync(0, "tea");

        foreach (int pod in (int[])[3, 4]) await BeginPodAsync(pod);
        foreach (int pod in (int[])[3, 4]) await AnswersAsync(pod, "/carts/ada", "tea");
        string[] added = [.. Directory.GetDirectories(VolumeOf(3))];
        foreach (int pod in (int[])[0, 3])
        {
            await AnswersAsync(pod, "/may-stop");
            await StopAsync(pod);
            Directory.Delete(VolumeOf(pod), recursive: true);
            await BeginPodAsync(pod);
            await AnswersAsync(pod, "/readyz");
            await AnswersAsync(pod, "/carts/ada", "tea");
        }

        Assert.Equal(added, Directory.GetDirectories(VolumeOf(3)));
        await Task.WhenAll(StopAsync(3), StopAsync(4));
        await AnswersAsync(0, "/readyz");
        await AddAsync(0, "coffee");
        await AnswersAsync(1, "/carts/ada", "coffee");
    }

    [GeneratedRegex(@"- \{ name: (Orleans__\w+), (?:value: ""([^""]*)""|valueFrom: .*(status\.podIP|secretKeyRef))")]
    private static partial Regex Variable();

    [GeneratedRegex(@"shop-(\d+)\.shop")]
    private static partial Regex PodName();

    private string AddressOf(int shop) => FormattableString.Invariant($"{_network}{shop + 1}");

    private string VolumeOf(int pod) => Path.Combine(_folder.Path, FormattableString.Invariant($"data-shop-{pod}"));

    private Uri PageOf(int shop, string path) => new($"http://{AddressOf(shop)}:8080{path}");

    // Addresses take the place of the pods' DNS names.
    private async Task BeginPodAsync(int pod)
    {
        string manifest = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "shop.yaml"), Stop);
        await BeginAsync(pod, Variable().Matches(manifest).ToDictionary(static variable => variable.Groups[1].Value, variable =>
            variable.Groups[3].Value == "secretKeyRef" ? _secret
            : variable.Groups[3].Success ? AddressOf(pod)
            : variable.Groups[2].Value == "/data" ? VolumeOf(pod)
            : variable.Groups[2].Value == "0.0.0.0:30000" ? $"{AddressOf(pod)}:30000"
            : PodName().Replace(
                variable.Groups[2].Value.Replace("$(POD)", FormattableString.Invariant($"shop-{pod}"), StringComparison.Ordinal),
                name => AddressOf(name.Groups[1].Value[0] - '0'))));
    }

    private async Task BeginAsync(int shop, Dictionary<string, string> environment) => _shops[shop] = await ChildProcess.StartAsync(
        Programs.Shop, ["--urls", PageOf(shop, "").ToString()], environment: environment, folder: Path.GetDirectoryName(Programs.Shop));

    private async Task KillAsync(int shop)
    {
        await _shops[shop].KillAsync();
        await _shops[shop].DisposeAsync();
        _shops.Remove(shop);
    }

    private async Task StopAsync(int shop)
    {
        ChildProcess process = _shops[shop];
        await process.SignalAsync("TERM");
        Assert.Equal(0, await process.WaitAsync());
        lock (_shops) _shops.Remove(shop);
        await process.DisposeAsync();
    }

    // A request may fail while Orleans misses a silo, and adding a product twice does no harm here.
    private Task AddAsync(int shop, string product) => AnswersAsync(shop, $"/carts/ada/items/{product}", method: HttpMethod.Post);

    private async Task AnswersAsync(int shop, string path, string text = "", HttpMethod? method = null)
    {
        bool holds = false;
        await Poll.UntilAsync(
            async () => _shops[shop].HasExited || (holds = await TryAsync()), TimeSpan.FromSeconds(0.5), Eventually.Timeout);
        Assert.True(holds, $"Shop {shop} does not answer {path} with '{text}'.\n{string.Join('\n', _shops.Values)}");
        TestContext.Current.TestOutputHelper?.WriteLine($"{DateTime.UtcNow:HH:mm:ss} shop {shop} answers {path}");

        async Task<bool> TryAsync()
        {
            try
            {
                using HttpRequestMessage request = new(method ?? HttpMethod.Get, PageOf(shop, path));
                using HttpResponseMessage response = await _http.SendAsync(request, Stop);
                return response.StatusCode == HttpStatusCode.OK
                    && (await response.Content.ReadAsStringAsync(Stop)).Contains(text, StringComparison.Ordinal);
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !Stop.IsCancellationRequested)
            {
                return false;
            }
        }
    }
}
