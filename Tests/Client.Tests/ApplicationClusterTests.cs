using System.Globalization;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary>The console's connection to an application that stores its data in its own silos.</summary>
[Slow]
public sealed class ApplicationClusterTests
{
    [Fact]
    public async Task MembershipTable_IsAmongTheGroups()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using TestDirectory folder = TestDirectory.OnDisk();
        int port = Ports.FindRun(3);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = folder.Path });
        builder.Logging.ClearProviders();
        builder.Configuration["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1";
        builder.Configuration["Orleans:Endpoints:SiloPort"] = port.ToString(CultureInfo.InvariantCulture);
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = (port + 1).ToString(CultureInfo.InvariantCulture);
        builder.UseOrleans(static silo => silo.UseQuorleans());
        using IHost silo = builder.Build();
        await silo.StartAsync(cancel);

        // As without options: no server runs, so the CLI tries the application's port.
        ConnectOptions options = new()
        {
            Gateways = $"127.0.0.1:{port + 2}", FallbackGateway = $"127.0.0.1:{port + 1}", Timeout = TimeSpan.FromMinutes(2),
        };
        await using (ICluster cluster = await new OrleansConnector().ConnectAsync(options, cancel))
        {
            await Eventually.Holds("all groups run", async () => (await cluster.GetReplicasAsync(cancel))
                .Where(static replica => replica.Status is { IsRunning: true }).Select(static replica => (replica.Group, replica.Node))
                .SequenceEqual([(GroupNames.Members, "n1"), (GroupNames.Controller, "n1"), ("g1", "n1")]));
        }

        await silo.StopAsync(cancel);
    }
}
