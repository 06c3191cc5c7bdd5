using CsCheck;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>The verdict, and the other parts of an overview that the status page draws.</summary>
public sealed class VerdictTests
{
    private static readonly ClusterReports Healthy = ReportedCluster.Healthy();

    [Theory]
    [InlineData(1, "The next node failure can cause an outage.")]
    [InlineData(4, "1 node may fail.")]
    [InlineData(5, "2 nodes may fail.")]
    public void HealthyCluster_NamesItsReserve(int nodes, string reserve) =>
        Assert.Equal($"The store works. {reserve}", ReportedCluster.Healthy(nodes).Assess().Verdict.Text);

    [Theory]
    [InlineData(5000, "00:00:05 UTC (n2) and 00:01:05 UTC (n3)")]
    [InlineData(70_000, "00:01:05 UTC (n3) and 00:01:10 UTC (n2)")]
    [InlineData(65_400, "00:01:05 UTC")]
    public void LostMajority_IsOneCause_WithAllAlarmsAsItsEffects(long n2SinceMs, string times)
    {
        ClusterReports reports = Healthy.Stop("n2").Stop("n3").LoseMajority();
        ClusterOverview overview = Report(reports, new([], [new("n2", n2SinceMs), new("n3", 65_000)], [])).Assess();
        Assert.Equal(
            $"The store is down: n2 and n3 have not answered since {times}. Start one of them, or check the network.",
            overview.Verdict.Text);
        Assert.Equal(overview.Alarms.ToHashSet(), Assert.Single(overview.Verdict.Causes).Effects.ToHashSet());
    }

    [Fact]
    public void EmptyDisk_ExplainsTheMissingReserve() =>
        Assert.True(Healthy.EmptyDisk("n2").Assess().Verdict.Causes is [{ Kind: "no-vote", Effects: [{ Kind: "no-spare-vote" }] }]);

    [Fact]
    public void AnyFaults_LoseNoAlarm_AndAgreeWithTheStopCheck() => Gen.Int[0, 7].Array[2, 8].Sample(static faults =>
    {
        ClusterReports reports = ReportedCluster.Healthy(faults.Length + 1);
        foreach ((NodeOverview node, int fault) in reports.Nodes.Skip(1).Zip(faults)) reports = Damage(reports, node.Name, fault);
        int spare = 1 + faults.Count(static fault => fault > 3) - (((faults.Length + 1) / 2) + 1);
        ClusterOverview overview = (spare < 0 ? reports.LoseMajority() : reports).Assess();
        ClusterVerdict verdict = overview.Verdict;
        Assert.Equal((spare < 0, Math.Max(0, spare)), (verdict.Level == "down", verdict.MayFail));
        if (spare >= 0) Assert.Equal(spare > 0, overview.Needed().Length == 0);
        string[] shown = [.. verdict.Causes.SelectMany(static cause => cause.Effects.Select(static one => one.Text).Append(cause.Text))];
        Assert.All(overview.Alarms, alarm => Assert.Single(shown, alarm.Text));
    });

    [Theory]
    [InlineData("\n   at Orleans.Runtime.A.B`1.<C>d__1.Get(SiloAddress to) in /_/src/A.cs:line 99\n   at Orleans.D.E()")]
    [InlineData("    at Orleans.Runtime.A.Get[T](T to)    --- End of inner exception stack trace ---")]
    public void Alarm_HasNoStackTrace(string trace)
    {
        NodeOverview evicted = new("n3", "Evicted", null, $"System.IO.IOException: no route at 10.0.0.1 (eth0){trace}", null);
        ClusterOverview overview = (Healthy.Stop("n3") with { Nodes = [.. Healthy.Nodes.Take(2), evicted] }).Assess();
        Assert.Equal("Node n3 is not up (Evicted: no route at 10.0.0.1 (eth0)).", overview.OfKind("node-down")[0].Text);
    }

    [Theory]
    [InlineData(500, 50, true)]
    [InlineData(500, 400, false)]
    [InlineData(2, 0, false)]
    public void Shard_IsHot_OnlyFarAboveTheOthers(double load, double others, bool isHot)
    {
        ShardUse[] uses = [.. Enumerable.Range(0, 64).Select(shard => new ShardUse(shard, shard, 100, shard == 7 ? load : others))];
        IReadOnlyList<ShardOverview> map = Report(Healthy, new([], [], uses)).Assess().ShardMap;
        Assert.Equal(new ShardOverview(7, "g1", 7, 100, load, isHot), map[7]);
        Assert.DoesNotContain(map, static shard => shard.IsHot && shard.Shard != 7);
    }

    [Fact]
    public void Shards_OfAnEarlierProgram_HaveNoFigures() =>
        Assert.Equal(new ShardOverview(7, "g1", null, null, null, false), Healthy.Assess().ShardMap[7]);

    [Fact]
    public void SilentFollower_HasADownLink_AndTheLeadersViewOfItsLog()
    {
        GroupOverview group = Healthy.Stop("n3").ChangeMember("n2", static member => member with { IsActive = true })
            .ChangeMember("n3", static member => member with { MatchIndex = 40 }).Assess().Groups[^1];
        Assert.Equal([new DownLink("n1", "n3")], group.DownLinks);
        Assert.True(group.Replicas is [_, { Raft: { Term: 2, Leader: "n1", CommitIndex: 50_000 } }, { Raft: null, MatchIndex: 40 }]);
    }

    private static ClusterReports Damage(ClusterReports reports, string node, int fault) => fault switch
    {
        0 => reports.Stop(node),
        1 => reports.EmptyDisk(node),
        2 => reports.Change(node, static replica => replica with { State = "Failed" }),
        3 => reports.Change(node, static replica => replica with { DiskHangs = true }),
        _ => reports,
    };

    private static ClusterReports Report(ClusterReports reports, RecentRecords recent) => reports with
    {
        Nodes = [reports.Nodes[0] with { Details = new NodeDetails { Node = "n1", Recent = recent } }, .. reports.Nodes.Skip(1)],
    };
}
