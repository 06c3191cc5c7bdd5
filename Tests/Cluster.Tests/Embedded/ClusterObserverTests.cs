using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>Tests the data of the status page and <c>doctor</c>.</summary>
public sealed class ClusterObserverTests
{
    [Fact, Slow]
    public async Task Overview_FollowsLeadersMovesAndNodes()
    {
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync();
        EmbeddedCluster cluster = running.Cluster;
        ClusterObserver observer = new(
            () => cluster.Nodes.Select(node => cluster.GetServices(node.Node)).FirstOrDefault(static services => services is not null),
            () => [.. cluster.Nodes.Select(static node => new NodeOverview(node.Node, node.State.ToString(), null, node.Detail, null))],
            () => "n1", cluster: null, TimeProvider.System);
        for (int i = 0; i < 10; i++) await clerk.PutAsync($"k{i}", "v", TestContext.Current.CancellationToken);
        string leader = "";
        ClusterOverview all = null!;
        await Eventually.Holds("the overview names the leader", async () =>
        {
            all = await LookAsync(observer, static overview => overview.Jobs is not null
                && overview.Groups is [{ Name: "members" }, { Name: "ctl" }, { Name: "g1", Shards: 64 }]
                && overview.Nodes.All(static node => node.Details is not null) && !overview.Alarms.Any(static alarm => alarm.IsSerious));
            leader = await running.LeaderAsync();
            return all.Groups[2].Leader == leader;
        });
        Assert.Equal(["n1 Running", "n2 Running", "n3 Running"], all.Nodes.Select(static node => $"{node.Name} {node.State}"));
        Assert.True(all.Nodes.Sum(static node => node.Details!.Writes) >= 10);
        Assert.All(all.Nodes, static node => Assert.True(node.Details is { DiskFreeBytes: > 0, SyncUs: > 0, MemoryBytes: > 0 }));

        await cluster.StopNodeAsync(leader, abrupt: true);
        ClusterOverview two = await LookAsync(observer, overview => overview.Groups.All(group => group.Leader is not null && group.Leader != leader));
        Assert.Contains(two.Alarms, alarm => alarm.Kind == "node-down" && alarm.Text.Contains(leader, StringComparison.Ordinal));
        Assert.Contains(two.Groups[2].Replicas, replica => replica.Node == leader && replica.State == "Unreachable");
        await cluster.StartNodeAsync(leader);

        await running.Controller(clerk).JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])], TestContext.Current.CancellationToken);
        await LookAsync(observer, static overview => overview.Moves.Any(static move => move is { From: "g1", To: "g2" }));
        await LookAsync(observer, static overview => overview.Moves.Count == 0 && overview.Groups.Any(static group => group is { Name: "g2", Shards: 32 }));
    }

    [Fact]
    public async Task Readers_ShareASurvey_OnlyWithTheSameTimeout()
    {
        TaskCompletionSource answered = new();
        ClusterObserver observer = new(SurveyAsync, static () => null, TimeProvider.System);
        Task<ClusterOverview>[] looks = [observer.LookAsync(), observer.LookAsync(-1), observer.LookAsync(6), observer.LookAsync(999)];
        answered.SetResult();
        ClusterOverview[] overviews = await Task.WhenAll(looks);
        Assert.Same(overviews[0], overviews[1]);
        Assert.Equal([1000L, 1000, 6000, 30_000], overviews.Select(static overview => overview.ClockMs));

        async Task<ClusterOverview> SurveyAsync(TimeSpan timeout)
        {
            await answered.Task;
            return new ClusterOverview { Node = "n1", ClockMs = (long)timeout.TotalMilliseconds };
        }
    }

    [Fact]
    public void Alarms_NameWhatIsWrong()
    {
        NodeDetails good = new() { Node = "n1", ClockMs = 1_000_000, DiskFreeBytes = 50L << 30, DiskBytes = 100L << 30, FileLimit = 65536 };
        ReplicaOverview[] replicas = [new("n1", "Running", "Leader", 0, 1, 1, null), new("n2", "Running", "Follower", 0, 1, 1, null)];
        ClusterOverview fine = new()
        {
            Node = "n1", ClockMs = 1_000_000, Shards = 64, Nodes = [new("n1", "Running", null, null, good), new("n2", "Running", null, null, good with { Node = "n2" })],
            Groups = [new("g1", "n1", 3, 64, replicas)],
        };
        Assert.Empty(ClusterAlarm.Find(fine));
        Assert.Equal(["disk-space"], Kinds(With(good with { DiskFreeBytes = 500L << 20 })));
        Assert.Equal(["clock"], Kinds(With(good with { ClockMs = 990_000 })));
        Assert.Equal(["file-limit"], Kinds(With(good with { FileLimit = 1024 })));
        Assert.Equal(["slow-disk"], Kinds(With(good with { SyncP99Us = 80_000 })));
        Assert.Equal(["cpu-starved"], Kinds(With(good with { SyncP99Us = 80_000, CpuWaitPercent = 5 })));
        Assert.Equal(["cpu-starved"], Kinds(With(good with { CpuWaitPercent = 40 })));
        Assert.Equal(["cpu-starved"], Kinds(With(good with { CpuWaitPercent = 5, IsStarved = true })));
        Assert.Empty(Kinds(With(good with { CpuWaitPercent = 5 })));
        Assert.Equal(["node-failed"], Kinds(With(good with { Problem = "its log is corrupt" })));
        Assert.Equal(["no-leader"], Kinds(fine with { Groups = [fine.Groups[0] with { Leader = null }] }));
        Assert.Empty(Kinds(fine with { Groups = [.. fine.Groups, new("g2", null, 1, 0, replicas)] }));
        Assert.Equal(["single-copy"], Kinds(fine with { Groups = [fine.Groups[0] with { Replicas = replicas[..1] }] }));
        Assert.Equal(["no-controller"], Kinds(fine with { Shards = 0 }));
        Assert.Equal(["disk-full", "lag"], Kinds(fine with { Groups = [fine.Groups[0] with { Replicas = [replicas[0] with { State = "DiskFull" }, replicas[1] with { Lag = 20_000 }] }] }));

        // One of two clocks is no majority, so expiry waits.
        Assert.Equal(["node-down", "clock"], Kinds(fine with { Nodes = [fine.Nodes[0], new("n2", "Unreachable", null, null, null)] }));

        ClusterOverview With(NodeDetails details) => fine with { Nodes = [fine.Nodes[0], fine.Nodes[1] with { Details = details }] };
        static IEnumerable<string> Kinds(ClusterOverview overview) => ClusterAlarm.Find(overview).Select(static alarm => alarm.Kind);
    }

    [Theory]
    [InlineData(1_000, 900, 1_500, 0)]
    [InlineData(1_400, 900, 1_500, 0)]
    [InlineData(4_000, 900, 1_500, 2_500)]
    [InlineData(100, 900, 1_500, -800)]
    [InlineData(1_000, 900, 800, 100)]
    public void ClockOfAnotherNode_IsComparedWithTheTimeOfItsAnswer(long clock, long asked, long answered, long ahead) =>
        Assert.Equal(ahead, ClusterSurvey.AheadMs(clock, asked, answered));

    private static async Task<ClusterOverview> LookAsync(ClusterObserver observer, Func<ClusterOverview, bool> isExpected)
    {
        ClusterOverview? seen = null;
        await Eventually.Holds("the overview shows what has happened", async () => isExpected(seen = await observer.LookAsync()));
        return seen!;
    }
}
