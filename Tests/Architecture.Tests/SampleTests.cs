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
        Assert.Matches(@"^quorleans:\d", image);
        Assert.Contains($"-t {image} ", Read("Samples/container/Containerfile"), StringComparison.Ordinal);
    }

    [Fact]
    public void KubernetesShop_UsesTheImageAndThePathsOfTheShop()
    {
        string manifest = Read("Samples/kubernetes/shop.yaml"), program = Read("Samples/Shop/Program.cs");
        Assert.Contains("image: shop:0.1.0\n", manifest, StringComparison.Ordinal);
        Assert.Contains("-t shop:0.1.0 ", Read("Samples/Shop/Containerfile"), StringComparison.Ordinal);
        string[] paths = [.. manifest.Split("httpGet: { path: ").Skip(1).Select(static probe => probe.Split(',')[0])];
        Assert.Equal(2, paths.Length);
        Assert.All(paths, path => Assert.Contains($"(\"{path}\",", program, StringComparison.Ordinal));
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

    private static string Read(string file) => File.ReadAllText(Path.Combine(DocumentTests.Root, file));
}
