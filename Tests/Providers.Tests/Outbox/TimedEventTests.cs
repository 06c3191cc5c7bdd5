using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>The cases of timed events that Tests/GrainPrograms does not generate.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class TimedEventTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task EventWithoutASubscriber_IsSetAside_UnlessOneHasHandledItBefore()
    {
        QueueLog queue = cluster.Outbox.Log;
        await cluster.RunAsync(_name, async grain =>
        {
            await grain.Stream<int>(_name).SubscribeWithInboxAsync(grain.Purse, coin =>
            {
                grain.Purse.State.Coins.Add(coin);
                return grain.Purse.WriteStateAsync();
            });
        });
        QueuePosition before = (await queue.ReadPositionsAsync(default)).End;
        await ScheduleAsync(1);
        await Eventually.Holds("the first event is handled", async () => await cluster.StoredAsync(_name) is [1]);
        await cluster.RunAsync(
            _name, async grain => await (await grain.Stream<int>(_name).GetAllSubscriptionHandles())[0].UnsubscribeAsync());

        // A failing neighbour would hold the position back like this.
        await cluster.WithoutReaderAsync(() => cluster.Clerk.PutAsync(cluster.Outbox.Keys.Delivered, before.Encode()));
        await ScheduleAsync(2);
        IAsyncEnumerable<SetAsideRecord> letters =
            queue.ListAsideAsync(long.MaxValue, default).Where(letter => letter.Stream.EndsWith(_name, StringComparison.Ordinal));
        await Eventually.Holds("the queue has passed both", async () => await letters.AnyAsync()
            && await queue.ReadPositionsAsync(default) is var (_, delivered, _) && delivered.Events >= before.Events + 2);
        await queue.DiscardAsync(Assert.Single(await letters.ToListAsync()), default);

        Task ScheduleAsync(int coin) => cluster.RunAsync(_name, grain =>
        {
            grain.Purse.AddToOutbox(grain.Stream<int>(_name), coin, at: DateTimeOffset.UtcNow);
            return grain.Purse.WriteStateAsync();
        });
    }

    [Fact]
    public async Task WaitingEvent_HoldsBackNoOther_AndAClearCancelsNone()
    {
        Deliveries stream = await cluster.ListenAsync(_name);
        await cluster.RunAsync(_name, grain =>
        {
            grain.Deleted.AddToOutbox(grain.Stream<int>(_name), -1, at: DateTimeOffset.MaxValue);
            return grain.SendAsync(grain.Deleted, 1);
        });
        await stream.AreAsync(1);
        await cluster.WithoutReaderAsync(() => cluster.RunAsync(_name, async grain =>
        {
            grain.Deleted.AddToOutbox(grain.Stream<int>(_name), 2, at: DateTimeOffset.MinValue);
            await grain.Deleted.WriteStateAsync();
            await grain.Deleted.ClearStateAsync();
        }));
        await stream.AreAsync(1, 2);
    }

    [Fact]
    public Task Write_TakesTimesUpToItsLimit() => cluster.RunAsync(_name, async grain =>
    {
        await WriteAsync(Mail.MostTimes);
        QuorleansStorageException refused = await Assert.ThrowsAsync<QuorleansStorageException>(() => WriteAsync(Mail.MostTimes + 1));
        Assert.Equal((ClerkError.TransactionTooLarge, OperationOutcome.DidNotHappen), (refused.Error, refused.Outcome));

        Task WriteAsync(int times)
        {
            for (int i = 0; i < times; i++) grain.Purse.AddToOutbox(grain.Stream<int>(_name), i, at: DateTimeOffset.UtcNow.AddDays(1 + i));
            return grain.Purse.WriteStateAsync();
        }
    });

    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    public void SiloOfAnEarlierRelease_IsFoundByItsManifest(string announced)
    {
        ClusterManifest current = cluster.Services.GetRequiredService<IClusterManifestProvider>().Current;
        Assert.Null(EarlierWriters.FindWithoutTimedEvents(current));

        GrainManifest own = current.Silos.Values.Single();
        ImmutableDictionary<GrainType, GrainProperties> grains = own.Grains.ToImmutableDictionary(
            static grain => grain.Key, grain => new GrainProperties(grain.Value.Properties.SetItem("quorleans-indexes", announced)));
        ClusterManifest mixed = new(current.Version, current.Silos.Add(SiloAddress.Zero, new GrainManifest(grains, own.Interfaces)));
        Assert.Equal(SiloAddress.Zero, EarlierWriters.FindWithoutTimedEvents(mixed));
    }
}
