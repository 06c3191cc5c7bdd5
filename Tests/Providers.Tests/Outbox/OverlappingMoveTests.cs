using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Tests.Outbox;

/// <summary>The transactions of relays overlap (decision 0084). The backlogs are generated.</summary>
public sealed class OverlappingMoveTests
{
    private const int Grains = 60, Groups = 3;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Chains_HaveAllEntriesInOrder_AndShareNoGrain(int seed)
    {
        QueueOutbox outbox = new StreamStore(clerk: null!, "test/chains", 1, TimeProvider.System).Outboxes[0];
        List<OutboxEntry> page =
            [.. Generate(outbox, new Random(seed)).Select(static put => QueueOutbox.Decode(new ScanItem(put.Key, put.Value, 1)))];

        List<List<OutboxEntry>>[] chains = [.. new MovePlanner(outbox, KeyValueLimits.Default, TimeProvider.System).Chain(page)];

        Assert.Equal(page, chains.SelectMany(static chain => chain).SelectMany(static move => move));
        Assert.Distinct(chains.SelectMany(static chain => chain.SelectMany(static move => move).Select(GrainOf).Distinct()));
        Assert.InRange(chains.Length, 2, Grains / 2);
        Assert.Contains(chains, static chain => chain.Count > 1);

        static string GrainOf(OutboxEntry entry) => Encoding.ASCII.GetString(QueueOutbox.GrainOf(entry.Key).Span);
    }

    [Fact]
    [Slow]
    public async Task RelaysOfSeveralGroups_AndASecondReader_MoveEachEventOnceAndInOrder_WhileShardsMove()
    {
        await using RunningCluster running = await RunningCluster.StartAsync();
        IClerk clerk = running.Services.GetRequiredService<IClerk>().ForSystemKeys();
        IShardController controller = running.Services.GetRequiredService<IShardController>();
        await controller.JoinAsync([new JoiningGroup(2, ["n2"]), new JoiningGroup(3, ["n3"])]);
        foreach (int seed in Enumerable.Range(1, 4))
        {
            Random random = new(seed);
            QueueOutbox outbox = NewOutbox(), ofSecondReader = NewOutbox();
            await outbox.EnableAsync(Cancel);
            TransactionStep[] entries = [.. Generate(outbox, random)];
            foreach (TransactionStep[] some in entries.Chunk(100)) await clerk.TransactAsync(Txn.Of(some), Cancel);

            await Task.WhenAll([
                .. Enumerable.Range(1, Groups).Select(gid =>
                    DrainAsync(outbox, () => [.. clerk.AllShards().Where(shard => clerk.GroupOf(shard) == gid)])),
                seed % 2 == 0 ? DrainAsync(ofSecondReader, shards: null) : Task.CompletedTask,
                controller.MoveAsync(clerk.Shards.Of(outbox.Keys.Tail), 1 + (seed % Groups)),
            ]);

            // A shard that has moved meanwhile may have been read by no relay.
            await DrainAsync(outbox, shards: null);
            List<StreamRecord> records = await outbox.Log.ReadAsync(0, long.MaxValue - 1, QueueLog.PageRecords, Cancel);
            IEnumerable<StreamRecord> sent = entries.Select(static put => QueueOutbox.Decode(new(put.Key, put.Value, 1)).Records![0]);
            Assert.Equal(sent.Select(Describe), records.OrderBy(static record => record.Events.Span[0]).Select(Describe));
            Assert.Equal(entries.Length, (await outbox.Log.ReadPositionsAsync(Cancel)).End.Events);

            QueueOutbox NewOutbox() => new StreamStore(clerk, $"test/seed{seed}", 1, TimeProvider.System).Outboxes[0];
        }

        static (int Grain, int Number) Describe(StreamRecord record) => (record.Events.Span[0], record.Events.Span[1]);
    }

    private static async Task DrainAsync(QueueOutbox outbox, RelayShards? shards)
    {
        OutboxRelay relay = new(outbox, KeyValueLimits.Default, TimeProvider.System) { Shards = shards };
        relay.Observe(await outbox.Log.WatchAsync(Cancel).FirstAsync(Cancel));
        while (await relay.StepAsync(Cancel) != Timeout.InfiniteTimeSpan) Cancel.ThrowIfCancellationRequested();
    }

    // Most grains have a few entries, and every tenth has more than one transaction takes.
    private static IEnumerable<TransactionStep> Generate(QueueOutbox outbox, Random random) =>
        from grain in Enumerable.Range(0, Grains)
        from number in Enumerable.Range(0, grain % 10 == 5 ? random.Next(30, 90) : random.Next(1, 9))
        let record = StreamRecord.Create(StreamId.Create("a", "b"), DateTimeOffset.UnixEpoch, 1, [], [(byte)grain, (byte)number])
        let tag = Encoding.ASCII.GetBytes(FormattableString.Invariant($"{{shop/order/{grain:D2}}}"))
        select Do.Put(outbox.NewKey(tag, number), QueueOutbox.Encode([record], KeyValueLimits.Default).Single());
}
