using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

[Slow]
public sealed class AppenderClusterTests
{
    private const string Provider = "Events";
    private const int AtOnce = 3;

    // The batches that each silo has appended for others.
    private readonly Dictionary<string, int> _appended = new() { ["n1"] = 0, ["n2"] = 0, ["n3"] = 0 };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Events_OfSilosAndAClient_AreStoredOnceAndInOrder_WhileTheAppenderMovesAndDies()
    {
        using TestDirectory directory = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = directory.Path, Nodes = 3, SiloPort = 0, GatewayPort = 0, ConfigureSilo = ConfigureSilo,
        });
        await cluster.StartAsync(Cancel);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client.UseEmbeddedCluster(cluster)
            .AddQuorleansStreams(Provider, static options => options.Queues = 1).Services.AddQuorleansClerk(LongTimeouts.ForClerk));
        using IHost outside = builder.Build();
        await outside.StartAsync(Cancel);

        IServiceProvider[] senders = [cluster.GetServices("n1")!, cluster.GetServices("n2")!, outside.Services];
        using CancellationTokenSource stop = new();
        Task<int[]> sending = Task.WhenAll(senders.Select((sender, i) => SendAsync(sender, i, stop.Token)));
        try
        {
            await AppendsAsync(cluster, "n2");
            await AppendsAsync(cluster, "n3");
            await cluster.StopNodeAsync("n3", abrupt: true, Cancel);
            await AppendsAsync(cluster, "n1");
        }
        finally
        {
            await stop.CancelAsync();
        }

        int[] sent = await sending;
        await outside.StopAsync(Cancel);
        IClerk clerk = senders[0].GetRequiredService<IClerk>().ForSystemKeys();
        QueueLog queue = (await StreamStore.ListAsync(clerk, TimeProvider.System, Cancel).SingleAsync(Cancel)).Queues[0];
        List<StreamRecord> stored = [];
        while (await queue.ReadAsync(stored.Count > 0 ? stored[^1].Sequence : 0, long.MaxValue - 1, 1000, Cancel) is [_, ..] page)
            stored.AddRange(page);
        Serializer serializer = senders[0].GetRequiredService<Serializer>();
        Assert.All(sent, (count, i) => Assert.Equal(
            Enumerable.Range(0, count),
            stored.Where(one => one.Stream == StreamOf(i)).Select(one => (int)serializer.Deserialize<List<object>>(one.Events)![0])));
    }

    private static StreamId StreamOf(int sender) => StreamId.Create("numbers", sender);

    private static async Task<int> SendAsync(IServiceProvider sender, int key, CancellationToken stop)
    {
        IAsyncStream<int> stream = sender.GetRequiredKeyedService<IStreamProvider>(Provider).GetStream<int>(StreamOf(key));
        int sent = 0;
        for (; !stop.IsCancellationRequested; sent += AtOnce)
            await Task.WhenAll(Enumerable.Range(sent, AtOnce).Select(number => stream.OnNextAsync(number)));
        return sent;
    }

    private Task<TimeSpan> AppendsAsync(EmbeddedCluster cluster, string node)
    {
        lock (_appended) _appended[node] = 0;
        return Eventually.Holds($"{node} appends for other silos", async () =>
        {
            await cluster.LeadAsync(node);
            lock (_appended) return _appended[node] >= 10;
        });
    }

    private void ConfigureSilo(string node, ISiloBuilder silo)
    {
        LongTimeouts.ForSilo(silo);
        silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk);
        silo.AddQuorleansStreams(
            Provider, static options => options.Queues = 1, static orleans => orleans.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly));
        silo.AddIncomingGrainCallFilter(async call =>
        {
            await call.Invoke();
            if (call.Grain is not IQueueAppenderGrain || call.Result as ForwardOutcome[] is not [ForwardOutcome.Appended]) return;
            lock (_appended) _appended[node]++;
        });
    }
}
