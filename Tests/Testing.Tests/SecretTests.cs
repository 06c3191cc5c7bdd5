using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Orleans.Runtime.Messaging;
using Orleans.TestingHost;
using Quorleans.Clerk;

namespace Quorleans.Testing.Tests;

/// <summary>Silos with a secret, and the client of their test cluster, which has none.</summary>
[Slow]
public sealed class SecretTests
{
    [Fact]
    public async Task ClientInMemory_NeedsNoSecret()
    {
        await using TestCluster cluster = Prepare().Build();
        await cluster.DeployAsync();
        await cluster.GetStore().Clerk.PutAsync("k", "a");
        Assert.Equal(1, await cluster.Client.GetGrain<IAccount>("ann").Add(1));
    }

    [Fact]
    public async Task ClientOnASocket_IsRefused()
    {
        TestClusterBuilder builder = Prepare();
        builder.Options.ConnectionTransport = ConnectionTransportType.TcpSocket;
        await using TestCluster cluster = builder.Build();
        await Assert.ThrowsAsync<ConnectionFailedException>(() => cluster.DeployAsync());
    }

    private static TestClusterBuilder Prepare() => new TestClusterBuilder(1) { Options = { ConfigureFileLogging = false } }
        .AddSiloBuilderConfigurator<Application>().AddClientBuilderConfigurator<Application>();

    private sealed class Application : ISiloConfigurator, IClientBuilderConfigurator
    {
        private static readonly string Secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));

        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.UseQuorleans(static store => store.Secret = Secret);

        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) =>
            clientBuilder.UseConnectionRetryFilter(static (_, _) => Task.FromResult(false));
    }
}
