using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Streams.StreamCluster;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>Subscribers that begin or resume at a token.</summary>
[Collection(nameof(SharedStreams))]
[Slow]
public sealed class RewindTests(StreamCluster cluster)
{
    [Theory]
    [InlineData(Strict, false)]
    [InlineData(Strict, true)]
    [InlineData(Batched, true)]
    public async Task Subscriber_WithAToken_GetsAQuietStreamFromThatEventOn(string provider, bool isBeyondTheCache)
    {
        (StreamId stream, Inbox first) = NewListened();
        await Task.WhenAll(cluster.SendAsync(provider, stream, 0, 40, bytes: 10_000), cluster.SendAsync(provider, NewStream(), 100, 10));
        await first.HasAsync(Enumerable.Range(0, 40));
        await cluster.DrainAsync(provider);
        if (isBeyondTheCache) await cluster.RestartAgentsAsync(provider);

        (INoteGrain grain, Inbox late) = cluster.NewGrain();
        await grain.Subscribe(provider, stream, first.TokenOf(3));
        await late.HasAsync(Enumerable.Range(3, 37));
        await cluster.SendAsync(provider, stream, 40, 1);
        await late.HasAsync(Enumerable.Range(3, 38));
        // Orleans remembers a delivered batch by its first record, so a new reader repeats the others.
        await Eventually.Holds("the first subscriber has the new event", () => first.Numbers.Contains(40));
        Assert.Equal(Enumerable.Range(0, 41), provider == Batched ? first.Numbers.Distinct() : first.Numbers);
        Assert.Empty(late.Errors.Concat(first.Errors));
    }

    [Theory]
    [InlineData(Strict, false)]
    [InlineData(Strict, true)]
    [InlineData(Batched, true)]
    public async Task Token_InsideABatch_LosesNoneOfItsLaterEvents(string provider, bool isBeyondTheCache)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        await cluster.Get(provider, stream).OnNextBatchAsync(Enumerable.Range(0, 4).Select(static number => Note.Of(number)));
        await inbox.HasAsync(0, 1, 2, 3);
        await cluster.DrainAsync(provider);
        if (isBeyondTheCache) await cluster.RestartAgentsAsync(provider);

        // An implicit subscriber resumes after its token, and an explicit one begins at it.
        inbox.Stored = inbox.TokenOf(1);
        await cluster.Client.GetGrain<INoteListenerGrain>(stream.GetKeyAsString()).Deactivate();
        await cluster.SendAsync(provider, stream, 4, 1);
        await inbox.HasAsync(0, 1, 2, 3, 2, 3, 4);
        await (await cluster.SubscribeAsync(provider, stream, inbox.TokenOf(1))).HasAsync(1, 2, 3, 4);
    }

    [Fact]
    public async Task Subscriber_FromTheEarliestPosition_GetsAllKeptEvents()
    {
        StreamId stream = NewStream();
        await cluster.SendAsync(Strict, stream, 0, 5);
        await cluster.DrainAsync(Strict);
        await cluster.RestartAgentsAsync(Strict);
        Inbox inbox = new();
        await cluster.Get(Strict, stream).SubscribeAsync((IAsyncObserver<Note>)inbox, StreamSubscriptionStartPosition.EarliestAvailable);
        await inbox.HasAsync(0, 1, 2, 3, 4);
    }

    [Fact]
    public async Task Token_OlderThanTheRetention_GivesOrleansError_AndThenTheLaterEvents()
    {
        (StreamId stream, Inbox first) = NewListened();
        await cluster.SendAsync(Forgetful, stream, 0, 3);
        await first.HasAsync(0, 1, 2);
        await Eventually.Holds("the events are deleted", async () =>
            (await cluster.QueueOf(Forgetful).ReadAsync(0, long.MaxValue - 1, 1, CancellationToken.None)).Count == 0, Expected.NoResponse);
        await cluster.RestartAgentsAsync(Forgetful);

        Inbox late = await cluster.SubscribeAsync(Forgetful, stream, first.TokenOf(1));
        await Eventually.Holds("the subscriber gets an error", () => !late.Errors.IsEmpty);
        await cluster.SendAsync(Forgetful, stream, 3, 2);
        await late.HasAsync(3, 4);
        Assert.IsType<QueueCacheMissException>(Assert.Single(late.Errors));
    }

    [Fact]
    public async Task Token_OfAnotherProvider_GivesOrleansError_AndSkipsNothing()
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.Stored = new EventSequenceTokenV2(DateTime.UtcNow.Ticks);
        await cluster.SendAsync(Strict, stream, 0, 3);
        await inbox.HasAsync(0, 1, 2);
        Assert.IsType<QueueCacheMissException>(Assert.Single(inbox.Errors));
    }
}
