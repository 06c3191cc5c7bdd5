using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Streams;
using Orleans.TestingHost;
using Quorleans.Hosting;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Tests.Indexes;
using Quorleans.Providers.Tests.Outbox;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Guest;

[Slow]
public sealed class TestClusterTests
{
    [Fact]
    public async Task InProcessClient_SendsAndReceivesEvents_WhateverTheNodesName()
    {
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(
            1, static silo => silo.AddQuorleansStreams("shop").UseQuorleans(static store => store.Node = "kv"),
            static client => client.AddQuorleansStreams("shop").AddQuorleansGrainStates().UseQuorleansStrictClasses());
        await SendAndReceiveAsync(cluster.Client);
        await ChangeOfStateIsNoticedAsync(cluster.Client);

        IVisitGrain visit = cluster.Client.GetGrain<IVisitGrain>("read by the client");
        await visit.Count();
        GrainStates states = cluster.Client.ServiceProvider.GetRequiredService<GrainStates>();
        Assert.Equal(1, (await states.ReadAsync<User>(visit.GetGrainId(), "state"))?.State.Age);
    }

    [Fact]
    public async Task ClassicClusters_HaveTemporaryStoresOfTheirOwn_AndClientsWithStreams()
    {
        await using TestCluster one = Build(2), other = Build(1);
        await Task.WhenAll(one.DeployAsync(), other.DeployAsync());
        Assert.Equal(1, await one.Client.GetGrain<IVisitGrain>("k").Count());
        Assert.Equal(1, await other.Client.GetGrain<IVisitGrain>("k").Count());
        string folder = Assert.Single(one.Silos.Cast<InProcessSiloHandle>()
            .Select(static silo => silo.ServiceProvider.GetRequiredService<IOptions<QuorleansOptions>>().Value.DataDirectory).Distinct());
        Assert.Contains("quorleans-tests-", folder, StringComparison.Ordinal);
        try
        {
            await SendAndReceiveAsync(one.Client);
            await ChangeOfStateIsNoticedAsync(one.Client);
        }
        finally
        {
            // DisposeAsync leaves the client connected, and Orleans ends the process if a stream's agent then calls the subscriber.
            await one.StopAllSilosAsync();
        }

        static TestCluster Build(short silos) => new TestClusterBuilder(silos) { Options = { ConfigureFileLogging = false } }
            .AddSiloBuilderConfigurator<Application>().AddClientBuilderConfigurator<Application>().Build();
    }

    [Fact]
    public void OtherClient_WithoutAStore_IsToldTheMethodForClients()
    {
        using IHost host = Host.CreateEmptyApplicationBuilder(null)
            .UseOrleansClient(static client => client.AddQuorleansStreams("shop")).Build();
        StreamValidator validator = host.Services.GetRequiredKeyedService<StreamValidator>("shop");
        string refusal = Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message;
        Assert.Contains("UseQuorleansClustering on a client", refusal, StringComparison.Ordinal);
    }

    private static Task ChangeOfStateIsNoticedAsync(IClusterClient client) => CarelessGrain.RunAsync(client, "k", static grain =>
    {
        grain.Purse.State.Coins.Add(1);
        return Assert.ThrowsAsync<InvalidOperationException>(() => grain.Purse.ClearAsync());
    });

    private static async Task SendAndReceiveAsync(IClusterClient client)
    {
        TaskCompletionSource<int> received = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IAsyncStream<int> stream = client.GetStreamProvider("shop").GetStream<int>("amounts", "k");
        await stream.SubscribeAsync((int item, StreamSequenceToken? _) => Task.FromResult(received.TrySetResult(item)));
        await stream.OnNextAsync(7);
        Assert.Equal(7, await received.Task.WaitAsync(Eventually.Timeout));
    }

    // Applications share this code with their real hosts, so all their tests have one ServiceId.
    private sealed class Application : ISiloConfigurator, IClientBuilderConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.WithLongTimeouts().UseQuorleans().AddQuorleansStreams("shop")
            .Configure<Orleans.Configuration.ClusterOptions>(static ids => ids.ServiceId = "shop");

        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) => clientBuilder.WithLongTimeouts()
            .AddQuorleansStreams("shop").Configure<Orleans.Configuration.ClusterOptions>(static ids => ids.ServiceId = "shop");
    }
}
