using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Silos and clients whose code does not name Quorleans.</summary>
[Slow]
public sealed class AppsettingsTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ProviderType_SelectsTheClustering_OfSilosAndClients()
    {
        int port = Ports.FindRun(3);
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "appsettings.json"), string.Create(CultureInfo.InvariantCulture, $$"""
            {
              "Orleans": {
                "ServiceId": "shop", "ClusterId": "blue",
                "Clustering": { "ProviderType": "Quorleans" },
                "GrainStorage": { "Default": { "ProviderType": "Quorleans" } },
                "Endpoints": { "AdvertisedIPAddress": "127.0.0.1", "SiloPort": {{port}}, "GatewayPort": {{port + 1}} },
                "Quorleans": { "Nodes": ["127.0.0.1:{{port + 2}}"], "Zone": "west" }
              }
            }
            """), TestContext.Current.CancellationToken);
        HostApplicationBuilder siloBuilder = Build(), clientBuilder = Build();
        siloBuilder.UseOrleans(static _ => { });
        clientBuilder.UseOrleansClient(static _ => { });
        using IHost silo = siloBuilder.Build(), client = clientBuilder.Build();
        await silo.StartAsync(TestContext.Current.CancellationToken);
        await client.StartAsync(TestContext.Current.CancellationToken);

        await client.Services.GetRequiredService<IClerk>().PutAsync("greeting", "hello");
        Assert.Equal("hello", await silo.Services.GetRequiredService<IClerk>().GetStringAsync("greeting"));
        Assert.True(Directory.Exists(Path.Combine(_folder.Path, "quorleans", "n1")));
        Assert.Equal("west", (await silo.Services.GetRequiredService<IGrainFactory>().GetGrain<INodeGrain>("n1").GetDetails()).Zone);
        await client.StopAsync(TestContext.Current.CancellationToken);
        await silo.StopAsync(TestContext.Current.CancellationToken);
    }

    private HostApplicationBuilder Build()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = _folder.Path });
        // Their lines would hide the tests' results on the console.
        builder.Logging.ClearProviders();
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        return builder;
    }
}
