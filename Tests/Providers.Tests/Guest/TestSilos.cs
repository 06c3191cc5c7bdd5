using Orleans.Configuration;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Guest;

/// <summary>Starts Orleans' <see cref="InProcessTestCluster"/> as an application's test does, but with long timeouts.</summary>
internal static class TestSilos
{
    public static async Task<InProcessTestCluster> StartAsync(short count, Action<ISiloBuilder> silo, Action<IClientBuilder>? client = null)
    {
        InProcessTestClusterBuilder builder = new(count);
        (builder.Options.ConfigureFileLogging, builder.Options.InitializeClientOnDeploy) = (false, client is not null);
        builder.ConfigureSilo((_, one) => silo(one.WithLongTimeouts())).ConfigureClient(one => client?.Invoke(one.WithLongTimeouts()));
        InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;
    }

    public static ISiloBuilder WithLongTimeouts(this ISiloBuilder silo)
    {
        LongTimeouts.ForSilo(silo);
        return silo.Configure<ClerkOptions>(LongTimeouts.ForClerk);
    }

    public static IClientBuilder WithLongTimeouts(this IClientBuilder client) => client.Configure<ClerkOptions>(LongTimeouts.ForClerk)
        .Configure<ClientMessagingOptions>(static calls => calls.ResponseTimeout = LongTimeouts.Response);
}
