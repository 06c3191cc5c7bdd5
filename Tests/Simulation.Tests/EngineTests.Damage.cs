using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Writes that need a damaged block, in groups that have no majority without the damaged replica.
public sealed partial class EngineTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void OneOfTwoVoters_ThatCannotApplyAnEntry_KeepsVotingUntilItIsRemoved(bool isLeader, bool restarts)
    {
        // A leader that knows of its damage would refuse the writes.
        Start(nodes: 2, scrubSeconds: isLeader ? null : 4);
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
        Start(nodes: 2, spares: 1);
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
        Start(nodes: 2, timeoutSeconds: 5, budgetBytes: budget);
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

    [Fact]
    public void OnlyReplica_KeepsTheCachedKeysOfAWrite_UntilItIsApplied()
    {
        Start(nodes: 1, timeoutSeconds: 1);
        Write(0, 400);
        Settle();
        SimulatedNode node = Leader;
        EvictAll();
        Assert.Equal(_values["k1"], Get("k1"));
        foreach (string file in RunFiles(node))
            for (long offset = 0; offset < node.Disk.LengthOf(file); offset += 100) node.Disk.Corrupt(file, offset, 4);
        Assert.NotNull(Try(new(Do.Get("k2"))).ErrorMessage);
        Assert.NotNull(node.ReplicaOf("g1")!.Damage);

        node.DiskTimes.SyncUs = 50_000;
        ClerkOperation put = new(OperationKind.Put, Encoding.ASCII.GetBytes("k1"), "new"u8.ToArray());
        _clerk.Submit(put, static _ => { });
        Assert.True(_world.RunUntil(() => node.Core("g1")!.PendingEntries > 0, Limit));
        EvictAll();
        Assert.True(_world.RunUntil(() => put.IsDone, Limit));
        Assert.Null(node.Failure("g1"));
        Assert.Equal("new", Get("k1"));

        void EvictAll()
        {
            while (FilesOf(node).Evict(long.MaxValue)) FilesOf(node).Measure();
        }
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
