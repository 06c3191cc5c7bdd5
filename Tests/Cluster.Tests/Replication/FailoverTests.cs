using Quorleans.Clerk;
using Quorleans.Cluster.Tests.Embedded;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Replication;

[Collection(PlainCluster.Name)]
[Slow]
public sealed class FailoverTests(SharedCluster shared, ITestOutputHelper output)
{
    [Fact]
    public async Task WritesGoOn_WithoutWaitingForATimeoutOfTheClerk_WhenTheLeadersSiloStopsAbruptly()
    {
        RunningCluster cluster = await shared.AllUpAsync();
        OrleansClerk clerk = await cluster.ConnectAsync(static options => options.AttemptTimeout = options.OperationTimeout);
        await clerk.PutAsync("key", "before");
        ReplicaStatus before = await cluster.ReplicaAsync(await cluster.LeaderAsync());
        await Task.WhenAll(cluster.Cluster.StopNodeAsync(before.Node, abrupt: true), clerk.AppendAsync("key", ", during"));
        await clerk.AppendAsync("key", " and after");
        Assert.Equal("before, during and after", await clerk.GetStringAsync("key"));
        Assert.True((await cluster.ReplicaAsync(await cluster.LeaderAsync())).Term > before.Term);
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

    private static async Task RunForAsync(AppendLoad load, OrleansClerk clerk, TimeSpan duration)
    {
        using var time = new CancellationTokenSource(duration);
        await load.RunAsync(clerk, 8, time.Token);
    }
}
