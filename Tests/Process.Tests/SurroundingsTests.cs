using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>A silo between other programs: their settings, proxies and names change nothing.</summary>
public sealed partial class SurroundingsTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task Silo_ListensOnlyWhereTold_AndAnswersMonitoringByAnyName()
    {
        int[] foreign = [Ports.FindRun(4), 0, 0, 0];
        for (int i = 1; i < foreign.Length; i++) foreign[i] = foreign[0] + i;
        string folder = Directory.CreateDirectory(Path.Combine(_data.Path, "elsewhere")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "appsettings.json"), $$"""
            {
              "Kestrel": { "Endpoints": { "A": { "Url": "http://127.0.0.1:{{foreign[0]}}" } } }, "AllowedHosts": "nobody",
              "Logging": { "LogLevel": { "Default": "Trace" } }, "Orleans": { "Clustering": { "ProviderType": "None" } }
            }
            """);
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        Dictionary<string, string> proxied = new() { ["http_proxy"] = $"http://{proxy.LocalEndpoint}" };
        SiloSetup setup = new(Path.Combine(_data.Path, "data"))
        {
            Nodes = 1, Folder = folder, Dashboard = true, Backups = folder,
            Environment = new Dictionary<string, string>(proxied)
            {
                ["Kestrel__Endpoints__B__Url"] = $"http://127.0.0.1:{foreign[1]}", ["ASPNETCORE_URLS"] = $"http://127.0.0.1:{foreign[2]}", ["ASPNETCORE_HTTP_PORTS"] = $"{foreign[3]}",
            },
        };
        await using SiloProcess silo = await SiloProcess.StartAsync(setup);
        Assert.Empty(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(static listener => listener.Port).Intersect(foreign));
        Assert.Empty(silo.ErrorWithoutEvents);

        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = setup.Http };
        foreach (string path in (string[])["/metrics", "/readyz", "/healthz"]) Assert.Equal(HttpStatusCode.OK, await GetAsync(web, path, "kv1.example.com:8081"));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(web, "/admin/nodes", "kv1:8081"));
        Assert.Equal(HttpStatusCode.BadRequest, await GetAsync(web, "/admin/nodes", "page.example.com"));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(web, "/", setup.HttpAddress));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(web, "/dashboard/", setup.HttpAddress));
        Assert.Equal(HttpStatusCode.BadRequest, await GetAsync(web, "/dashboard/", "page.example.com"));

        // Grafana's queries name metrics that the node has. The histograms appear with the operations of the first backup.
        string metrics = "";
        await Eventually.Holds("the first backup is written", () => Directory.GetFiles(folder, "*.qbackup").Length > 0,
            Expected.Of<DirectoryNotFoundException>);
        await Eventually.Holds("its operations are counted", async () =>
            (metrics = await web.GetStringAsync(new Uri("/metrics", UriKind.Relative))).Contains("_backup_age", StringComparison.Ordinal)
            && metrics.Contains("_alarm_level", StringComparison.Ordinal)
            && metrics.Contains("_clerk_duration", StringComparison.Ordinal), Expected.FailedRequest);
        string dashboard = await File.ReadAllTextAsync(Path.GetFullPath("../../Samples/grafana/quorleans.json", Path.GetDirectoryName(Programs.SiloProject)! + "/x"));
        string[] names = [.. MetricName().Matches(dashboard).Select(static match => match.Value).Distinct()];
        Assert.InRange(names.Length, 8, 100);
        Assert.All(names, name =>
            Assert.Contains($"# TYPE {name.Replace("_bucket", "", StringComparison.Ordinal)} ", metrics, StringComparison.Ordinal));
        Assert.Matches("\nquorleans_alarm_level{[^}]*kind=\"cpu-starved\"", metrics);

        ClientRun list = await ClientProcess.RunAsync(Programs.Client, ["node", "list", .. setup.ClientArguments], environment: proxied);
        Assert.Equal((0, ""), (list.Status, list.Error));
        Assert.Contains("Running", list.Output, StringComparison.Ordinal);
        Assert.False(proxy.Pending(), "The cluster used the proxy.");
    }

    [GeneratedRegex("(quorleans|dotnet|process)_[a-z0-9_]+")]
    private static partial Regex MetricName();

    private static async Task<HttpStatusCode> GetAsync(HttpClient web, string path, string host)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        request.Headers.Host = host;
        using HttpResponseMessage response = await web.SendAsync(request);
        return response.StatusCode;
    }
}
