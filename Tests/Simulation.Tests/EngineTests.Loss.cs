using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Damage of which no good copy exists.
public sealed partial class EngineTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Loss_AffectsOnlyTheKeysOfTheBlock_AlsoIfAWriteMeetsItFirst(int nodes)
    {
        StartFilled(nodes);
        foreach (SimulatedNode node in _cluster.Nodes) DamageValue(node, "k100");
        ClerkOperation put = new(OperationKind.Put, "k100"u8.ToArray(), "new"u8.ToArray());
        _clerk.Submit(put, static _ => { });
        Write(300, 10);
        Assert.True(_world.RunUntil(() => put.IsDone, Limit));
        Assert.Equal(ClerkError.DataLost, put.Error);
        Assert.Contains("accept-loss g1", put.ErrorMessage, StringComparison.Ordinal);

        foreach (SimulatedNode node in _cluster.Nodes) Restart(node);
        string[] lost = TakeLostKeys();
        LostRange range = Assert.Single(Leader.ReplicaOf("g1")!.Repairer.Lost);
        Assert.All(lost, key => Assert.True(new KeyRange(range.From, range.To).Contains(Encoding.ASCII.GetBytes(key))));
        Write(5000, 1000);
        ReadAll();
        Assert.Equal(nodes > 1, Leader.ReplicaOf("g1")!.AcceptLoss().Refusal is not null);
    }

    [Fact]
    public void Loss_OnceAccepted_LeavesAnIntactStore_WithoutOlderValues()
    {
        Start(nodes: 1, shards: 1, retainedBytes: 1 << 20, spares: 1);
        SimulatedNode node = Leader;
        Write(0, 400);
        CheckpointAlone();
        Write(100, 3);
        Run([new(Do.Put("k101", _values["k101"], TimeSpan.FromHours(1)))]);
        CheckpointAlone();
        DamageValue(node, "k100");
        Assert.Equal(["k100", "k101", "k102"], TakeLostKeys());

        AcceptLoss();
        Assert.All(["k100", "k101", "k102"], key => Assert.Equal("", Get(key)));
        Assert.Null(node.Machine("g1")!.Alarm);
        AddVoter(_cluster.Nodes[1]);
        Restart(node);
        Write(100, 1);
        AssertHealed();

        void CheckpointAlone()
        {
            node.ReplicaOf("g1")!.Snapshots.Renew();
            _world.RunFor(TimeSpan.FromSeconds(3));
            EvictAll(node);
        }
    }

    [Fact]
    public void Loss_OfALongValue_RefusesAnAppend_AndEndsWithAPut()
    {
        StartFilled(nodes: 1);
        Run([new(Do.Put("long", new string('x', 10_000)))]);
        Checkpoint();
        DamageValue(Leader, "long");
        Assert.Equal(ClerkError.DataLost, Try(new(Do.Append("long", "y"))).Error);
        Run([new(Do.Put("long", _values["long"] = "new"))]);
        _world.RunFor(Limit);
        AssertHealed();
    }

    [Fact]
    public void Loss_RefusesWritesOfCachedKeys_WhichAReplayCouldNotApply_ButKeepsTheirValues()
    {
        StartFilled(nodes: 1);
        Write(100, 2);
        Checkpoint();
        Assert.Equal(_values["k100"], Get("k100"));
        DamageValue(Leader, "k100");
        Assert.Equal(ClerkError.DataLost, Try(new(Do.Get("k101"))).Error);
        Assert.Equal(ClerkError.DataLost, Try(new(Do.Put("k100", "new"))).Error);
        AcceptLoss();
        _values["k101"] = "";
        AssertHealed();
    }

    [Fact]
    public void Loss_ThatBlocksTheReplay_KeepsTheLoggedWrites_OnceAccepted()
    {
        StartFilled(nodes: 1);
        Write(100, 3);
        Checkpoint();
        SimulatedNode node = Leader;

        // The last write succeeds only if each earlier one takes its revision again.
        Swap("k100");
        Delete("k101");
        Write(300, 1);
        Swap("k300");
        DamageValue(node, "k100");
        Restart(node);
        Assert.Contains("accept-loss g1", Try(new(Do.Get("k300"))).ErrorMessage, StringComparison.Ordinal);

        AcceptLoss();
        (_values["k101"], _values["k102"]) = ("", "");
        Restart(node);
        AssertHealed();

        void Swap(string key)
        {
            long version = Try(new(Do.Get(key))).ResultVersion;
            Run([new(Txn.If(When.Version(key, CompareOperator.Equal, version)).Then(Do.Put(key, _values[key] = "new")))]);
        }
    }

    [Fact]
    public void Loss_DoesNotHappen_IfTheOnlyReplicaHasTheShardInMemory()
    {
        Start(nodes: 1, shards: 1);
        Write(0, 45);
        Settle();
        foreach (string file in RunFiles(Leader)) Leader.Disk.Cut(file, 0);
        Assert.False(IsIntact(Leader));
        AssertHealed();
    }

    /// <summary>Reads all keys, and forgets those that are lost.</summary>
    private string[] TakeLostKeys()
    {
        string[] lost = [.. _values.Keys.Where(key => Try(new(Do.Get(key))).Error == ClerkError.DataLost)];
        Assert.InRange(lost.Length, 1, 10);
        foreach (string key in lost) _values.Remove(key);
        ReadAll();
        return lost;
    }

    private void AcceptLoss() => Assert.True(_world.RunUntil(() => Leader.ReplicaOf("g1")!.AcceptLoss().Dropped is [_], Limit));
}
