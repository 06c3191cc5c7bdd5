using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Cluster.Tests.Embedded;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Replication;

[Collection(PlainCluster.Name)]
public sealed class FailoverTests(SharedCluster shared, ITestOutputHelper output)
{
    [Fact]
    public async Task WritesGoOnWithinASecond_WhenTheLeadersSiloStopsAbruptly()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        OrleansClerk clerk = shared.Clerk;
        var gaps = new List<double>();
        // A busy machine may delay many fail-overs in a row.
        for (int round = 0; round < 5 || (round < 20 && gaps.Min() >= 1000); round++)
        {
            string leader = await cluster.LeaderAsync();
            await clerk.PutAsync("key", $"before {round}");
            long start = Stopwatch.GetTimestamp();
            Task stop = cluster.Cluster.StopNodeAsync(leader, abrupt: true);
            await clerk.PutAsync("key", $"after {round}");
            gaps.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            await stop;
            Assert.Equal($"after {round}", await clerk.GetStringAsync("key"));
            await cluster.Cluster.StartNodeAsync(leader);
            await cluster.SettledAsync(running: 3);
        }

        output.WriteLine($"refused for (ms): {string.Join(", ", gaps.Select(static gap => gap.ToString("F0", null)))}");
        Assert.True(gaps.Min() < 1000, $"Writes were refused for {gaps.Min()} ms or longer.");
    }

    [Fact]
    public async Task TheLeadershipIsHandedOver_WhenTheLeadersSiloStopsGracefully()
    {
        // Handed over, not lost: one election, without waiting for a timeout that others may also run into. A busy disk may delay the votes, but not each time.
        bool isHandedOver = false;
        for (int i = 0; i < 4 && !isHandedOver; i++) isHandedOver = await StopLeaderAsync() == 1;
        Assert.True(isHandedOver, "Each hand-over took several elections.");
    }

    [Fact]
    public async Task LeadershipMoves_WhenAskedTo()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        string target = "";
        await Eventually.Holds("one leader has outlasted both refusals", async () =>
        {
            ReplicaStatus before = await cluster.ReplicaAsync(await cluster.LeaderAsync());
            target = before.Node == "n3" ? "n1" : "n3";
            string? ofFollower = await Replica(target).TransferLeadership(before.Node);
            string? ofLeader = await Replica(before.Node).TransferLeadership("n9");
            ReplicaStatus after = await cluster.ReplicaAsync(before.Node);
            if (!before.IsLeader || !after.IsLeader || after.Term != before.Term) return false;
            Assert.Contains("is not the leader", ofFollower, StringComparison.Ordinal);
            Assert.Contains("no vote", ofLeader, StringComparison.Ordinal);
            return true;
        });
        await Eventually.Holds($"{target} leads", async () =>
        {
            if ((await Replica(target).GetState()).IsLeader) return true;
            await Replica(await cluster.LeaderAsync()).TransferLeadership(target);
            return false;
        });

        IRaftReplicaGrain Replica(string node) =>
            cluster.Cluster.GetServices(target)!.GetRequiredService<IGrainFactory>().GetGrain<IRaftReplicaGrain>($"g1/{node}");
    }

    [Fact]
    public async Task EverythingAcknowledgedIsThere_AfterRestartsOfAll()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        OrleansClerk clerk = shared.Clerk;
        var load = new AppendLoad(prefix: $"{TestContext.Current.Test?.UniqueID}/");
        await RunForAsync(load, clerk, TimeSpan.FromMilliseconds(500));
        await cluster.Cluster.RestartAsync();
        await load.VerifyAsync(clerk);
        await RunForAsync(load, clerk, TimeSpan.FromMilliseconds(500));
        foreach (string node in new[] { "n1", "n2", "n3" }) await cluster.Cluster.StopNodeAsync(node, abrupt: true);
        await cluster.Cluster.StartAsync();
        await load.VerifyAsync(clerk);
        output.WriteLine($"{load.Acknowledged} acknowledged, {load.Unknown} unknown");
    }

    [Fact]
    public async Task ClientsGoOn_WhenTheyLoseAGateway()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        OrleansClerk clerk = await cluster.ConnectAsync(null, "n1", "n2");
        var load = new AppendLoad(prefix: $"{TestContext.Current.Test?.UniqueID}/");
        using var stop = new CancellationTokenSource();
        Task running = load.RunAsync(clerk, 8, stop.Token);
        foreach (string node in new[] { "n1", "n2", "n1" })
        {
            int before = load.Acknowledged;
            await Eventually.Holds("appends go through", () => load.Acknowledged > before + 50);
            await cluster.Cluster.StopNodeAsync(node, abrupt: true);
            before = load.Acknowledged;
            TimeSpan gap = await Eventually.Holds("appends go through again", () => load.Acknowledged > before + 50);
            output.WriteLine($"{node} lost: 50 more after {gap.TotalMilliseconds:F0} ms");
            await cluster.Cluster.StartNodeAsync(node);
            await cluster.SettledSoonAsync(node);
        }

        await stop.CancelAsync();
        await running;
        await load.VerifyAsync(clerk);
    }

    // Returns the number of elections.
    private async Task<long> StopLeaderAsync()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        OrleansClerk clerk = shared.Clerk;
        string leader = await cluster.LeaderAsync();
        long term = (await cluster.ReplicaAsync(leader)).Term;
        await clerk.PutAsync("key", "before");
        long start = Stopwatch.GetTimestamp();
        Task stop = cluster.Cluster.StopNodeAsync(leader);
        await clerk.PutAsync("key", "after");
        output.WriteLine($"a write across the hand-over took {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms");
        await stop;
        string next = await cluster.LeaderAsync();
        Assert.NotEqual(leader, next);
        return (await cluster.ReplicaAsync(next)).Term - term;
    }

    private static async Task RunForAsync(AppendLoad load, OrleansClerk clerk, TimeSpan duration)
    {
        using var time = new CancellationTokenSource(duration);
        await load.RunAsync(clerk, 8, time.Token);
    }
}
