using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Tests.Guest;
using Quorleans.Testing;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>The configuration of stream providers, and stores that refuse events.</summary>
[Slow]
public sealed class StreamHostingTests
{
    private const string Name = "orders";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Settings_SelectTheProvider_AndTheCodeAddsToThem(bool isSilo)
    {
        using IHost host = Build(isSilo, ("Queues", "3"), ("MaxDeliveryTime", "00:05:00"), ("RetentionTime", "2.00:00:00"));
        QuorleansStreamOptions options = host.Services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(Name);
        Assert.Equal((3, TimeSpan.FromDays(2), 5L), (options.Queues, options.RetentionTime, options.RetentionBytesPerQueue));
        Assert.Single(host.Services.GetKeyedServices<IStreamProvider>(Name));
        Assert.Single(host.Services.GetServices<IConfigurationValidator>().OfType<StreamValidator>()).ValidateConfiguration();
        StreamPullingAgentOptions agent = host.Services.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(Name);
        Assert.Equal(TimeSpan.FromMinutes(isSilo ? 5 : 1), agent.MaxEventDeliveryTime);
    }

    [Theory]
    [InlineData("Queues", "0", "Queues = 0")]
    [InlineData("RetentionTime", "-00:00:01", "RetentionTime")]
    [InlineData("RetentionTime", "24:00:00", "1.00:00:00")]
    [InlineData("MaxDeliveryTime", "00:00:00", "MaxDeliveryTime")]
    [InlineData("MaxDeliveryTime", "1", "MaxDeliveryTime")]
    [InlineData("ServiceKey", "other", "'other'")]
    public void Validator_NamesTheSettingThatIsWrong(string setting, string value, string expected)
    {
        using IHost host = Build(isSilo: true, (setting, value));
        StreamValidator validator = host.Services.GetRequiredKeyedService<StreamValidator>(Name);
        string message = Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message;
        Assert.Contains(expected, message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backlog_LargerThanTheMemory_WaitsOnDisk_AndIsDelivered()
    {
        using TestDirectory directory = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = await StartAsync(directory, nodes: 1, budget: 16 << 20);
        (StreamId stream, Inbox inbox) = StreamCluster.NewListened();
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        inbox.Handler = _ => gate.Task;
        for (int i = 0; i < 200; i++) await Get(cluster, stream).OnNextAsync(Note.Of(i, 200_000));
        gate.SetResult();
        await inbox.HasAsync(Enumerable.Range(0, 200));
    }

    [Fact]
    public async Task FullStore_RefusesEventsWithATypedError_AndAcceptsThemWhenTheBacklogIsDelivered()
    {
        using TestDirectory directory = TestDirectory.OnDisk();

        // From cluster version 4 on, a backlog lies on disk and does not fill the memory.
        await using EmbeddedCluster cluster = await StartAsync(directory, nodes: 1, budget: 16 << 20, version: 3);
        (StreamId stream, Inbox inbox) = StreamCluster.NewListened();
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        inbox.Handler = _ => gate.Task;
        IAsyncStream<Note> notes = Get(cluster, stream);
        int sent = 0;
        QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(async () =>
        {
            for (; sent < 200; sent++) await notes.OnNextAsync(Note.Of(sent, 200_000));
        });
        Assert.Equal((ClerkError.MemoryFull, OperationOutcome.DidNotHappen), (failure.Error, failure.Outcome));

        gate.SetResult();
        await inbox.HasAsync(Enumerable.Range(0, sent));
        await Eventually.Holds("the store has room", async () =>
        {
            await notes.OnNextAsync(Note.Of(sent, 200_000));
            return true;
        }, Expected.FailedCall, Expected.Of<QuorleansStorageException>);
        await inbox.HasAsync(Enumerable.Range(0, sent + 1));
    }

    [Fact]
    public async Task FullDisk_RefusesEventsWithATypedError_AndAcceptsThemWhenTheBacklogIsDelivered()
    {
        using TestDirectory directory = TestDirectory.OnSmallFileSystem(mebibytes: 40);
        await using EmbeddedCluster cluster = await StartAsync(directory, nodes: 1, budget: 16 << 20);
        (StreamId stream, Inbox inbox) = StreamCluster.NewListened();
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        inbox.Handler = _ => gate.Task;
        IAsyncStream<Note> notes = Get(cluster, stream);
        int sent = 0;
        // The node may find some room after its first refusal.
        for (int refusals = 0; refusals < 4; refusals++)
        {
            QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(async () =>
            {
                for (; sent < 400; sent++) await notes.OnNextAsync(Note.Of(sent, 200_000));
            });
            Assert.Equal(ClerkError.DiskFull, failure.Error);
        }

        gate.SetResult();
        await Eventually.Holds("the disk has room", async () =>
        {
            await notes.OnNextAsync(Note.Of(sent, 200_000));
            return true;
        }, Expected.FailedCall, Expected.Of<QuorleansStorageException>);
        await Eventually.Holds("the last event arrives", () => inbox.Numbers.Contains(sent));
        Assert.Equal(Enumerable.Range(0, sent + 1), inbox.Numbers.Distinct());
    }

    [Fact]
    public async Task Producer_WithoutAMajority_GetsATypedError()
    {
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(3, static silo => silo.UseQuorleans()
            .Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = TimeSpan.FromSeconds(1))
            .AddQuorleansStreams(Name, static _ => { }, static orleans => orleans.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly)));
        foreach (SiloHandle silo in cluster.Silos.Skip(1)) await cluster.GetStore().CrashAsync(silo);
        IAsyncStream<Note> notes =
            cluster.Silos[0].ServiceProvider.GetRequiredKeyedService<IStreamProvider>(Name).GetStream<Note>(StreamCluster.NewStream());
        foreach (Task sent in Enumerable.Range(0, 200).Select(number => notes.OnNextAsync(Note.Of(number))).ToList())
            Assert.Equal(ClerkError.DeadlineExceeded, (await Assert.ThrowsAsync<QuorleansStorageException>(() => sent)).Error);
    }

    private static IAsyncStream<Note> Get(EmbeddedCluster cluster, StreamId stream) =>
        cluster.GetServices("n1")!.GetRequiredKeyedService<IStreamProvider>(Name).GetStream<Note>(stream);

    private static async Task<EmbeddedCluster> StartAsync(
        TestDirectory directory, int nodes, long? budget = null, int? version = null)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = directory.Path, Nodes = nodes, SiloPort = 0, GatewayPort = 0, MemoryBudgetBytes = budget,
            RestartEvictedNodes = false,
            ConfigureNode = node => node with { HighestVersion = version ?? node.HighestVersion },
            ConfigureSilo = (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(clerk => clerk.OperationTimeout = Eventually.Timeout);
                silo.AddQuorleansStreams(
                    Name, static options => options.RetentionBytesPerQueue = 0,
                    static orleans => orleans.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly));
            },
        });
        await cluster.StartAsync();
        return cluster;
    }

    private static IHost Build(bool isSilo, params (string Name, string Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings.Append((Name: "ProviderType", Value: "Quorleans"))
            .Select(static setting => KeyValuePair.Create($"Orleans:Streaming:{Name}:{setting.Name}", (string?)setting.Value)));
        if (isSilo) builder.UseOrleans(static silo => silo.UseLocalhostClustering().AddQuorleansStreams(Name, Keep));
        else builder.UseOrleansClient(static client => client.UseLocalhostClustering().AddQuorleansStreams(Name, Keep));
        builder.Services.AddQuorleansClerk();
        return builder.Build();

        static void Keep(QuorleansStreamOptions options) => options.RetentionBytesPerQueue = 5;
    }
}
