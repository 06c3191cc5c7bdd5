using Quorleans.Raft;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Messages that wait in a node's own process are no silence (decision 0083). All times are virtual.</summary>
public sealed class CongestionTests
{
    private const int ExtensionMs = 8_000;

    public static TheoryData<int> Seeds { get; } = [.. Enumerable.Range(1, 10)];

    [Theory, MemberData(nameof(Seeds))]
    public void CongestedNodes_KeepTheirLeader(int seed)
    {
        Random random = new(seed);
        LivenessCluster cluster = new((ulong)seed, leases: seed % 2 == 0, pulses: false);
        Term term = cluster.Leader.Core("g1")!.Term;
        foreach (SimulatedNode node in cluster.Nodes) node.CongestionMs = ExtensionMs;

        // In each wave, no message arrives until the queues have drained.
        for (int wave = 0; wave < 5; wave++)
        {
            int waveMs = random.Next(1_000, 7_000);
            long endUs = cluster.World.NowUs + (waveMs * 1000L);
            cluster.DelayUs = _ => Math.Max(World.HopUs, endUs - cluster.World.NowUs);
            cluster.Run(waveMs + 200);
        }

        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Core("g1")!.Term));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void LeaderThatIsKnownToBeDown_IsReplacedAsQuicklyAsEver(int seed)
    {
        LivenessCluster cluster = new((ulong)seed);
        SimulatedNode old = cluster.Leader;
        foreach (SimulatedNode node in cluster.Nodes) (node.CongestionMs, node.KnownDown) = (ExtensionMs, old.Name);

        old.Crash(UnsyncedFate.Kept);

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, 1_200);
    }

    [Fact]
    public void FrozenLeader_IsReplacedAfterTheExtension()
    {
        LivenessCluster cluster = new();
        SimulatedNode old = cluster.Leader;
        foreach (SimulatedNode node in cluster.Nodes) node.CongestionMs = ExtensionMs;

        old.Pause();

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, ExtensionMs, ExtensionMs + 1_200);
    }

    [Fact]
    public void LeaderThatAloneIsCongested_IsReplacedAsQuicklyAsEver()
    {
        LivenessCluster cluster = new(pulses: false);
        SimulatedNode old = cluster.Leader;
        old.CongestionMs = ExtensionMs;

        cluster.Loses = packet => packet.From == old.Name || packet.To == old.Name;

        Assert.InRange(cluster.AwaitSuccessorOf(old).TotalMilliseconds, 0, 1_200);
    }
}
