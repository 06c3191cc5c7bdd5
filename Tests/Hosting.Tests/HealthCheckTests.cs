using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

public sealed class HealthCheckTests
{
    private const string Ready = "ready", MayStop = "may-stop";

    [Fact]
    public async Task Checks_Fail_BeforeTheSiloHasStarted()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(static silo => silo.UseQuorleans());
        builder.Services.AddHealthChecks().AddQuorleans(failureStatus: HealthStatus.Degraded).AddQuorleansMayStop();
        using IHost host = builder.Build();
        await ReportsAsync(host.Services, Ready, HealthStatus.Degraded, "the silo has not started; the start is at the step CheckSettings");
        await ReportsAsync(host.Services, MayStop, HealthStatus.Unhealthy, "it is unknown which groups need its node");
    }

    // One test for all states: to start the silos takes most of the time.
    [Fact, Slow]
    public async Task Checks_FollowTheMajority_InSilosWithAndWithoutANode_AndInClients()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(static _ => { }, static silo => AddChecks(silo.Services));
        IServiceProvider first = silos.ServicesOf(0);
        await ReportsAsync(first, Ready, HealthStatus.Healthy, "leads g1");
        await ReportsAsync(first, MayStop, HealthStatus.Healthy, "n1 may stop");
        using (IHost client = await silos.StartClientAsync(static _ => { }, static client => AddChecks(client.Services)))
        {
            await ReportsAsync(client.Services, Ready, HealthStatus.Healthy, "the store answers");
            await ReportsAsync(client.Services, MayStop, HealthStatus.Healthy, "hosts no node");
            ClusterObserver page = ApplicationObserver.Of(client.Services);
            await Eventually.Holds("the client sees the nodes", async () => await page.LookAsync() is { Nodes.Count: 3, Shards: 64 });
            await client.StopAsync(TestContext.Current.CancellationToken);
        }

        await ChecksWithoutANodeAsync(silos.PortsOf(0)[2]);
        await silos.StopAsync(2);
        await ReportsAsync(first, MayStop, HealthStatus.Unhealthy, "Without n1, group g1 has 1 of the 2 votes that it needs");
        await ReportsAsync(first, Ready, HealthStatus.Healthy, "leads g1");
        await silos.StopAsync(1);
        await ReportsAsync(first, Ready, HealthStatus.Unhealthy, "g1 has no leader");
    }

    private static async Task ChecksWithoutANodeAsync(int peerPort)
    {
        int port = Ports.FindRun(2);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1).UseQuorleans(options =>
        {
            options.StoresData = false;
            options.Nodes.Add(FormattableString.Invariant($"127.0.0.1:{peerPort}"));
        }));
        AddChecks(builder.Services);
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        await ReportsAsync(host.Services, Ready, HealthStatus.Healthy, "leads g1");
        await ReportsAsync(host.Services, MayStop, HealthStatus.Healthy, "hosts no node");
        ClusterObserver page = ApplicationObserver.Of(host.Services);
        await Eventually.Holds("the silo sees the nodes", async () => await page.LookAsync() is { Nodes.Count: 3, Shards: 64 });
        await host.StopAsync(TestContext.Current.CancellationToken);
        await ReportsAsync(host.Services, Ready, HealthStatus.Unhealthy, "the silo is stopping");
    }

    private static void AddChecks(IServiceCollection services) => services.AddHealthChecks().AddQuorleans().AddQuorleansMayStop();

    private static Task<TimeSpan> ReportsAsync(IServiceProvider host, string tag, HealthStatus status, string text) =>
        Eventually.Holds($"{tag} is {status}: {text}", async () =>
        {
            HealthReport report = await host.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains(tag), TestContext.Current.CancellationToken);
            HealthReportEntry entry = report.Entries.Values.Single();
            return entry.Status == status && entry.Description?.Contains(text, StringComparison.Ordinal) == true
                ? true
                : throw Eventually.NotYet($"{entry.Status}: {entry.Description} {entry.Exception}");
        });
}
