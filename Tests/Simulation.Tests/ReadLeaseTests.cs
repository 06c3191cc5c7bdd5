using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Reads under a leader's lease, in the situations that the random faults reach too seldom.</summary>
public sealed class ReadLeaseTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Read_SendsNoMessage_AlsoAfterALongIdleTime(bool pulses)
    {
        LivenessCluster cluster = new(leases: true, pulses: pulses);
        for (int i = 0; i < 50; i++)
        {
            cluster.Run(173);
            List<OutcomeStatus> outcome = LivenessCluster.Read(cluster.Leader);
            cluster.World.RunUntil(cluster.World.NowUs + World.HopUs);
            Assert.Equal([OutcomeStatus.Ok], outcome);
        }
    }

    [Fact]
    public void Read_TakesARound_ByDefault_AndWhileTheFollowersLackTheOption()
    {
        LivenessCluster plain = new(), mixed = new(leases: true);
        SimulatedNode leader = mixed.Leader;
        foreach (SimulatedNode follower in mixed.Followers)
        {
            follower.Options = follower.Options with { LeaseReads = false };
            mixed.Restart(follower);
            mixed.Run(1_000);
        }

        Assert.Same(leader, mixed.Leader);
        foreach (LivenessCluster cluster in (LivenessCluster[])[plain, mixed])
        {
            List<OutcomeStatus> outcome = LivenessCluster.Read(cluster.Leader);
            Assert.Equal(2, cluster.Count(5).Requests);
            Assert.Equal([OutcomeStatus.Ok], outcome);
        }
    }

    [Fact]
    public void SuspendedLeader_AnswersNoRead_WhenItWakesAfterItsSuccessorsElection()
    {
        LivenessCluster cluster = new(leases: true);
        SimulatedNode old = cluster.Leader;
        old.Pause();
        cluster.AwaitSuccessorOf(old);
        cluster.Loses = packet => packet.From == old.Name || packet.To == old.Name;
        List<OutcomeStatus> outcome = LivenessCluster.Read(old);
        old.Resume();
        cluster.Run(2_000);
        Assert.Equal([OutcomeStatus.NotLeader], outcome);
    }

    [Fact]
    public void IsolatedLeader_AnswersReadsAtOnce_ButOnlyBeforeItsSuccessorsElection()
    {
        LivenessCluster cluster = new(leases: true);
        (SimulatedNode old, SimulatedNode[] others) = (cluster.Leader, cluster.Followers);
        cluster.Loses = packet => packet.From == old.Name || packet.To == old.Name;
        int answers = 0;
        for (int ms = 0; ms < 3_000; ms++)
        {
            cluster.Run(1);
            if (old.Raft!.TryQueryAtOnce("g1", incarnation: 0, EngineTests.GetOf("k")) is null) continue;
            Assert.Same(old, cluster.Leader);
            answers++;
        }

        // The lease ends before the leader steps down.
        Assert.InRange(answers, 1, 0.8 * old.Raft!.Options.PromiseMs);
        Assert.Contains(cluster.Leader, others);
    }

    // The leader reaches one follower only. The other one campaigns all the time, and needs just that follower's vote.
    [Theory, Slow]
    [InlineData("slow leader, fast voters")]
    [InlineData("voter restarts")]
    [InlineData("voter learns a later term")]
    public void Lease_EndsBeforeTheNextElection(string situation)
    {
        for (ulong seed = 1; seed <= 40; seed++)
        {
            LivenessCluster cluster = new(seed, leases: true, pulses: seed % 2 == 0);
            (SimulatedNode old, SimulatedNode voter, SimulatedNode rival) = (cluster.Leader, cluster.Followers[0], cluster.Followers[1]);
            (old.ClockRate, voter.ClockRate, rival.ClockRate) = (900_000, 1_100_000, 1_100_000);
            cluster.Loses = packet => Joins(packet, old, rival);
            if (situation == "voter learns a later term") TellLaterTerm(rival, voter);
            cluster.Run(1_000 + (int)(seed * 7));
            Assert.True(HoldsLease(old));

            bool isCheckupHeard = situation == "voter restarts";
            cluster.Loses = packet => (packet.From == old.Name || packet.To == old.Name)
                && !(isCheckupHeard && packet.Message == MessageKind.Checkup);
            if (isCheckupHeard) cluster.Restart(voter);
            if (situation == "voter learns a later term") TellLaterTerm(voter, rival);
            cluster.AwaitSuccessorOf(old);
            Assert.False(HoldsLease(old), $"seed {seed}");
        }
    }

    [Fact]
    public void Lease_EndsForTheTerm_WhenTheOrderToCampaignIsDelayed()
    {
        LivenessCluster cluster = new(leases: true);
        SimulatedNode old = cluster.Leader;
        cluster.DelayUs = static packet =>
            packet is { Kind: PacketKind.RaftRequest, Message: MessageKind.TimeoutNow } ? 2_000_000 : World.HopUs;
        cluster.Loses = packet => packet.To == old.Name && packet.Message == MessageKind.RequestVote;
        _ = old.Raft!.TransferLeadershipAsync("g1", cluster.Followers[0].Name);
        cluster.Run(1_900);
        Assert.Same(old, cluster.Leader);
        cluster.AwaitSuccessorOf(old);
        Assert.Equal(RaftRole.Leader, old.Core("g1")!.Role);
        Assert.False(HoldsLease(old));
    }

    [Fact]
    public void BootClock_AdvancesLikeTheMonotonicClock()
    {
        (TimeSpan before, long start) = (BootClock.Now(), TimeProvider.System.GetTimestamp());
        TimeSpan elapsed;
        while ((elapsed = TimeProvider.System.GetElapsedTime(start)) < TimeSpan.FromMilliseconds(2)) Thread.Yield();
        Assert.True(BootClock.Now() - before >= elapsed - TimeSpan.FromMicroseconds(1));
        Assert.InRange(before, TimeSpan.Zero, TimeSpan.FromDays(10_000));
    }

    private static bool HoldsLease(SimulatedNode node) => node.ReplicaOf("g1")!.Lease.IsHeld;

    private static bool Joins(Packet packet, SimulatedNode one, SimulatedNode other) =>
        (packet.From == one.Name && packet.To == other.Name) || (packet.From == other.Name && packet.To == one.Name);

    // Any message but a request for a vote makes a follower adopt a later term, and forget its leader.
    private static void TellLaterTerm(SimulatedNode node, SimulatedNode from)
    {
        RaftCore core = node.Core("g1")!;
        RaftMessage message = new() { Kind = MessageKind.ReadIndex, From = from.Core("g1")!.Self, To = core.Self, Term = core.Term.Next };
        _ = node.Raft!.HandleAsync("g1", MessageCodec.Encode(node.Options.ClusterId, core.Group, message));
    }
}
