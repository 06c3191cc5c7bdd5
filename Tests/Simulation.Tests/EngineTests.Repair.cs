using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.Raft;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Damage of which a good copy exists.
public sealed partial class EngineTests
{
    [Theory]
    [InlineData(4, 0)]
    [InlineData(0, 1)]
    public void Repair_IsNotNeeded_IfAReadFailsOnlyBriefly(int failing, int wrong)
    {
        StartFilled(nodes: 1);
        (Leader.Disk.FailingReads, Leader.Disk.WrongReads) = (failing, wrong);
        ReadAll();
        Assert.Equal((0, 0, 0), (Leader.Disk.FailingReads, Leader.Disk.WrongReads, Leader.Engine!.Counters.DamagedReads.Value));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Repair_HealsAllReplicas_ThatAreDamagedInDifferentPlacesOfAShard(int nodes)
    {
        StartFilled(nodes);
        for (int i = 0; i < nodes; i++) DamageValue(_cluster.Nodes[i], $"k{100 * (i + 1)}");
        ReadAll();
        Write(0, 400);
        AssertHealed();
    }

    [Fact]
    public void Repair_TakesOnlyTheDamagedRange_AndBringsNoRemovedKeyBack()
    {
        StartFilled();
        SimulatedNode node = Leader;
        foreach (SimulatedNode other in _cluster.Nodes.Where(other => other != node)) DamageValue(other, "k300");
        Delete("k100");
        Checkpoint();

        // Their repairs drop the mark, so the damaged one is the last.
        foreach (SimulatedNode other in _cluster.Nodes) Assert.Equal(other == node, IsIntact(other));
        AssertHealed();
        RunInfo newest = FilesOf(node).Current!.Sets[0].Runs[0].Info;
        Assert.Equal(1, newest.Marks);
        node.Disk.Corrupt(newest.File, newest.Offset + 5, 1);
        long received = FilesOf(node).ReceivedBytes;
        Restart(node);
        AssertHealed();
        Assert.InRange(FilesOf(node).ReceivedBytes, 0, received);
        Assert.Equal(1, node.Engine!.Counters.Repairs.Value);
    }

    [Fact]
    public void Repair_SkipsToASnapshot_IfTheOthersHaveDroppedTheItemThatAnEntryNeeds()
    {
        StartFilled(retainedBytes: 1 << 20);
        SimulatedNode node = Follower;
        DamageValue(node, "k100");
        node.Crash(UnsyncedFate.Kept);
        Write(0, 400);
        _world.RunFor(TimeSpan.FromSeconds(3));
        Assert.True(_cluster.Start(node));
        Assert.True(_world.RunUntil(() => node.ReplicaOf("g1")!.IsBlocked, Limit));

        // The group needs its vote meanwhile.
        SimulatedNode third = _cluster.Nodes.Single(other => other != node && other != Leader);
        third.Crash(UnsyncedFate.Kept);
        Write(1000, 10);
        Assert.True(_cluster.Start(third));
        AssertHealed();
        Assert.Equal(0, node.Engine!.Counters.Repairs.Value);
    }

    [Fact]
    public void Repair_ReplacesADamagedShard_WhenTheReplicaTakesASnapshot()
    {
        StartFilled();
        SimulatedNode node = Follower;
        DamageValue(node, "k100");
        node.Crash(UnsyncedFate.Kept);
        _world.RunFor(TimeSpan.FromSeconds(3));
        Write(1000, 60);
        Assert.True(_cluster.Start(node));
        Assert.False(IsIntact(node));
        node.DiskTimes.AsideUs = 100_000;
        Assert.True(_world.RunUntil(() => node.Core("g1")!.Applied == Leader.Core("g1")!.Applied, Limit));
        Assert.InRange(FilesOf(node).ReceivedBytes, FilesOf(node).Current!.Length * 3 / 4, long.MaxValue);
        AssertHealed();
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("truncated")]
    [InlineData("manifest")]
    public void Repair_HealsTwoOfThreeNodes_ThatStartWithoutSomeFiles(string damage)
    {
        StartFilled();
        foreach (SimulatedNode node in _cluster.Nodes) node.Crash(UnsyncedFate.Kept);
        foreach (SimulatedNode node in _cluster.Nodes.Take(2))
        {
            string run = RunFiles(node).MaxBy(node.Disk.LengthOf)!;
            if (damage == "missing") node.Disk.Remove(run);
            else if (damage == "truncated") node.Disk.Cut(run, node.Disk.LengthOf(run) / 2);
            else node.Disk.Corrupt(node.Disk.List().Single(static name => name.EndsWith(".snap", StringComparison.Ordinal)), 100, 1);
            Assert.True(_cluster.Start(node), node.StartFailure?.Message);
            node.ReplicaOf("g1")!.Snapshots.Renew();
        }

        // Without the good copy they elect a leader, but call nothing lost, and keep their files.
        _world.RunFor(TimeSpan.FromSeconds(2));
        ClerkOperation get = Try(new(Do.Get("k100")));
        Assert.Equal(ClerkError.DeadlineExceeded, get.Error);
        Assert.All(_cluster.Nodes.Take(2), node => Assert.True(damage == "missing" || RunFiles(node).Length > 0));
        Assert.True(_cluster.Start(_cluster.Nodes[2]));
        Write(0, 50);
        AssertHealed();
    }

    [Fact]
    public void Replica_WithoutItsManifest_BeginsNoSnapshot()
    {
        StartFilled();
        foreach (SimulatedNode each in _cluster.Nodes) each.Crash(UnsyncedFate.Kept);
        SimulatedNode node = _cluster.Nodes[0];
        string manifest = Assert.Single(Manifests());
        node.Disk.Corrupt(manifest, 100, 1);
        Assert.True(_cluster.Start(node), node.StartFailure?.Message);
        Assert.True(node.ReplicaOf("g1")!.Health.HasNoState);

        node.ReplicaOf("g1")!.Snapshots.Renew();
        _world.RunFor(TimeSpan.FromSeconds(2));

        // After a restart, a snapshot of the empty state would pass for the replica's data.
        Assert.Null(node.ReplicaOf("g1")!.Snapshots.LastFailure);
        Assert.Equal(manifest, Assert.Single(Manifests()));
        Restart(node);
        Assert.True(node.ReplicaOf("g1")!.Health.HasNoState);

        IEnumerable<string> Manifests() => node.Disk.List().Where(static name => name.EndsWith(".snap", StringComparison.Ordinal));
    }

    [Fact]
    public void Repair_LosesNothing_UnderRandomDamageWritesAndCrashes()
    {
        for (int seed = 1; seed <= Depth.Of(24); seed++)
        {
            var random = new Random(seed);
            _values.Clear();
            StartFilled(seed: (ulong)seed);
            for (int round = 0; round < 3; round++)
            {
                // Each node loses blocks of another third of the keys. The margins keep the blocks apart.
                for (int i = 0; i < 9; i++)
                {
                    string key = $"k{(100 * (1 + (i % 3))) + random.Next(30, 70)}";
                    if (_values.ContainsKey(key)) DamageValue(_cluster.Nodes[i % 3], key);
                }

                for (int i = 0; i < 12; i++)
                {
                    Write(random.Next(400), random.Next(1, 30));
                    Delete($"k{random.Next(400)}");
                    if (random.Next(4) == 0) Restart(_cluster.Nodes[random.Next(3)]);
                }

                AssertHealed();
                Write(0, 400);
                Checkpoint();
            }
        }
    }

    private static bool IsIntact(SimulatedNode node)
    {
        try
        {
            for (int i = 0; i < FilesOf(node).ScrubParts; i++)
            {
                using IScrub? scrub = FilesOf(node).BeginScrub(i);
                scrub?.Check(long.MaxValue);
            }

            return !node.ReplicaOf("g1")!.Repairer.IsActive;
        }
        catch (RunDamagedException)
        {
            return false;
        }
    }

    private static void EvictAll(SimulatedNode node)
    {
        while (FilesOf(node).Evict(long.MaxValue)) FilesOf(node).Measure();
    }

    /// <summary>Starts a store of one shard whose keys are only on disk.</summary>
    private void StartFilled(int nodes = 3, ulong seed = 1, long retainedBytes = 0)
    {
        Start(nodes, seed: seed, shards: 1, retainedBytes: retainedBytes);
        Write(0, 400);
        Checkpoint();
    }

    private void Checkpoint()
    {
        Settle();
        foreach (SimulatedNode node in _cluster.Nodes) node.ReplicaOf("g1")!.Snapshots.Renew();
        Settle();
        foreach (SimulatedNode node in _cluster.Nodes) EvictAll(node);
    }

    private void Restart(SimulatedNode node)
    {
        node.Crash(UnsyncedFate.Random);
        Assert.True(_cluster.Start(node));
    }

    private void Delete(string key)
    {
        Run([new(Do.Delete(key))]);
        _values.Remove(key);
    }

    /// <summary>Damages the block with a key's newest entry.</summary>
    private static void DamageValue(SimulatedNode node, string key)
    {
        byte[] wanted = Encoding.ASCII.GetBytes(key);
        RunSet set = FilesOf(node).Current!.Sets[0];
        try
        {
            foreach (Run run in set.Runs)
            {
                using RunCursor cursor = RunCursor.Forward([run], wanted);
                if (!cursor.MoveNext() || !cursor.Key.SequenceEqual(wanted)) continue;
                long block = cursor.Current.Head.IsLarge ? cursor.Current.Head.ValueBlock.Offset : cursor.Current.BlockOffset;
                node.Disk.Corrupt(run.Info.File, run.Info.Offset + block + 5, 1);
                run.Store.Cache.Forget(run);
                return;
            }

            Assert.Fail($"{key} is in no run.");
        }
        catch (RunDamagedException)
        {
            // It is damaged already.
        }
    }

    private void AssertHealed()
    {
        for (int seconds = 0; _cluster.Nodes.Count(IsIntact) < _cluster.Nodes.Count; seconds++)
        {
            Assert.True(seconds < 60, string.Join('\n', _cluster.Nodes.Select(static node => node.ReplicaOf("g1")!.Describe())));
            _world.RunFor(TimeSpan.FromSeconds(1));
        }

        Settle();
        ReadAll();
        Assert.All(_cluster.Nodes, static node => Assert.Null(node.Failure("g1")));
        Assert.True(_world.RunUntil(() => Checker.FindStrayFile(_cluster.Nodes) is null, Limit));
    }
}
