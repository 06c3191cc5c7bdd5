using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>A node whose own process stalls waits longer for the others (decision 0068). All times are virtual.</summary>
public sealed class StallTests
{
    private const int StartMs = 10_000, ForgottenMs = 21_000, ShortStallMs = 200, UsualFailoverMs = 1_200;

    public static TheoryData<int> Seeds { get; } = [.. Enumerable.Range(1, 10)];

    [Theory, MemberData(nameof(Seeds))]
    public void ProcessesAtTheirCpuLimit_KeepTheirLeader(int seed)
    {
        Random random = new(seed);
        LivenessCluster cluster = new((ulong)seed, leases: seed % 2 == 0, pulses: seed % 3 == 0);
        cluster.Run(StartMs);
        Term term = cluster.Leader.Core("g1")!.Term;
        foreach (SimulatedNode node in cluster.Nodes) Stall(cluster, node, ShortStallMs);

        // Most stalls are short, but a full garbage collection outlasts the election timeout.
        for (int i = 0; i < 200; i++)
            Stall(cluster, cluster.Nodes[random.Next(3)], i % 10 == 0 ? random.Next(600, 1_500) : random.Next(60, ShortStallMs));

        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Core("g1")!.Term));
    }

    // No short stall warns the followers here, as under a load of reads, which leaves the garbage collector little to do.
    [Theory, MemberData(nameof(Seeds))]
    public void ThrottledProcesses_KeepTheirLeader_ThroughRareLongStalls(int seed)
    {
        Random random = new(seed);
        LivenessCluster cluster = new((ulong)seed, leases: seed % 2 == 0, pulses: seed % 3 == 0);
        cluster.Run(StartMs);
        Term term = cluster.Leader.Core("g1")!.Term;
        foreach (SimulatedNode node in cluster.Nodes) node.IsAtCpuLimit = true;

        for (int i = 0; i < 5; i++)
        {
            cluster.Run(ForgottenMs);
            Stall(cluster, cluster.Leader, random.Next(600, 2_000));
        }

        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Core("g1")!.Term));
    }

    [Theory]
    [InlineData(true, false, 2_200, 2_240 + UsualFailoverMs)]
    [InlineData(true, true, 0, UsualFailoverMs)]
    [InlineData(false, false, 0, UsualFailoverMs)]
    public void CpuLimit_DelaysAFailover_OnlyWhileItIsReached_AndNotAfterACrash(bool lasts, bool hasEnded, int leastMs, int mostMs)
    {
        LivenessCluster cluster = new(1, pulses: false);
        foreach (SimulatedNode node in cluster.Nodes) node.IsAtCpuLimit = true;
        cluster.Run(2 * StartMs);
        foreach (SimulatedNode node in cluster.Nodes) node.IsAtCpuLimit = lasts;
        cluster.Run(ForgottenMs);
        SimulatedNode old = cluster.Leader;
        foreach (SimulatedNode node in cluster.Nodes) node.KnownDown = hasEnded ? old.Name : null;

        old.Pause();

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, leastMs, mostMs);
    }

    [Theory]
    [InlineData(false, 0, 280)]
    [InlineData(true, 0, 280 + 2_240)]
    [InlineData(false, 5_000, 280 + 5_000)]
    public void ReportedTimeout_IncludesTheWaitForTheOwnProcess(bool isAtCpuLimit, int congestionMs, int expectedMs)
    {
        LivenessCluster cluster = new(1, pulses: false);
        foreach (SimulatedNode node in cluster.Nodes) (node.IsAtCpuLimit, node.CongestionMs) = (isAtCpuLimit, congestionMs);

        cluster.Run(2 * StartMs);

        Assert.All(cluster.Nodes, node => Assert.Equal(expectedMs, node.Raft!.CurrentElectionMs));
    }

    // The leader's first stall of a peak comes before any follower has stalled or been throttled.
    [Theory, MemberData(nameof(Seeds))]
    public void SmallContainers_KeepTheirLeader_WhenAPeakBegins(int seed)
    {
        Random random = new(seed);
        LivenessCluster cluster = InContainers(seed, cores: 0.14);
        Term term = cluster.Leader.Core("g1")!.Term;

        for (int i = 0; i < 5; i++)
        {
            cluster.Run(ForgottenMs);
            Stall(cluster, cluster.Leader, random.Next(600, 1_800));
        }

        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Core("g1")!.Term));
    }

    [Theory]
    [InlineData(double.PositiveInfinity, 280)]
    [InlineData(2, 280)]
    [InlineData(1, 280)]
    [InlineData(0.5, 560)]
    [InlineData(0.25, 1_120)]
    [InlineData(0.01, 280 + 2_240)]
    public void Timeout_GrowsWithALimitBelowOneCore_UpToItsBound(double cores, int expectedMs) =>
        Assert.All(InContainers(seed: 1, cores).Nodes, node => Assert.Equal(expectedMs, node.Raft!.CurrentElectionMs));

    [Theory]
    [InlineData(false, 1_000, 840 + UsualFailoverMs)]
    [InlineData(true, 0, 700)]
    public void SmallContainers_ReplaceAFrozenLeaderLater_ButNotOneWhoseProcessHasEnded(bool hasEnded, int leastMs, int mostMs)
    {
        LivenessCluster cluster = InContainers(seed: 1, cores: 0.25);
        SimulatedNode old = cluster.Leader;
        foreach (SimulatedNode node in cluster.Nodes) node.KnownDown = hasEnded ? old.Name : null;

        old.Pause();

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, leastMs, mostMs);
    }

    // A request may make a tick due while the loop's thread still sleeps. Each node then ticks late, although nothing has stalled.
    [Theory, MemberData(nameof(Seeds))]
    public void OccasionalWrites_AreNoStalls(int seed)
    {
        Random random = new(seed);
        LivenessCluster cluster = new((ulong)seed, pulses: seed % 2 == 0);
        cluster.Run(StartMs);

        for (int i = 0; i < 200; i++)
        {
            cluster.Leader.Submit("g1", isQuery: false, RaiseVersion.Encode(4), static _ => { });
            cluster.Run(random.Next(1, 200));
            Assert.All(cluster.Nodes, static node => Assert.Equal(0, ((NodeLoop)node.Raft!.Loop).Clock.ExtensionTicks));
        }
    }

    [Theory, MemberData(nameof(Seeds))]
    public void LeaderWhoseProcessHasEnded_IsReplacedAsQuicklyAsEver(int seed)
    {
        LivenessCluster cluster = AfterStalls(seed);
        SimulatedNode old = cluster.Leader;
        foreach (SimulatedNode node in cluster.Nodes) node.KnownDown = old.Name;

        old.Crash(UnsyncedFate.Kept);

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, UsualFailoverMs);
    }

    [Theory]
    [InlineData(0, 2_200, 2_240 + UsualFailoverMs)]
    [InlineData(ForgottenMs, 0, UsualFailoverMs)]
    public void FrozenLeader_IsReplacedLater_UntilTheStallsAreForgotten(int calmMs, int leastMs, int mostMs)
    {
        LivenessCluster cluster = AfterStalls(seed: 1);
        cluster.Run(calmMs);
        SimulatedNode old = cluster.Leader;

        old.Pause();

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, leastMs, mostMs);
    }

    private static LivenessCluster InContainers(int seed, double cores)
    {
        LivenessCluster cluster = new((ulong)seed, leases: seed % 2 == 0, pulses: seed % 3 == 0);
        foreach (SimulatedNode node in cluster.Nodes) node.CpuCores = cores;
        cluster.Run(2 * StartMs);
        return cluster;
    }

    // A node forgets the stalls of its start. These come later, and are too short for the adaptive timeout to notice.
    private static LivenessCluster AfterStalls(int seed)
    {
        LivenessCluster cluster = new((ulong)seed, pulses: false);
        cluster.Run(StartMs);
        foreach (SimulatedNode node in cluster.Followers) Stall(cluster, node, ShortStallMs);
        return cluster;
    }

    private static void Stall(LivenessCluster cluster, SimulatedNode node, int ms)
    {
        node.Pause();
        cluster.Run(ms);
        node.Resume();
        cluster.Run(100);
    }
}
