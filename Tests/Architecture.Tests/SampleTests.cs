using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>Settings for programs that the tests do not run.</summary>
public sealed class SampleTests
{
    [Fact]
    public void Systemd_KeepsTheNode_WhenATaskRunsOutOfMemory() =>
        Assert.Contains("\nOOMPolicy=continue\n", Read("Samples/systemd/quorleans@.service"), StringComparison.Ordinal);

    [Fact]
    public void Kubernetes_UsesTheTaggedImageOfTheContainerfile()
    {
        string image = Read("Samples/kubernetes/quorleans.yaml").Split('\n', StringSplitOptions.TrimEntries)
            .Single(static line => line.StartsWith("image: ", StringComparison.Ordinal))["image: ".Length..];
        Assert.Equal($"quorleans:{Release}", image);
        Assert.Contains($"-t {image} ", Read("Samples/container/Containerfile"), StringComparison.Ordinal);
    }

    [Fact]
    public void KubernetesShop_UsesTheImageAndThePathsOfTheShop()
    {
        string manifest = Read("Samples/kubernetes/shop.yaml"), program = Read("Samples/Shop/Program.cs");
        Assert.Contains($"image: shop:{Release}\n", manifest, StringComparison.Ordinal);
        Assert.Contains($"-t shop:{Release} ", Read("Samples/Shop/Containerfile"), StringComparison.Ordinal);
        string[] paths = [.. manifest.Split("httpGet: { path: ").Skip(1).Select(static probe => probe.Split(',')[0])];
        Assert.Equal(2, paths.Length);
        Assert.All(paths, path => Assert.Contains($"(\"{path}\",", program, StringComparison.Ordinal));
    }

    [Fact]
    public async Task KubernetesShop_WaitsBeforeItStops_UntilItMay()
    {
        Assert.Contains("(\"/may-stop\",", Read("Samples/Shop/Program.cs"), StringComparison.Ordinal);
        using TcpListener shop = new(IPAddress.Loopback, 0);
        shop.Start();
        string port = $"/{((IPEndPoint)shop.LocalEndpoint).Port}";
        Task<string> hook = RunHookAsync(HookOf("shop").Replace("/8080", port, StringComparison.Ordinal));
        foreach (string status in (string[])["503 Service Unavailable", "200 OK"])
        {
            Task<TcpClient> accept = shop.AcceptTcpClientAsync(Cancel).AsTask();
            Assert.Same(accept, await Task.WhenAny(accept, hook));
            using TcpClient client = await accept;
            using StreamReader request = new(client.GetStream());
            Assert.Equal(("GET /may-stop HTTP/1.0", ""), (await request.ReadLineAsync(Cancel), await request.ReadLineAsync(Cancel)));
            await client.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\n\r\n"), Cancel);
        }

        Assert.Equal("pause\n", await hook);
    }

    [Fact]
    public async Task KubernetesNode_WaitsBeforeItStops_UntilItMay()
    {
        const string asked = "doctor --config /config/cluster.json --may-stop quorleans-1\n";
        string output = await RunHookAsync("POD=quorleans-1; quorleans() { echo $*; ((++calls > 1)); }\n" + HookOf("quorleans"));
        Assert.Equal($"{asked}pause\n{asked}", output);
    }

    [Fact]
    public void TemplateAndChangelog_NameThisRelease()
    {
        string series = Release.ToString(2);
        Assert.Contains($"Version=\"{series}.*\"", Read("Packages/Templates/quorleans-job/CompanyJob.csproj"), StringComparison.Ordinal);
        Assert.Contains($"Version=\"{series}.*\"", Read("Packages/Templates/quorleans-app/Company.App.csproj"), StringComparison.Ordinal);
        Assert.StartsWith(series, Read("CHANGELOG.md").Split("\n## ")[1], StringComparison.Ordinal);
        Assert.Equal(new Version(0, 1, 0, 0), typeof(SampleTests).Assembly.GetName().Version);
    }

    // Prometheus scrapes once a minute by default, and a rate needs two samples. Grafana makes $__rate_interval four times the interval.
    [Fact]
    public void GrafanasRates_CoverSeveralScrapes()
    {
        using JsonDocument dashboard = JsonDocument.Parse(Read("Samples/grafana/quorleans.json"));
        JsonElement[] rates =
        [
            .. dashboard.RootElement.GetProperty("panels").EnumerateArray()
                .SelectMany(static panel => panel.GetProperty("targets").EnumerateArray())
                .Where(static query => query.GetProperty("expr").GetString()!.Contains("rate(", StringComparison.Ordinal)),
        ];
        Assert.NotEmpty(rates);
        Assert.All(rates, static query =>
        {
            Assert.Contains("[$__rate_interval]", query.GetProperty("expr").GetString(), StringComparison.Ordinal);
            Assert.Equal("1m", query.GetProperty("interval").GetString());
        });
    }

    [Fact]
    public void Git_ChecksOutLineFeeds_OnEverySystem() =>
        Assert.Contains("\n* text=auto eol=lf\n", Read(".gitattributes"), StringComparison.Ordinal);

    private static Version Release => Version.Parse(Read("Directory.Build.props").Split("<VersionPrefix>")[1].Split('<')[0]);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static string HookOf(string sample)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The hook runs in a Linux container.");
        return Read($"Samples/kubernetes/{sample}.yaml").Split("preStop:")[1].Split("- |\n")[1].Split("resources:")[0];
    }

    private static async Task<string> RunHookAsync(string script)
    {
        using Process hook = Process.Start(
            new ProcessStartInfo("bash", ["-c", "sleep() { echo pause; }\n" + script]) { RedirectStandardOutput = true })!;
        return await hook.StandardOutput.ReadToEndAsync(Cancel);
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(DocumentTests.Root, file));
}
