using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Slow is not dead (decision 0068). All times are virtual.</summary>
public sealed class PatienceTests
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

        cluster.Run(25_000);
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
