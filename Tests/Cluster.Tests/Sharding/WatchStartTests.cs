using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Sharding;

/// <summary>Watches that begin beside transactions over several shards.</summary>
[Slow]
public sealed class WatchStartTests
{
    // The shard with the higher number is the primary of a transaction.
    private static readonly ShardId Low = new(1), High = new(60);

    [Fact]
    public async Task WatchFromNow_HasNoEarlierChange_WhenATransactionWasJustAcknowledged()
    {
        // Up to this version, a transaction within one group has two phases, too.
        await using RunningCluster running = await RunningCluster.StartAsync(
            static options => options with { ConfigureNode = static node => node with { HighestVersion = 7 } });
        OrleansClerk clerk = await running.ConnectAsync();
        (string low, string high) = (Tag(Low) + "k", Tag(High) + "k");
        for (int i = 0; i < 50; i++)
        {
            await clerk.TransactAsync(Txn.Of(Do.Put(low, "before"), Do.Put(high, "before")).WithoutVersions());
            await using IAsyncEnumerator<WatchEvent> watch = clerk.WatchKey(low).GetAsyncEnumerator();
            Assert.Equal("Ready", await NextAsync(watch));
            await clerk.PutAsync(low, "after");
            Assert.Equal("Put after", await NextAsync(watch));
        }
    }

    [Fact]
    public async Task WatchesOfOtherKeys_Begin_WhileATransactionWaitsForAGroupWithoutMajority()
    {
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync(), holder = await running.ConnectAsync();
        IShardController controller = running.Controller(clerk);
        await controller.JoinAsync([new JoiningGroup(2, ["n3"])]);
        await controller.MoveAsync(Low, 1);
        await controller.MoveAsync(High, 2);
        await Eventually.Holds("all shards have moved", async () =>
            (await controller.GetMapAsync()).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target),
            Expected.NoResponse);
        (string locked, string other) = (Tag(Low) + "ann", Tag(Low) + "other");
        Txn transfer = Txn.Of(Do.Increment(locked, -1), Do.Increment(Tag(High) + "bob", 1));
        await holder.TransactAsync(transfer);
        Assert.Equal("-1", await clerk.GetStringAsync(locked));
        await Eventually.Holds("the first transfer has ended", async () => !await IsPreparedAsync(running));

        await running.Cluster.StopNodeAsync("n3", abrupt: true);
        _ = holder.TransactAsync(transfer);
        await Eventually.Holds("the transfer has locked its key", () => IsPreparedAsync(running));
        await holder.DisposeAsync();

        await clerk.PutAsync(other, "1");
        IWatch now = clerk.WatchKey(other);
        await using (IAsyncEnumerator<WatchEvent> events = now.GetAsyncEnumerator()) Assert.Equal("Ready", await NextAsync(events));
        await clerk.PutAsync(other, "2");
        await using IAsyncEnumerator<WatchEvent> state = clerk.WatchKey(other, WatchStart.State).GetAsyncEnumerator();
        Assert.Equal(("State 2", "Ready"), (await NextAsync(state), await NextAsync(state)));
        WatchRequest request = new() { Key = Encoding.UTF8.GetBytes(other), Continuation = now.Continuation };
        await using IAsyncEnumerator<WatchEvent> resumed = clerk.Watch(request).GetAsyncEnumerator();
        Assert.Equal(("Put 2", "Ready"), (await NextAsync(resumed), await NextAsync(resumed)));
        Assert.True(await IsPreparedAsync(running));
    }

    private static Task<bool> IsPreparedAsync(RunningCluster running) =>
        running.Cluster.GetServices("n1")!.GetRequiredService<NodeService>().Raft!.LookAsync(
            "g1", static (machine, _, _) => ((KeyValueStateMachine)machine).DescribeTransactions().Any(static open => open.Shard == Low));

    private static string Tag(ShardId shard) => Enumerable.Range(0, int.MaxValue)
        .Select(static i => FormattableString.Invariant($"{{t{i}}}"))
        .First(tag => ShardFunction.Default.Of(Encoding.UTF8.GetBytes(tag)) == shard);

    private static async Task<string> NextAsync(IAsyncEnumerator<WatchEvent> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return $"{watch.Current.Kind} {Encoding.UTF8.GetString(watch.Current.Value.Span)}".Trim();
    }
}
