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
            .Distinct().Single(static line => line.StartsWith("image: ", StringComparison.Ordinal))["image: ".Length..];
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

    [Theory]
    [InlineData("shop", "{ name: Orleans__Quorleans__StopWait, value: \"00:05:00\" }")]
    [InlineData("quorleans", "--stop-wait, \"300\"")]
    public void KubernetesPod_WaitsForItsGrant_WithinItsGracePeriod(string sample, string setting)
    {
        string manifest = Read($"Samples/kubernetes/{sample}.yaml");
        Assert.Contains(setting, manifest, StringComparison.Ordinal);
        Assert.Contains("terminationGracePeriodSeconds: 360\n", manifest, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Samples/Shop")]
    [InlineData("Packages/Templates/quorleans-app")]
    public void Application_HasTheProbesOfTheChart(string folder)
    {
        string[] probes = Read("Packages/Templates/quorleans-app/chart/templates/_pods.tpl").Split("httpGet: { path: ")[1..];
        Assert.Equal(2, probes.Length);
        Assert.All(probes, one => Assert.Contains($"(\"{one.Split(',')[0]}\",", Read($"{folder}/Program.cs"), StringComparison.Ordinal));
    }

    [Fact]
    public void TemplateAndChangelog_NameThisRelease()
    {
        string series = Release.ToString(2);
        Assert.Contains($"Version=\"{series}.*\"", Read("Packages/Templates/quorleans-job/CompanyJob.csproj"), StringComparison.Ordinal);
        Assert.Contains($"Version=\"{series}.*\"", Read("Packages/Templates/quorleans-app/Company.App.csproj"), StringComparison.Ordinal);
        string tests = Read("Packages/Templates/quorleans-app/Tests/Company.App.Tests.csproj");
        Assert.Contains($"Version=\"{series}.*\"", tests, StringComparison.Ordinal);
        Assert.Contains($"--version \"{series}.*\"", Read("Packages/Templates/quorleans-app/Dockerfile"), StringComparison.Ordinal);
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

    private static string Read(string file) => File.ReadAllText(Path.Combine(DocumentTests.Root, file));
}
