using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Idle groups send no heartbeats, and still notice each failure as soon as with them.</summary>
public sealed class QuietGroupTests
{
    [Theory, Slow]
    [InlineData(1)]
    [InlineData(30)]
    public void IdleGroups_SendNoRequests_AndTheirNumberDoesNotAddPulses(int groups)
    {
        LivenessCluster cluster = new(groups: groups);
        Term term = cluster.Leader.Core("g1")!.Term;
        (long requests, long pulses) = cluster.Count(8_000);
        Assert.Equal(0, requests);
        Assert.InRange(pulses, 2 * 2 * 99, 6 * 2 * 101);
        Assert.Equal(term, cluster.Leader.Core("g1")!.Term);
        Assert.All(cluster.Leader.Core("g1")!.DescribeMembers(), static member => Assert.True(member.IsActive));
    }

    [Fact]
    public void Reads_AndARestartedFollower_WakeAGroupOnlyForAMoment()
    {
        LivenessCluster cluster = new();
        SimulatedNode leader = cluster.Leader;
        List<OutcomeStatus>[] outcomes = [LivenessCluster.Read(leader), LivenessCluster.Read(cluster.Followers[0], onFollower: true)];
        cluster.Restart(cluster.Followers[1]);
        cluster.Run(1_000);
        Assert.All(outcomes, static outcome => Assert.Equal([OutcomeStatus.Ok], outcome));
        Assert.Equal(0, cluster.Count(2_000).Requests);
        Assert.All(cluster.Nodes, node => Assert.Equal(leader.Core("g1")!.Self, node.Core("g1")!.Leader));
    }

    [Theory, Slow]
    [InlineData("dies")]
    [InlineData("restarts at once")]
    [InlineData("loses only this replica")]
    public void Failover_IsAsFastAsWithHeartbeats(string fault)
    {
        double MeanMs(bool pulses) => Enumerable.Range(1, 60).Average(seed =>
        {
            LivenessCluster cluster = new((ulong)seed, pulses: pulses, groups: 6);
            (SimulatedNode old, TimeSpan began) = (cluster.Leader, cluster.World.Now);
            Term term = old.Core("g1")!.Term;
            if (fault == "dies") old.Crash(UnsyncedFate.Kept);
            else if (fault == "restarts at once") cluster.Restart(old);
            else old.ReplicaOf("g1")!.Fail("a test");
            bool IsSuccessor(SimulatedNode node) => node.Core("g1") is { Role: RaftRole.Leader } core && core.Term > term;
            Assert.True(cluster.World.RunUntil(() => cluster.Nodes.Any(IsSuccessor), TimeSpan.FromSeconds(5)));
            return (cluster.World.Now - began).TotalMilliseconds;
        });

        // Virtual time. The election timeouts are random, so the means of two samples differ by some milliseconds.
        Assert.InRange(MeanMs(pulses: true) - MeanMs(pulses: false), -60, 60);
    }

    [Fact]
    public void LostPulses_BringTheHeartbeatsBack_WithoutAnElection()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            LivenessCluster cluster = new(seed);
            Term term = cluster.Leader.Core("g1")!.Term;
            cluster.Loses = static packet => packet.Kind == PacketKind.Pulse;
            Assert.InRange(cluster.Count(2_000).Requests, 2 * 22, 2 * 26);
            cluster.Loses = static _ => false;
            cluster.Run(500);
            Assert.Equal((0, term), (cluster.Count(1_000).Requests, cluster.Leader.Core("g1")!.Term));
        }
    }

    [Theory]
    [InlineData("the leader")]
    [InlineData("a follower")]
    [InlineData("a follower that may answer")]
    public void LeaderWhoseSiloHangs_IsReplaced_WhenAClientAsks(string asked)
    {
        LivenessCluster cluster = new();
        SimulatedNode old = cluster.Leader;
        cluster.Loses = packet => packet.Kind != PacketKind.Pulse && (packet.From == old.Name || packet.To == old.Name);
        cluster.Run(2_000);
        LivenessCluster.Read(asked == "the leader" ? old : cluster.Followers[0], onFollower: asked == "a follower that may answer");
        Assert.InRange(cluster.AwaitSuccessorOf(old), TimeSpan.Zero, TimeSpan.FromSeconds(1.3));
    }

    [Fact]
    public void LogTime_ContinuesOverAFailover_AfterAQuietMinute()
    {
        LivenessCluster cluster = new();
        cluster.Run(60_000);
        SimulatedNode old = cluster.Leader;
        long before = old.Core("g1")!.Now.Milliseconds;
        old.Crash(UnsyncedFate.Kept);
        cluster.AwaitSuccessorOf(old);
        Assert.InRange(cluster.Leader.Core("g1")!.Now.Milliseconds - before, -100, 100);
    }
}
