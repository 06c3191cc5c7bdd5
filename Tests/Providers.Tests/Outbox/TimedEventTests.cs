using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>The cases of timed events that Tests/GrainPrograms does not generate.</summary>
[Collection(nameof(SharedMail))]
[Slow]
public sealed class TimedEventTests(MailCluster cluster)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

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
