using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Streaming.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>Two silos, of which only the second has the classes of the subscribers. The first stores the data.</summary>
[Slow]
public sealed class SubscriberClassTests : IAsyncDisposable
{
    private const string Name = "events";
    private const int Queues = 8;
    private readonly TestDirectory _directory = TestDirectory.OnDisk();
    private readonly EmbeddedCluster _cluster;
    private readonly (StreamId Stream, Inbox Inbox)[] _listened =
        [.. Enumerable.Range(0, 8).Select(static _ => StreamCluster.NewListened())];
    private readonly StreamId _other = StreamId.Create(KeyedGrain.Namespace, StreamCluster.NewName());
    private TimeSpan _inactivity = TimeSpan.FromMinutes(30);
    private bool _secondHasClasses = true;

    public SubscriberClassTests() => _cluster = new EmbeddedCluster(new EmbeddedClusterOptions
    {
        DataDirectory = _directory.Path, Nodes = 2, Replicas = 1, SiloPort = 0, GatewayPort = 0, ConfigureSilo = ConfigureSilo,
        RestartEvictedNodes = false,
    });

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IServiceProvider First => _cluster.GetServices("n1")!;

    private IClerk Clerk => First.GetRequiredService<IClerk>().ForSystemKeys();

    private StreamStore Store => new(
        Clerk, StreamStore.NameOf(First.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, Name), Queues, TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Events_WaitForTheOnlySiloWithTheirSubscribersClass(bool firstRestarts)
    {
        await StartAsync();
        string name = StreamCluster.NewName();
        await _cluster.GetServices("n2")!.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>(name).Subscribe(Name, _other);
        await SendAsync(0);
        await DrainAsync();
        await _cluster.StopNodeAsync("n2", cancellationToken: Cancel);
        await SendAsync(1);
        if (firstRestarts)
        {
            await _cluster.StopNodeAsync("n1", cancellationToken: Cancel);
            await _cluster.StartNodeAsync("n1", Cancel);
        }

        // Other subscribers go on, also of the same stream. One of them shows when MaxDeliveryTime has passed.
        (StreamId late, Inbox lateInbox) = StreamCluster.NewListened();
        await Get(late).OnNextAsync(Note.Of(2));
        await SendAsync(2);
        Inbox healthy = KeyedGrain.InboxOf("by-string", Name, _other);
        healthy.Handler = static note => note.Number == 3 ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        await SendAsync(3);
        await Eventually.Holds("a round of attempts has ended", () => !healthy.Errors.IsEmpty);
        Assert.Equal([0, 1, 2], healthy.Numbers.Distinct());

        await _cluster.StartNodeAsync("n2", Cancel);
        await SendAsync(4);
        await DrainAsync();
        Assert.Equal([2], lateInbox.Numbers.Distinct());
        Assert.Equal([0, 1, 2, 3, 4], Inbox.Of(name).Numbers.Distinct());
        Assert.All(_listened, static one => Assert.Equal([0, 1, 2, 3, 4], one.Inbox.Numbers.Distinct()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Events_StopWaiting_IfTheSiloReturnsWithoutTheClass_OrTheClassIsForgotten(bool returns)
    {
        await StartAsync();
        await SendAsync(0);
        await DrainAsync();
        await _cluster.StopNodeAsync("n2", cancellationToken: Cancel);
        await SendAsync(1);
        _secondHasClasses = false;
        if (returns) await _cluster.StartNodeAsync("n2", Cancel);
        else Assert.True(await new SiloRecords(Clerk, Store.Name).ForgetAsync("notelistener", Cancel));
        await DrainAsync();
        Assert.All(_listened, static one => Assert.Equal([0], one.Inbox.Numbers.Distinct()));
    }

    [Fact]
    public async Task Subscriptions_ThatChangeWhileTheirClassIsDown_TakeEffect()
    {
        await StartAsync();
        await _cluster.StopNodeAsync("n2", cancellationToken: Cancel);
        await SendAsync(0);
        await KeyedGrain.InboxOf("by-string", Name, _other).HasAsync(0);
        IStreamSubscriptionManager manager = First.GetRequiredService<IStreamSubscriptionManagerAdmin>()
            .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);
        (string staying, string leaving) = (StreamCluster.NewName(), StreamCluster.NewName());
        await manager.AddSubscription(Name, _other, ReferenceOf(staying));
        StreamSubscription ended = await manager.AddSubscription(Name, _other, ReferenceOf(leaving));
        await SendAsync(1);
        await manager.RemoveSubscription(Name, _other, ended.SubscriptionId);
        await _cluster.StartNodeAsync("n2", Cancel);
        await DrainAsync();
        Assert.Contains(1, Inbox.Of(staying).Numbers);
        Assert.Empty(Inbox.Of(leaving).Numbers);

        GrainReference ReferenceOf(string name) =>
            (GrainReference)First.GetRequiredService<IGrainFactory>().GetGrain(GrainId.Create("note", name));
    }

    [Fact]
    public async Task Class_ThatIsNewToTheCluster_GetsTheNextEventsOfActiveStreams()
    {
        _secondHasClasses = false;
        await _cluster.StartAsync(Cancel);
        await _cluster.StopNodeAsync("n2", cancellationToken: Cancel);
        await SendAsync(0);
        await DrainAsync();
        _secondHasClasses = true;
        await _cluster.StartNodeAsync("n2", Cancel);
        await Eventually.Holds("the first silo knows the class", () =>
            First.GetRequiredService<GrainBindingsResolver>().GetAllBindings().Bindings.ContainsKey(GrainType.Create("notelistener")));
        await SendAsync(1);
        await DrainAsync();
        Assert.All(_listened, static one => Assert.Equal([1], one.Inbox.Numbers.Distinct()));
    }

    [Fact]
    public async Task Streams_ThatBecomeInactive_ResumeAfterTheStoredToken_AndWaitForTheirClass()
    {
        _inactivity = TimeSpan.FromMilliseconds(300);
        InactiveStreams inactive = new();
        using IDisposable listening = StreamingEvents.AllEvents.Subscribe(inactive);
        await StartAsync();

        // A reader that wakes only at its own interval of 30 s needs longer than a test waits.
        StreamId quiet = StreamCluster.NewStream();
        int sent = 0;
        await Eventually.Holds("a quiet stream becomes inactive eight times", async () =>
        {
            if (inactive.Count(stream => stream == quiet) < sent) return false;
            await Get(quiet).OnNextAsync(Note.Of(0));
            return ++sent > 8;
        });
        await SendAsync(0);
        await DrainAsync();
        await Eventually.Holds("the streams are inactive", () => _listened.All(one => inactive.Contains(one.Stream)));
        await _cluster.StopNodeAsync("n2", cancellationToken: Cancel);
        foreach ((_, Inbox inbox) in _listened) inbox.Stored = inbox.TokenOf(0);
        inactive.Clear();
        await SendAsync(1);
        await Eventually.Holds("the streams are inactive again", () => _listened.All(one => inactive.Contains(one.Stream)));
        await _cluster.StartNodeAsync("n2", Cancel);
        await DrainAsync();
        Assert.All(_listened, static one => Assert.Equal([0, 1], one.Inbox.Numbers.Distinct()));
        Assert.Empty(_listened.SelectMany(static one => one.Inbox.Errors));
    }

    private async Task StartAsync()
    {
        await _cluster.StartAsync(Cancel);
        await new SiloRecords(Clerk, Store.Name).WatchAsync(Cancel).FirstAsync(static all => all.Count == 2, Cancel);
    }

    private IAsyncStream<Note> Get(StreamId stream) => First.GetRequiredKeyedService<IStreamProvider>(Name).GetStream<Note>(stream);

    private Task SendAsync(int number) =>
        Task.WhenAll(_listened.Select(static one => one.Stream).Append(_other).Select(stream => Get(stream).OnNextAsync(Note.Of(number))));

    private async Task DrainAsync()
    {
        foreach (QueueLog queue in Store.Queues)
        {
            await Eventually.Holds($"queue {queue.Number} has no backlog", async () =>
                await queue.ReadPositionsAsync(Cancel) is var (_, delivered, end) && delivered == end);
        }
    }

    private void ConfigureSilo(string node, ISiloBuilder silo)
    {
        LongTimeouts.ForSilo(silo);
        silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk);
        silo.AddQuorleansGrainStorage("PubSubStore");
        silo.AddQuorleansStreams(Name, static options => (options.Queues, options.MaxDeliveryTime) = (Queues, TimeSpan.FromSeconds(1)));
        silo.Services.Configure<StreamPullingAgentOptions>(Name, agent => agent.StreamInactivityPeriod = _inactivity);
        if (node == "n2" && _secondHasClasses) return;
        silo.Services.PostConfigure<GrainTypeOptions>(
            static types => types.Classes.ExceptWith([typeof(NoteListenerGrain), typeof(NoteGrain)]));
    }

    private sealed class InactiveStreams : ConcurrentBag<StreamId>, IObserver<StreamingEvents.StreamingEvent>
    {
        public void OnNext(StreamingEvents.StreamingEvent value)
        {
            if (value is StreamingEvents.StreamInactive inactive) Add(inactive.StreamId);
        }

        public void OnError(Exception error)
        {
        }

        public void OnCompleted()
        {
        }
    }
}
