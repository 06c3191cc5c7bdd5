using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Slow is not dead (decision 0068). All times are virtual.</summary>
public sealed class AdaptiveTimeoutTests
{
    [Theory]
    [InlineData(1ul, false)]
    [InlineData(2ul, true)]
    public void LongRoundTrips_NeedNoTuning(ulong seed, bool leases)
    {
        Random random = new((int)seed);
        LivenessCluster cluster = new(seed, leases) { DelayUs = _ => random.Next(250_000, 450_000) };
        cluster.Leader.Crash(UnsyncedFate.Kept);
        cluster.Run(20_000);
        Term term = TermOf(cluster);
        for (int i = 0; i < 30; i++)
        {
            List<OutcomeStatus> read = LivenessCluster.Read(cluster.Leader);
            cluster.Run(4_000);
            Assert.Equal([OutcomeStatus.Ok], read);
        }

        Assert.Equal(term, TermOf(cluster));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void StarvedNodes_KeepTheirLeader_AndFailOverQuicklyWhenCalm(int seed)
    {
        LivenessCluster cluster = new((ulong)seed);
        Random random = new(seed);
        Starve(cluster, random, turns: 60);
        Term term = TermOf(cluster);
        Starve(cluster, random, turns: 300);
        Assert.Equal(term, TermOf(cluster));
        Assert.Contains(cluster.Nodes, static node => ((NodeLoop)node.Raft!.Loop).Clock.AdaptiveTimeout.Multiplier > 1);

        cluster.Run(25_000);
        Assert.All(cluster.Nodes, static node => Assert.Equal(280, node.Raft!.CurrentElectionMs));
        SimulatedNode old = cluster.Leader;
        old.Crash(UnsyncedFate.Kept);
        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, 600);
    }

    [Fact]
    public void SlowStart_DelaysNoLaterFailover()
    {
        LivenessCluster cluster = new();
        Starve(cluster, new Random(1), turns: 10);
        cluster.Run(10_000);
        SimulatedNode old = cluster.Leader;
        old.Crash(UnsyncedFate.Kept);
        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, 600);
    }

    [Fact]
    public void CrashInAStarvedCluster_IsStillNoticed()
    {
        LivenessCluster cluster = new();
        Starve(cluster, new Random(1), turns: 60);
        SimulatedNode old = cluster.Leader;
        old.Crash(UnsyncedFate.Kept);
        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalSeconds, 0, 5);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void NodesThatLackCpu_OutlastTheirLeadersLongPauses_ButNotItsCrash(int seed)
    {
        LivenessCluster cluster = new((ulong)seed);
        ReportLateWakeUps(cluster);
        Starve(cluster, new Random(seed), turns: 40);
        PauseLeader(cluster, pauseMs: 1_500, thenMs: 1_000);
        Term term = TermOf(cluster);
        for (int i = 0; i < 4; i++) PauseLeader(cluster, pauseMs: 6_000, thenMs: 30_000);
        Assert.Equal(term, TermOf(cluster));
        Assert.All(cluster.Followers, static node => Assert.True(node.Raft!.IsStarved));
        Assert.All(cluster.Followers, static node => Assert.Equal(24 * 280, node.Raft!.CurrentElectionMs));

        SimulatedNode old = cluster.Leader;
        old.Crash(UnsyncedFate.Kept);

        // The bound is that of the first election. With seed 2, both followers campaign in the same tick, so a second one follows.
        bool HasElection() => cluster.Nodes.Any(node => node != old && node.Core("g1")!.Term > term);
        Assert.True(cluster.World.RunUntil(HasElection, TimeSpan.FromSeconds(9.1)));
        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalSeconds, 0, 4.5);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public void LackOfCpu_WithoutRecentSilences_DelaysNoFailover(int earlierTurns)
    {
        LivenessCluster cluster = new();
        ReportLateWakeUps(cluster);
        Starve(cluster, new Random(1), earlierTurns);
        cluster.Run(65_000);
        SimulatedNode old = cluster.Leader;
        old.Crash(UnsyncedFate.Kept);
        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, 600);
    }

    [Fact]
    public void LackOfCpu_CountsForAMinuteAfterTheLastLateWakeUps()
    {
        LivenessCluster cluster = new();
        ReportLateWakeUps(cluster);
        Starve(cluster, new Random(1), turns: 40);
        PauseLeader(cluster, pauseMs: 1_500, thenMs: 1_000);
        foreach (SimulatedNode node in cluster.Nodes) node.ReportCpuWaits(new CpuWaits());
        cluster.Run(40_000);
        Term term = TermOf(cluster);
        PauseLeader(cluster, pauseMs: 6_000, thenMs: 20_000);
        Assert.Equal(term, TermOf(cluster));

        PauseLeader(cluster, pauseMs: 6_000, thenMs: 1_000);
        Assert.NotEqual(term, TermOf(cluster));
    }

    private static void ReportLateWakeUps(LivenessCluster cluster)
    {
        CpuWaits waits = new();
        for (int i = 0; i < 10; i++) waits.Add(planned: TimeSpan.FromMilliseconds(50), actual: TimeSpan.FromMilliseconds(120));
        foreach (SimulatedNode node in cluster.Nodes) node.ReportCpuWaits(waits);
    }

    private static void PauseLeader(LivenessCluster cluster, int pauseMs, int thenMs)
    {
        SimulatedNode leader = cluster.Leader;
        leader.Pause();
        cluster.Run(pauseMs);
        leader.Resume();
        cluster.Run(thenMs);
    }

    private static Term TermOf(LivenessCluster cluster) => cluster.Leader.Core("g1")!.Term;

    // In each turn, one node gets no processor.
    private static void Starve(LivenessCluster cluster, Random random, int turns)
    {
        for (int i = 0; i < turns; i++)
        {
            SimulatedNode node = cluster.Nodes[random.Next(3)];
            node.Pause();
            cluster.Run(random.Next(100, 700));
            node.Resume();
            cluster.Run(20);
        }
    }
}
