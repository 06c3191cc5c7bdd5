using System.Collections.Concurrent;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Aspire.Tests;

/// <summary>The Shop's AppHost with real processes.</summary>
public sealed class ShopTests : IDisposable, ILoggerProvider, ILogger
{
    // Aspire's own range overlaps the ports that other test projects have claimed but do not listen on at the moment.
    private const string OwnPorts = "ASPIRE_PROXYLESS_ENDPOINT_PORT_RANGE=31100-32767";
    private const string Dashboard = "http://localhost:15080/";
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly ConcurrentQueue<string> _log = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    // One test for all: each run needs the data of the one before.
    [Fact, Slow]
    public async Task Cart_SurvivesRestartsOfTheAppHost_WithThreeReplicas_AndWithFewer()
    {
        await RunAsync(replicas: 3, processes: 3, async shop =>
        {
            await AddAsync(shop, "tea");
            await Eventually.Holds("all three replicas have the data", async () =>
            {
                // Each new connection reaches another replica, and the first node may stop only if the others have votes.
                shop.DefaultRequestHeaders.ConnectionClose = true;
                for (int request = 0; request < 12; request++)
                {
                    using HttpResponseMessage response = await shop.GetAsync(new Uri("/may-stop", UriKind.Relative), Stop);
                    if (!response.IsSuccessStatusCode) return false;
                }

                return true;
            }, Expected.FailedRequest);
        });
        await RunAsync(replicas: 3, processes: 3, async shop =>
        {
            Assert.Contains("tea", await ReadAsync(shop), StringComparison.Ordinal);
            await AddAsync(shop, "coffee");
        });
        await RunAsync(replicas: 1, processes: 3, async shop => Assert.Contains("coffee", await ReadAsync(shop), StringComparison.Ordinal));
        Assert.Equal(["n1", "n2", "n3"], Directory.GetDirectories(_folder.Path).Select(Path.GetFileName).Order());
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _log.Enqueue($"{formatter(state, exception)} {exception?.Message}");

    // A request may reach a replica that is still starting: the resource is healthy as soon as one replica is.
    private static Task<TimeSpan> AddAsync(HttpClient shop, string product) => Eventually.Holds($"the shop adds {product}", async () =>
    {
        using HttpResponseMessage response = await shop.PostAsync(new Uri($"/carts/ada/items/{product}", UriKind.Relative), null, Stop);
        return response.EnsureSuccessStatusCode().IsSuccessStatusCode;
    }, Expected.FailedRequest);

    // Only a failed request is repeated. The first cart that the shop shows counts.
    private static async Task<string> ReadAsync(HttpClient shop)
    {
        string cart = "";
        await Eventually.Holds("the shop shows the cart", async () =>
        {
            cart = await shop.GetStringAsync(new Uri("/carts/ada", UriKind.Relative), Stop);
            return true;
        }, Expected.FailedRequest);
        return cart;
    }

    // The test's process takes the place of a client's project. SettingsTests shows that clients get these settings.
    private static async Task UseClientAsync(IResource web, DistributedApplicationExecutionContext mode, int processes)
    {
        Dictionary<string, string?> settings = await AppModel.ReadSettingsAsync(web, mode);
        string[] common = ["Orleans:Clustering:ProviderType", "Orleans:ServiceId", "Orleans:ClusterId", "Orleans:Quorleans:Secret"];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings.Where(setting => common.Contains(setting.Key)));
        builder.Configuration["Orleans:Quorleans:Join"] = $"127.0.0.1:{settings["Orleans:Quorleans:Port"]}";
        builder.UseOrleansClient();
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        using IHost client = builder.Build();
        await client.StartAsync(Stop);
        await client.Services.GetRequiredService<IClerk>().PutAsync("from", "client", Stop);
        IManagementGrain silos = client.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        await Eventually.Holds("all replicas are in one cluster", async () => (await silos.GetHosts(onlyActive: true)).Count == processes,
            Expected.FailedCall);
        await client.StopAsync(Stop);
    }

    private async Task RunAsync(int replicas, int processes, Func<HttpClient, Task> use)
    {
        await using IDistributedApplicationTestingBuilder builder = await DistributedApplicationTestingBuilder
            .CreateAsync<Projects.Quorleans_Samples_Shop_AppHost>(
                [$"Replicas={replicas}", $"Quorleans:shop:DataDirectory={_folder.Path}", OwnPorts], Stop);
        builder.Configuration["ASPNETCORE_URLS"] = Dashboard;
        builder.Services.AddLogging(logging => logging.ClearProviders().AddProvider(this));
        await using DistributedApplication app = await builder.BuildAsync(Stop);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        limit.CancelAfter(Eventually.Timeout);
        try
        {
            await app.StartAsync(limit.Token);
            await app.ResourceNotifications.WaitForResourceHealthyAsync("web", limit.Token);
            IResource web = builder.Resources.Single(static resource => resource.Name == "web");
            Assert.Contains(web.Annotations, static annotation => annotation is HealthCheckAnnotation);
            using HttpClient shop = app.CreateHttpClient("web", "http");
            ResourceUrlAnnotation browser =
                web.Annotations.OfType<ResourceUrlAnnotation>().Single(static url => url.DisplayText == "Browser");
            Assert.Equal(new Uri(shop.BaseAddress!, "/quorleans/browser"), new Uri(browser.Url));
            await Eventually.Holds("the browser links to Aspire's dashboard", async () =>
                (await shop.GetStringAsync(new Uri(browser.Url), Stop)).Contains($"href=\"{Dashboard}\"", StringComparison.Ordinal),
                Expected.FailedRequest);
            await UseClientAsync(web, builder.ExecutionContext, processes);
            await use(shop);
        }
        catch (Exception failure) when (!Stop.IsCancellationRequested)
        {
            throw new InvalidOperationException(string.Join('\n', _log.TakeLast(60)), failure);
        }

        await app.StopAsync(Stop);
    }
}
