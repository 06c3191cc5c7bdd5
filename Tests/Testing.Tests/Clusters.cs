using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Runtime.Placement;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Testing.Tests;

/// <summary>Deploys clusters as an application's tests do.</summary>
internal static class Clusters
{
    public static async Task<InProcessTestCluster> DeployAsync(short silos, Action<ISiloBuilder>? configure = null)
    {
        InProcessTestClusterBuilder builder = new(silos) { Options = { ConfigureFileLogging = false } };
        InProcessTestCluster cluster = builder.ConfigureSilo((_, silo) =>
        {
            new Application().Configure(silo);
            configure?.Invoke(silo);
        }).Build();
        await cluster.DeployAsync();
        return cluster;
    }

    public static async Task<TestCluster> DeployClassicAsync(short silos)
    {
        TestClusterBuilder builder = new(silos) { Options = { ConfigureFileLogging = false } };
        TestCluster cluster = builder.AddSiloBuilderConfigurator<Application>().Build();
        await cluster.DeployAsync();
        return cluster;
    }

    public static IServiceProvider Services(this SiloHandle silo) => ((InProcessSiloHandle)silo).ServiceProvider;

    public static IClerk Clerk(this SiloHandle silo) => silo.Services().GetRequiredService<IClerk>();

    public static QuorleansOptions Options(this SiloHandle silo) => silo.Services().GetRequiredService<IOptions<QuorleansOptions>>().Value;

    public static string NewKey() => Guid.NewGuid().ToString("n");

    public static async Task<IAccount> NewAccountOnAsync(this IGrainFactory grains, SiloHandle silo)
    {
        IAccount account = grains.GetGrain<IAccount>(NewKey());
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.SiloAddress);
        Assert.Equal(silo.SiloAddress, await account.Locate());
        return account;
    }

    /// <summary>Asserts the voters of the three initial groups, without a wait.</summary>
    public static async Task AssertVotersAsync(this TestStore store, string voters)
    {
        string state = await store.DescribeAsync();
        string[] lines = state.Split(Environment.NewLine);
        Assert.True(lines.Count(line => line.EndsWith($": voters {voters}", StringComparison.Ordinal)) == 3, state);
    }

    public static async Task WaitForAsync(this TestStore store, Func<Task<bool>> condition)
    {
        using CancellationTokenSource limit = new(store.Timeout);
        while (!await condition())
        {
            if (limit.IsCancellationRequested) Assert.Fail(await store.DescribeAsync());
            await Task.Delay(20);
        }
    }

    private sealed class Application : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder)
        {
            siloBuilder.UseQuorleans();
            if (Enum.TryParse(Environment.GetEnvironmentVariable("QUORLEANS_TEST_LOG"), out LogLevel level))
            {
                siloBuilder.ConfigureLogging(log => log.SetMinimumLevel(level)
                    .AddSimpleConsole(static console => console.TimestampFormat = "mm:ss.fff "));
            }
        }
    }
}
