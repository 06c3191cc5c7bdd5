using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Providers.Streams.Common;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>Where subscriptions begin, and what their streams leave in <c>PubSubStore</c>.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class SubscriptionTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task EarliestAsTheDefault_AppliesToNewSubscriptions_AndRepeatsNothingAfterARestart()
    {
        IAsyncStream<int> stream = cluster.Stream(_name, MailCluster.Earliest);
        await stream.OnNextAsync(1);
        Deliveries before = await cluster.ListenAsync(_name, MailCluster.Earliest);
        await before.AreAsync(1);
        await Eventually.Holds(
            "the queue has delivered all", () => Reader(MailCluster.Earliest) is { Backlog.Events: 0, Cache.IsBusy: false });
        await cluster.CommandAsync(PersistentStreamProviderCommand.StopAgents, MailCluster.Earliest);

        // The first subscriber forgets its position, as a grain does with its activation.
        Deliveries resumed = new();
        await (await stream.GetAllSubscriptionHandles())[0].ResumeAsync(resumed.AddAsync);
        Deliveries after = await cluster.ListenAsync(_name, MailCluster.Earliest);
        await stream.OnNextAsync(2);
        await cluster.CommandAsync(PersistentStreamProviderCommand.StartAgents, MailCluster.Earliest);
        await after.AreAsync(1, 2);
        await resumed.AreAsync(2);
    }

    [Fact]
    public async Task QuietStream_WithoutSubscribers_LeavesNoState_AndALaterSubscriberMissesNothing()
    {
        IAsyncStream<int> stream = cluster.Stream(_name, MailCluster.Brief);
        await stream.OnNextAsync(1);
        await Eventually.Holds("the reader is registered", () => IsStoredAsync(MailCluster.Brief, _name));
        await Eventually.Holds("the state is gone", async () => !await IsStoredAsync(MailCluster.Brief, _name));
        Deliveries late = await cluster.ListenAsync(_name, MailCluster.Brief);
        await stream.OnNextAsync(2);
        await late.AreAsync(2);
    }

    [Fact]
    public async Task Reader_OfManyStreams_ForgetsTheQuietOnes_ButNoneWithAnExplicitSubscriber()
    {
        FakeTimeProvider time = new();
        Hashtable streams = [];
        StreamRegistrations registrations = new(null, default, streams, stream => stream != Id(1) && Drop(stream), time);
        for (int i = 0; i < StreamRegistrations.MostStreams + 10; i++)
        {
            streams[Id(i)] = registrations.Use(Id(i));
            time.Advance(TimeSpan.FromMilliseconds(1));
        }

        registrations.AddSubscriber(Id(0));
        await registrations.Update(static () => false);
        Assert.Equal(StreamRegistrations.MostStreams + 10, streams.Count);
        time.Advance(StreamRegistrations.QuietTime);
        await registrations.Update(static () => false);
        Assert.Equal(Enumerable.Range(2, 10), Enumerable.Range(0, 100).Where(i => !streams.Contains(Id(i))));
        Assert.Equal(StreamRegistrations.MostStreams, streams.Count);

        static QualifiedStreamId Id(int number) => new("p", StreamId.Create("s", number));

        bool Drop(QualifiedStreamId stream)
        {
            streams.Remove(stream);
            return true;
        }
    }

    [Fact]
    public async Task States_ThatOnlyDeadSilosHaveLeft_AreRemoved()
    {
        SiloAddress live = cluster.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloAddress dead = SiloAddress.New(live.Endpoint, live.Generation - 1);
        MethodInfo store = GetType().GetMethod(nameof(StoreAsync), BindingFlags.Instance | BindingFlags.NonPublic)!
            .MakeGenericMethod(OrleansInternals.PubSubState);
        foreach (object[] state in (object[][])[[_name, dead, false], [_name + "-live", live, false], [_name + "-subscribed", dead, true]])
            await (Task)store.Invoke(this, state)!;

        await new ProducerSweeper(cluster.Services, MailCluster.Direct).StepAsync(TestContext.Current.CancellationToken);
        Assert.False(await IsStoredAsync(MailCluster.Direct, _name));
        Assert.True(await IsStoredAsync(MailCluster.Direct, _name + "-live"));
        Assert.True(await IsStoredAsync(MailCluster.Direct, _name + "-subscribed"));
    }

    [Fact]
    public void Window_LetsFewDeliveriesReachOneSubscriber_AndFewerAfterTimeouts()
    {
        DeliveryWindows windows = new();
        GrainId busy = GrainId.Create("mail", "busy");
        Task[] all = [.. Enumerable.Range(0, 1000).Select(_ => windows.EnterAsync(busy))];
        Assert.Equal(DeliveryWindows.Largest, all.Count(static one => one.IsCompleted));
        Assert.True(windows.EnterAsync(GrainId.Create("mail", "other")).IsCompleted);
        for (int i = 0; i < DeliveryWindows.Largest; i++) windows.Leave(busy, hasTimedOut: true);
        Assert.Equal(DeliveryWindows.Largest + DeliveryWindows.Smallest, all.TakeWhile(static one => one.IsCompleted).Count());
        for (int i = DeliveryWindows.Largest; i < all.Length; i++) windows.Leave(busy, hasTimedOut: false);
        Assert.All(all, static one => Assert.True(one.IsCompleted));
    }

    private static QueueReceiver? Reader(string provider) => QueueReceiver.All.SingleOrDefault(reader => reader.Provider == provider);

    // Orleans refuses the registration of a dead silo, so the state is written as that silo has left it.
    private Task StoreAsync<TState>(string key, SiloAddress silo, bool hasSubscriber) where TState : new()
    {
        TState state = new();
        QualifiedStreamId stream = new(MailCluster.Direct, StreamId.Create("mail", key));
        Add("Producers", stream, SystemTargetGrainId.Create(SystemTargetGrainId.CreateGrainType("agent"), silo, "0").GrainId);
        if (hasSubscriber) Add("Consumers", GuidId.GetNewGuidId(), stream, GrainId.Create("mail", key));
        return cluster.Services.GetRequiredKeyedService<IGrainStorage>("PubSubStore")
            .WriteStateAsync("PubSubRendezvousGrain", GrainId.Create("pubsubrendezvous", stream.ToString()), new GrainState<TState>(state));

        void Add(string property, params object[] arguments)
        {
            object set = typeof(TState).GetProperty(property)!.GetValue(state)!;
            set.GetType().GetMethod("Add")!.Invoke(set, [Activator.CreateInstance(set.GetType().GenericTypeArguments[0], arguments)]);
        }
    }

    private async Task<bool> IsStoredAsync(string provider, string key) =>
        (await cluster.Services.GetRequiredKeyedService<GrainStates>("PubSubStore")
            .ListGrainsAsync(GrainType.Create("pubsubrendezvous"), 10_000, null, TestContext.Current.CancellationToken))
        .Items.Any(grain => grain.Key.ToString() == $"{provider}/mail/{key}");
}
