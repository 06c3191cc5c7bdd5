using Quorleans.Clerk;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Writes that need a damaged block, in groups that have no majority without the damaged replica. Version 4 has no repairs.
public sealed partial class EngineTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void OneOfTwoVoters_ThatCannotApplyAnEntry_KeepsVotingUntilItIsRemoved(bool isLeader, bool restarts)
    {
        Start(nodes: 2, version: 4, scrubSeconds: isLeader ? null : 4);
        SimulatedNode damaged = OverwriteDamagedKeys(isLeader);
        if (restarts)
        {
            foreach (SimulatedNode node in _cluster.Nodes) node.Crash(UnsyncedFate.Random);
            _cluster.Start();
            Write(0, 50);
        }

        ReadAll();
        Assert.NotSame(damaged, Leader);
        Assert.Null(damaged.Failure("g1"));
        Assert.Contains($"remove-replica g1 {damaged.Name}", damaged.ReplicaOf("g1")!.Damage, StringComparison.Ordinal);
        ClerkReply? read = null;
        damaged.Submit("g1", isQuery: true, GetOf("k1"), reply => read = reply, onFollower: true);
        Assert.True(_world.RunUntil(() => read is not null, Limit));
        Assert.Equal(OutcomeStatus.Unavailable, read!.Value.Status);

        Change(new MembershipChange { Remove = [damaged.Core("g1")!.Self], Expected = default });
        Assert.True(_world.RunUntil(() => damaged.Core("g1") is null, Limit));
        AddVoter(damaged);
        Write(0, 50);
        Settle();
    }

    [Fact]
    public void OneOfTwoVoters_ThatCannotApplyAnEntry_StopsOnlyAfterAThirdVoterHasJoined()
    {
        Start(nodes: 2, version: 4, spares: 1);
        SimulatedNode damaged = OverwriteDamagedKeys(isLeader: false);

        // The joint configuration needs this vote, and lasts over several checks of the damage.
        damaged.DiskTimes.SyncUs = 3_000_000;
        _world.AfterEvent = () => Assert.False(damaged.Failure("g1") is not null && damaged.Core("g1")!.Membership.IsJoint);
        AddVoter(_cluster.Nodes[2]);
        Assert.True(_world.RunUntil(() => damaged.Failure("g1") is not null, Limit));
        Write(0, 50);
        ReadAll();
    }

    [Fact]
    public void OneOfTwoVoters_ThatCannotApplyAnEntry_StopsTheWritesBeforeItsLogFillsTheMemory()
    {
        const long budget = 4_000_000;
        Start(nodes: 2, version: 4, timeoutSeconds: 5, budgetBytes: budget);
        SimulatedNode damaged = OverwriteDamagedKeys(isLeader: false);
        string? refusal = null;
        for (int i = 0; refusal is null; i++)
        {
            Assert.InRange(damaged.Core("g1")!.PendingBytes, 1, budget / 3);
            refusal = Try(new(Do.Put($"long{i}", new string('x', 50_000)))).ErrorMessage;
        }

        Assert.Contains($"remove-replica g1 {damaged.Name}", refusal, StringComparison.Ordinal);
        Assert.NotNull(Try(new(Do.Delete("k1"))).ErrorMessage);
        foreach (SimulatedNode node in _cluster.Nodes) node.Crash(UnsyncedFate.Random);
        _cluster.Start();
        ReadAll();
        Change(new MembershipChange { Remove = [damaged.Core("g1")!.Self], Expected = default });
        Write(0, 50);
    }

    private SimulatedNode OverwriteDamagedKeys(bool isLeader)
    {
        Write(0, 400);
        _world.RunFor(TimeSpan.FromSeconds(3));
        SimulatedNode node = isLeader ? Leader : Follower;
        Damage(node, shard: 0);
        _world.RunFor(TimeSpan.FromSeconds(6));
        Write(0, 400);
        Assert.InRange(node.Core("g1")!.PendingEntries, 2, long.MaxValue);
        return node;
    }

    private void AddVoter(SimulatedNode node)
    {
        Change(new MembershipChange { Add = [new NewMember(node.Name, node.NodeId)], Expected = default });
        Assert.True(_world.RunUntil(() => node.Core("g1") is { } core && core.Applied == Leader.Core("g1")!.Log.LastIndex, Limit));
        Change(new MembershipChange { Promote = [node.Core("g1")!.Self], Expected = default });
    }
}
