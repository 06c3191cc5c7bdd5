using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Streams.StreamCluster;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>The rules of Orleans' stream test runners: single and multiple streams, subscriptions, batches, clients.</summary>
[Collection(nameof(SharedStreams))]
public sealed class StreamScenarioTests(StreamCluster cluster)
{
    public static TheoryData<bool, bool, bool> Sides => new MatrixTheoryData<bool, bool, bool>([true, false], [true, false], [true, false]);

    [Theory]
    [MemberData(nameof(Sides))]
    public async Task EachSubscriber_GetsEachProducersEventsInOrder(
        bool producersAreGrains, bool subscribersAreGrains, bool producerIsFirst)
    {
        const int Producers = 3, Events = 10;
        StreamId stream = NewStream();
        if (producerIsFirst)
        {
            Inbox early = await cluster.SubscribeAsync(Plain, stream);
            await cluster.SendAsync(Plain, stream, 1000, 1);
            await early.HasAsync(1000);
        }

        List<Inbox> inboxes = [];
        for (int i = 0; i < 3; i++)
        {
            (INoteGrain grain, Inbox inbox) = cluster.NewGrain();
            if (subscribersAreGrains) await grain.Subscribe(Plain, stream);
            inboxes.Add(subscribersAreGrains ? inbox : await cluster.SubscribeAsync(Plain, stream));
        }

        await Task.WhenAll(Enumerable.Range(0, Producers).Select(producer => producersAreGrains
            ? cluster.NewGrain().Grain.Send(Plain, stream, producer * Events, Events)
            : cluster.SendAsync(Plain, stream, producer * Events, Events)));
        await Eventually.Holds("all events arrive", () => inboxes.All(static inbox => inbox.Numbers.Length >= Producers * Events));
        Assert.All(inboxes, inbox => Assert.Equal(inboxes[0].Numbers, inbox.Numbers));
        Assert.Equal(Enumerable.Range(0, Producers * Events), inboxes[0].Numbers.OrderBy(static number => number / Events));
    }

    [Fact]
    public async Task ImplicitSubscribers_OfManyStreams_GetOnlyTheirOwnEvents()
    {
        (StreamId Stream, Inbox Inbox)[] all = [.. Enumerable.Range(0, 24).Select(static _ => NewListened())];
        await Task.WhenAll(all.Select((one, i) => i % 2 == 0
            ? cluster.NewGrain().Grain.Send(Plain, one.Stream, 10 * i, 5)
            : cluster.SendAsync(Plain, one.Stream, 10 * i, 5)));
        for (int i = 0; i < all.Length; i++) await all[i].Inbox.HasAsync(Enumerable.Range(10 * i, 5));
    }

    [Fact]
    public async Task Grain_ThatSubscribesAndSendsInOneCall_GetsItsEvents()
    {
        (INoteGrain grain, Inbox inbox) = cluster.NewGrain();
        await grain.SubscribeAndSend(Plain, NewStream(), 5);
        await inbox.HasAsync(0, 1, 2, 3, 4);
    }

    [Fact]
    public async Task Subscription_AfterADeactivation_Continues()
    {
        StreamId stream = NewStream();
        (INoteGrain grain, Inbox inbox) = cluster.NewGrain();
        await grain.Subscribe(Plain, stream);
        await cluster.SendAsync(Plain, stream, 0, 3);
        await inbox.HasAsync(0, 1, 2);
        await grain.Deactivate();
        await cluster.SendAsync(Plain, stream, 3, 3);
        await inbox.HasAsync(0, 1, 2, 3, 4, 5);
    }

    [Fact]
    public async Task Subscriptions_OfOneGrain_AreServedAndRemovedOneByOne()
    {
        StreamId stream = NewStream();
        (INoteGrain grain, Inbox inbox) = cluster.NewGrain();
        Inbox witness = await cluster.SubscribeAsync(Plain, stream);
        await grain.Subscribe(Plain, stream);
        await grain.Subscribe(Plain, stream);
        await cluster.SendAsync(Plain, stream, 0, 1);
        await Eventually.Holds("both subscriptions get the event", () => inbox.Numbers.Length == 2);
        Assert.Equal(1, await grain.UnsubscribeOne(Plain, stream));
        await cluster.SendAsync(Plain, stream, 1, 1);
        await inbox.HasAsync(0, 0, 1);
        Assert.Equal(0, await grain.UnsubscribeOne(Plain, stream));
        await cluster.SendAsync(Plain, stream, 2, 1);
        await witness.HasAsync(0, 1, 2);
        await grain.Subscribe(Plain, stream);
        await cluster.SendAsync(Plain, stream, 3, 1);
        await inbox.HasAsync(0, 0, 1, 3);
    }

    [Fact]
    public async Task ResumedHandle_WithAnotherObserver_GetsTheLaterEvents()
    {
        StreamId stream = NewStream();
        (Inbox first, Inbox second) = (new Inbox(), new Inbox());
        StreamSubscriptionHandle<Note> handle = await cluster.Get(Plain, stream).SubscribeAsync((IAsyncObserver<Note>)first);
        await cluster.SendAsync(Plain, stream, 0, 2);
        await first.HasAsync(0, 1);
        await handle.ResumeAsync((IAsyncObserver<Note>)second);
        await cluster.SendAsync(Plain, stream, 2, 2);
        await second.HasAsync(2, 3);
    }

    [Fact]
    public async Task Batch_ReachesABatchObserverWhole_AndAnotherOneEventAtATime()
    {
        StreamId stream = NewStream();
        (Inbox batches, Inbox single) = (new Inbox(), await cluster.SubscribeAsync(Plain, stream));
        await cluster.Get(Plain, stream).SubscribeAsync((IAsyncBatchObserver<Note>)batches);
        await cluster.Get(Plain, stream).OnNextBatchAsync([]);
        await cluster.Get(Plain, stream).OnNextBatchAsync(Enumerable.Range(0, 500).Select(static number => Note.Of(number)));
        await batches.HasAsync(Enumerable.Range(0, 500));
        await single.HasAsync(Enumerable.Range(0, 500));
        Assert.Equal([500], batches.BatchSizes);
        Assert.True(single.TokenOf(499).Newer(single.TokenOf(498)));
    }

    [Fact]
    public async Task SingleEvents_WithABatchSizeAndAFilter_ArriveInBatches_AndLeaveNoBacklog()
    {
        StreamId stream = NewStream();
        Inbox inbox = new();
        await cluster.StopAgentsAsync(Batched);
        await cluster.Get(Batched, stream).SubscribeAsync((IAsyncBatchObserver<Note>)inbox);
        await cluster.SendAsync(Batched, stream, -3, 13);
        await cluster.StartAgentsAsync(Batched);
        await inbox.HasAsync(Enumerable.Range(0, 10));
        Assert.Equal([4, 4, 2], inbox.BatchSizes);
        await cluster.SendAsync(Batched, stream, -5, 5);
        await cluster.DrainAsync(Batched);
    }

    [Fact]
    public async Task Event_ThatItsProducerChangesLater_ArrivesAsItWasSent()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        Note note = Note.Of(7);
        Task sent = cluster.Get(Plain, stream).OnNextAsync(note);
        note.Number = 8;
        await sent;
        await inbox.HasAsync(7);
    }

    [Fact]
    public async Task RequestContext_ReachesTheSubscriber_ButPasswordsAreNotStored()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        object? tenant = null;
        inbox.Handler = _ => Task.FromResult(tenant = RequestContext.Get("tenant"));
        RequestContext.Set("tenant", "ann");
        RequestContext.Set("quorleans-user", "ann:opensesame");
        await cluster.SendAsync(Strict, stream, 0, 1);
        RequestContext.Clear();
        await inbox.HasAsync(0);
        Assert.Equal("ann", tenant);
        long sequence = inbox.TokenOf(0).SequenceNumber;
        byte[] stored = (await cluster.QueueOf(Strict).ReadAsync(sequence - 1, sequence, 1, CancellationToken.None))[0].Value;
        Assert.Equal((true, false), (stored.AsSpan().IndexOf("tenant"u8) > 0, stored.AsSpan().IndexOf("opensesame"u8) > 0));
    }

    [Fact]
    public async Task Client_ThatHasLeft_DoesNotHoldItsStreamUp()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        using (IHost other = await cluster.StartClientAsync())
        {
            Inbox own = new();
            IAsyncStream<Note> notes =
                other.Services.GetRequiredService<IClusterClient>().GetStreamProvider(Strict).GetStream<Note>(stream);
            await notes.SubscribeAsync((IAsyncObserver<Note>)own);
            await notes.OnNextAsync(Note.Of(0));
            await own.HasAsync(0);
            await other.StopAsync(TestContext.Current.CancellationToken);
        }

        await cluster.SendAsync(Strict, stream, 1, 2);
        await inbox.HasAsync(0, 1, 2);
        await cluster.DrainAsync(Strict);
    }

    [Fact]
    public async Task Producer_WithAnotherNumberOfQueues_AdoptsTheStoredOne()
    {
        await cluster.SendAsync(Plain, NewStream(), 0, 1);
        using IHost other = await cluster.StartClientAsync(plainQueues: 64);
        IStreamProvider provider = other.Services.GetRequiredService<IClusterClient>().GetStreamProvider(Plain);
        (StreamId Stream, Inbox Inbox)[] listened = [.. Enumerable.Range(0, 8).Select(_ => NewListened())];

        await Task.WhenAll(listened.Select(one => provider.GetStream<Note>(one.Stream).OnNextAsync(Note.Of(0))));

        await other.StopAsync(TestContext.Current.CancellationToken);
        foreach ((_, Inbox inbox) in listened) await inbox.HasAsync(0);
    }

    [Fact]
    public async Task OversizedEventOrBatch_IsRefusedWhole_AndTheLargestOneArrives()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        IAsyncStream<Note> notes = cluster.Get(Plain, stream);
        foreach (Note[] batch in (Note[][])[[Note.Of(1, 1 << 20)], [Note.Of(2), Note.Of(3, 600_000), Note.Of(4, 600_000)]])
        {
            QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(() => notes.OnNextBatchAsync(batch));
            Assert.Equal((ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen), (failure.Error, failure.Outcome));
        }

        await notes.OnNextAsync(Note.Of(5, (1 << 20) - 300));
        await inbox.HasAsync(5);
        await Assert.ThrowsAsync<ArgumentException>(() => notes.OnNextAsync(Note.Of(6), inbox.TokenOf(5)));
    }
}
