using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Streams.StreamCluster;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>Subscribers that fail or hang, queues that change their reader, and a store that does not answer.</summary>
[Collection(nameof(SharedStreams))]
[Slow]
public sealed class StreamFailureTests(StreamCluster cluster)
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Event_ThatASubscriberKeepsFailingOn_IsSetAside_AndSentAgainOnlyToIt()
    {
        (StreamId stream, Inbox failing) = NewListened();
        failing.Handler = static note => note.Number == 1 ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        Inbox healthy = await cluster.SubscribeAsync(Strict, stream);
        await cluster.SendAsync(Strict, stream, 0, 3);
        await failing.HasAsync(0, 2);
        await cluster.DrainAsync(Strict);
        SetAsideRecord failure = Assert.Single(await cluster.ListAsideAsync(Strict, stream));
        Assert.Equal("System.IO.InvalidDataException: No such product.", failure.Error);
        Assert.Contains(stream.GetKeyAsString(), failure.Subscriber, StringComparison.Ordinal);
        Assert.Matches(@"^\S+Note \{.*""Number"":1\b", failure.Content);
        Assert.Contains(nameof(StreamFailureTests), failure.StackTrace, StringComparison.Ordinal);

        failing.Handler = static _ => Task.CompletedTask;
        Assert.True(await cluster.QueueOf(Strict).ResendAsync(failure, toAll: false, Cancel));
        Assert.False(await cluster.QueueOf(Strict).ResendAsync(failure, toAll: false, Cancel));
        await cluster.SendAsync(Strict, stream, 3, 1);
        await failing.HasAsync(0, 2, 1, 3);
        await healthy.HasAsync(0, 1, 2, 3);
        Assert.Empty(await cluster.ListAsideAsync(Strict, stream));
    }

    [Theory]
    [InlineData(Strict, true)]
    [InlineData(Batched, true)]
    [InlineData(Batched, false)]
    public async Task BadEvents_OfABatch_AreSetAsideAndSentAgain_WithoutTheGoodOnes(string provider, bool isOneCall)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.Handler = static note => note.Number is 2 or 38 ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        int[] all = [.. Enumerable.Range(0, 40)];
        await cluster.StopAgentsAsync(provider);
        if (isOneCall) await cluster.Get(provider, stream).OnNextBatchAsync(all.Select(static number => Note.Of(number)));
        else await cluster.SendAsync(provider, stream, 0, all.Length);
        await cluster.StartAgentsAsync(provider);
        await cluster.DrainAsync(provider);
        Assert.Equal(all.Except([2, 38]), inbox.Numbers.Distinct());
        List<SetAsideRecord> failures = await cluster.ListAsideAsync(provider, stream);
        Assert.Equal(isOneCall ? [2] : [1, 1], failures.Select(static failure => failure.Events));
        Assert.Collection(
            failures.SelectMany(static failure => failure.Content!.Split('\n')),
            static line => Assert.Matches(@"""Number"":2\b", line), static line => Assert.Matches(@"""Number"":38\b", line));

        int before = inbox.Numbers.Length;
        inbox.Handler = static _ => Task.CompletedTask;
        foreach (SetAsideRecord failure in failures) await cluster.QueueOf(provider).ResendAsync(failure, toAll: false, Cancel);
        await cluster.DrainAsync(provider);
        Assert.Equal([2, 38], inbox.Numbers[before..]);
    }

    [Fact]
    public async Task Events_OfAGrainThatCannotBeActivated_AreSetAside()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.RefusesActivation = true;
        await cluster.SendAsync(Batched, stream, 0, 3);
        await cluster.DrainAsync(Batched);
        List<SetAsideRecord> failures = await cluster.ListAsideAsync(Batched, stream);
        Assert.Equal(3, failures.Count);
        Assert.All(failures, static failure => Assert.Contains("The grain cannot start.", failure.Error, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Metric_OfEventsThatAreSetAside_CountsEachEventOfABatch()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.Handler = static note => note.Number < 4 ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        await cluster.DrainAsync(Strict);
        long events = 0;
        using MeterListener listener = ListenerOf("quorleans.streams.set_aside");
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags[0].Value is Strict) Interlocked.Add(ref events, value);
        });
        listener.Start();

        await cluster.Get(Strict, stream).OnNextBatchAsync([Note.Of(0), Note.Of(1), Note.Of(2)]);
        await cluster.SendAsync(Strict, stream, 3, 2);
        await inbox.HasAsync(4);

        // A record is counted before the delivered position passes it.
        await cluster.DrainAsync(Strict);
        Assert.Equal((2, 4L), ((await cluster.ListAsideAsync(Strict, stream)).Count, Interlocked.Read(ref events)));
    }

    [Theory]
    [InlineData(Strict)]
    [InlineData(Batched)]
    public async Task Subscriber_DuringAnOutage_KeepsItsOrder_AndDelaysNoOtherStream(string provider)
    {
        ((StreamId stream, Inbox inbox), (StreamId otherStream, Inbox other)) = (NewListened(), NewListened());
        inbox.Handler = static _ => throw new SiloUnavailableException("The silo is down.");
        long start = (await cluster.QueueOf(provider).ReadPositionsAsync(Cancel)).End.Sequence;
        await cluster.SendAsync(provider, stream, 0, 6);
        // Orleans reports the end of each round of attempts, after which it would skip the event.
        await Eventually.Holds("three rounds have failed", () => inbox.Errors.Count >= 3);
        await cluster.SendAsync(provider, otherStream, 0, 2);
        await other.HasAsync(0, 1);
        await Eventually.Holds("the metrics show the backlog", () =>
            Measure("quorleans.streams.backlog", provider) == 8 && Measure("quorleans.streams.lag", provider) > 0);
        List<StreamRecord> records = await cluster.QueueOf(provider).ReadAsync(start, long.MaxValue - 1, QueueLog.PageRecords, Cancel);
        int bytes = records.SkipWhile(record => record.Stream != stream).Sum(static record => record.Value.Length);
        Assert.True(bytes > 0);
        // An earlier record without events may still count for the size.
        await Eventually.Holds($"the backlog has {bytes} bytes", () => Measure("quorleans.streams.backlog_size", provider) == bytes);

        inbox.Handler = static _ => Task.CompletedTask;
        await inbox.HasAsync(0, 1, 2, 3, 4, 5);
        await cluster.DrainAsync(provider);
        Assert.Empty(await cluster.ListAsideAsync(provider, stream));
        Assert.Equal((0.0, 0.0), (Measure("quorleans.streams.backlog", provider), Measure("quorleans.streams.lag", provider)));
        Assert.Equal(0.0, Measure("quorleans.streams.backlog_size", provider));
    }

    [Fact]
    public async Task Delivery_ThatFailsWhileTheQueueMoves_IsRepeatedByTheNextReader_AndNotTrimmed()
    {
        StreamId stream = NewStream();
        (INoteGrain grain, Inbox inbox) = cluster.NewGrain();
        inbox.Handler = static _ => throw new InvalidDataException("Not yet.");
        await grain.Subscribe(Forgetful, stream);
        await cluster.SendAsync(Forgetful, stream, 0, 3);
        await Eventually.Holds("a delivery has failed", () => inbox.Attempts > 0);
        await cluster.StopAgentsAsync(Forgetful);

        inbox.Handler = static _ => Task.CompletedTask;
        await grain.Deactivate();
        await cluster.StartAgentsAsync(Forgetful);
        await inbox.HasAsync(0, 1, 2);
        Assert.Empty(await cluster.ListAsideAsync(Forgetful, stream));
    }

    [Fact]
    public async Task Backlog_OfAHangingSubscriber_StaysInTheStore_AndBlocksNoOtherStream()
    {
        ((StreamId stream, Inbox slow), (StreamId otherStream, Inbox other)) = (NewListened(), NewListened());
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        slow.Handler = _ => gate.Task;
        await cluster.SendAsync(Forgetful, stream, 0, 100, bytes: 100_000);
        await cluster.SendAsync(Forgetful, otherStream, 0, 1);
        await other.HasAsync(0);
        gate.SetResult();
        await slow.HasAsync(Enumerable.Range(0, 100));
    }

    [Fact]
    public async Task IdleProvider_DoesNotUseTheStore_AndAnEventWakesIt()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        await cluster.NewGrain().Grain.Send(Lossy, stream, 0, 1);
        await cluster.DrainAsync(Lossy);
        int calls = 0;
        foreach (LossyClerk clerk in LossyClerks) clerk.Reading = clerk.Writing = () => Task.FromResult(Interlocked.Increment(ref calls));

        // Another provider's work takes many of the agents' periods. The trimmer may still look at the oldest record once.
        for (int i = 0; i < 5; i++)
        {
            await cluster.SendAsync(Strict, NewListened().Stream, 0, 1);
            await cluster.DrainAsync(Strict);
        }

        Assert.InRange(calls, 0, 2);
        await cluster.NewGrain().Grain.Send(Lossy, stream, 1, 1);
        await inbox.HasAsync(0, 1);
    }

    [Theory]
    [InlineData(Loss.Request, new[] { 0, 2 })]
    [InlineData(Loss.Answer, new[] { 0, 1, 2 })]
    public async Task Producer_WithoutAnAnswer_GetsATypedError_AndSendsNothingTwice(Loss loss, int[] expected)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        IAsyncStream<Note> notes = cluster.Silos.First().GetRequiredKeyedService<IStreamProvider>(Lossy).GetStream<Note>(stream);
        await notes.OnNextAsync(Note.Of(0));
        await cluster.DrainAsync(Lossy);
        await cluster.StopAgentsAsync(Lossy);
        LossyClerks.First().Lose(loss);
        QuorleansStorageException failure = await Assert.ThrowsAsync<QuorleansStorageException>(() => notes.OnNextAsync(Note.Of(1)));
        await cluster.StartAgentsAsync(Lossy);
        Assert.Equal((ClerkError.DeadlineExceeded, OperationOutcome.Unknown), (failure.Error, failure.Outcome));
        await notes.OnNextAsync(Note.Of(2));
        await inbox.HasAsync(expected);
    }

    private IEnumerable<LossyClerk> LossyClerks =>
        cluster.Silos.Select(static silo => (LossyClerk)silo.GetRequiredKeyedService<IClerk>(Lossy));

    private static MeterListener ListenerOf(string name) => new()
    {
        InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name) self.EnableMeasurementEvents(instrument);
        },
    };

    private static double Measure(string name, string provider)
    {
        double sum = 0;
        using MeterListener listener = ListenerOf(name);
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => sum += provider.Equals(tags[0].Value) ? value : 0);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }
}
