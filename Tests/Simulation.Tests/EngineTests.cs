using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Nodes whose data is larger than their caches, in virtual time.</summary>
[Slow]
public sealed partial class EngineTests
{
    private const int ValueBytes = 500;
    private const long CacheBytes = 40_000, LogBytes = 20_000;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, string> _values = [];
    private World _world = null!;
    private SimulatedCluster _cluster = null!;
    private SimulatedClerk _clerk = null!;
    private int _writes;

    private SimulatedNode Leader => _cluster.Leader!;

    private SimulatedNode Follower => _cluster.Nodes.First(node => node != Leader);

    [Fact]
    public void CachesAndLogs_StayBounded_AndIdleGroupsMergeAndDeleteTheirFiles()
    {
        Start();
        long mostCached = 0, mostLogged = 0;
        _world.AfterEvent = () =>
        {
            foreach (SimulatedNode node in _cluster.Nodes)
            {
                mostCached = Math.Max(mostCached, node.ReplicaOf("g1")!.DiskUse.CacheBytes);
                mostLogged = Math.Max(mostLogged, node.Core("g1")!.Log.Bytes);
            }
        };
        for (int round = 0; round < 3; round++) Write(0, 1000);
        _world.RunFor(TimeSpan.FromSeconds(5));

        Assert.InRange(mostCached, CacheBytes / 2, 2 * CacheBytes);
        Assert.InRange(mostLogged, LogBytes / 2, 4 * LogBytes);
        Assert.All(_cluster.Nodes, node => Assert.InRange(RunBytes(node), 900 * ValueBytes, 2 * 1000 * ValueBytes));
        Assert.All(_cluster.Nodes, node => Assert.InRange(node.ReplicaOf("g1")!.DiskUse.MostRuns, 1, 10));
        ReadAll();
    }

    [Fact]
    public void FollowerThatWasAway_ReceivesWhatItMissed()
    {
        Start();
        Write(0, 3000);
        Settle();
        SimulatedNode away = Follower;
        away.Crash(UnsyncedFate.Random);
        Write(0, 150);
        Assert.True(_cluster.Start(away));
        Settle();

        // A shard that was merged whole meanwhile has a quarter of the data.
        Assert.InRange(FilesOf(away).ReceivedBytes, 100 * ValueBytes, 3000 * ValueBytes / 2);
    }

    [Fact]
    public void NewFollower_CatchesUp_WhileClientsWrite()
    {
        Start();
        Assert.True(_world.RunUntil(() => _cluster.Nodes.All(static node => node.Core("g1") is not null), Limit));
        SimulatedNode late = Follower;
        late.Crash(UnsyncedFate.Lost);
        Write(0, 2000);
        late.DiskTimes.AsideUs = 2_000;
        Assert.True(_cluster.Start(late));
        for (int i = 0; late.Core("g1")!.Applied.Value < Leader.Core("g1")!.Applied.Value - 5; i++)
        {
            Assert.InRange(i, 0, 2000);
            Write(5 * i % 2000, 5);
            _world.RunFor(TimeSpan.FromMilliseconds(5));
        }

        Assert.InRange(FilesOf(late).ReceivedBytes, 2000 * ValueBytes, 3 * 2000 * ValueBytes);
        Settle();
    }

    [Fact]
    public void ColdKey_DelaysNeitherHotReadsNorHeartbeats()
    {
        Start();
        Write(0, 1000);
        Settle();
        Assert.Equal(_values["k1"], Get("k1"));
        (SimulatedNode leader, Term term) = (Leader, Leader.Core("g1")!.Term);
        foreach (SimulatedNode node in _cluster.Nodes) node.DiskTimes.ReadUs = 1_000_000_000_000;

        bool isAnswered = false;
        leader.Submit("g1", isQuery: true, GetOf("k2"), _ => isAnswered = true);
        Assert.Equal(_values["k1"], Get("k1"));
        _world.RunFor(TimeSpan.FromSeconds(1)); // a longer wait would cost the leadership
        Assert.False(isAnswered);
        Assert.Equal((leader, term), (Leader, Leader.Core("g1")!.Term));
    }

    [Fact]
    public void Transaction_IsRefusedBeforeTheLog_IfItsColdValuesExceedTheBudget()
    {
        Start(budgetBytes: 2_000_000);
        string[] keys = [.. Enumerable.Range(0, 40).Select(static i => $"{{t}}{i}")];
        foreach (string key in keys) Run([new ClerkOperation(Do.Put(key, _values[key] = Filler.Text(1, 50_000)))]);
        Settle();
        LogIndex last = Leader.Core("g1")!.Log.LastIndex;

        ClerkOperation refused = Try(new(Txn.Of([.. keys.Select(static key => Do.Append(key, "y"))])));
        Assert.Equal(ClerkError.MemoryFull, refused.Error);
        Assert.Contains("Split the transaction", refused.ErrorMessage, StringComparison.Ordinal);
        Txn deletion = Txn.If([.. keys.Select(static key => When.Value(key, CompareOperator.NotEqual, "y"))]).Then(Do.Delete(keys[0]));
        Assert.Equal(ClerkError.MemoryFull, Try(new(deletion)).Error);
        Assert.Equal(last, Leader.Core("g1")!.Log.LastIndex);

        foreach (string[] half in keys.Chunk(20)) Run([new(Txn.Of([.. half.Select(static key => Do.Append(key, "y"))]))]);
        foreach (string key in keys) _values[key] += "y";
        ReadAll();
    }

    [Fact]
    public void SlowMerges_SlowTheClientsDown_InsteadOfPilingUpRuns()
    {
        Start(nodes: 1);
        Leader.DiskTimes.MergeUs = 300_000;
        int mostRuns = 0;
        _world.AfterEvent = () => mostRuns = Math.Max(mostRuns, _cluster.Nodes[0].ReplicaOf("g1")!.DiskUse.MostRuns);
        Write(0, 3000);
        Assert.InRange(mostRuns, 25, 28);
    }

    [Fact]
    public void DamagedBlock_StopsItsReplicaWithFileAndOffset_BelowVersion5()
    {
        Start(version: 4);
        Write(0, 1000);
        Settle();
        SimulatedNode damaged = Leader;
        foreach (string file in RunFiles(damaged)) damaged.Disk.Corrupt(file, damaged.Disk.LengthOf(file) / 2, 4);
        ReadAll();
        Assert.Matches(@"run-g1-[0-9a-f]{16}' is damaged at offset \d+", damaged.Failure("g1"));
    }

    [Fact]
    public void Scrub_FindsDamageThatNobodyReads_AlthoughTheNodeRestartsOften()
    {
        Start(scrubSeconds: 16);
        Write(0, 1000);

        // A restart would read keys to replay the entries after the last checkpoint.
        Checkpoint();
        SimulatedNode node = Follower;
        Damage(node, shard: 3);

        // No life is long enough for two shards.
        for (int lives = 0; node.Engine!.Counters.Repairs.Value == 0; lives++)
        {
            Assert.InRange(lives, 0, 12);
            node.Crash(UnsyncedFate.Kept);
            Assert.True(_cluster.Start(node));
            _world.RunFor(TimeSpan.FromSeconds(6.5));
        }

        Assert.True(IsIntact(node));
        Assert.Equal(0, node.Engine!.Counters.Misses.Value);
        ReadAll();
    }

    [Fact]
    public void Scrub_ChecksEachShardOnceInAPeriod()
    {
        Start(nodes: 1, scrubSeconds: 20);
        Write(0, 1000);
        _world.RunFor(TimeSpan.FromSeconds(12.5));
        long before = Leader.Engine!.Counters.ScrubbedShards.Value;
        _world.RunFor(TimeSpan.FromSeconds(40));
        Assert.Equal(8, Leader.Engine.Counters.ScrubbedShards.Value - before);
    }

    [Fact]
    public void Scrub_FindsRunsThatDifferFromTheSums()
    {
        Start(scrubSeconds: 4);
        Write(0, 1000);
        Checkpoint();
        SimulatedNode node = Follower;
        RunSet set = FilesOf(node).Current!.Sets[1];
        set.Sums = set.Sums with { Hash = set.Sums.Hash + 1 };
        Assert.True(_world.RunUntil(() => node.Failure("g1") is not null, Limit));
        Assert.Matches(@"shard 1 have \d+ keys .* but the manifest has", node.Failure("g1"));
    }

    [Fact]
    public void DamagedRun_NeitherSpreadsToAFollower_NorBlocksItsTransfer()
    {
        Start();
        Assert.True(_world.RunUntil(() => _cluster.Nodes.All(static node => node.Core("g1") is not null), Limit));
        (SimulatedNode damaged, SimulatedNode late) = (Leader, Follower);
        late.Crash(UnsyncedFate.Lost);
        Write(0, 1000);
        _world.RunFor(TimeSpan.FromSeconds(5));
        Damage(damaged, shard: 2);
        Assert.True(_cluster.Start(late));
        Settle();
        Assert.Equal(1, damaged.Engine!.Counters.Repairs.Value);
        ReadAll();
        foreach (RunSet set in FilesOf(late).Current!.Sets) Assert.All(set.Runs, RunScrub.Verify);
    }

    [Fact]
    public void OneOfTwoVoters_KeepsItsVote_WithADamagedBlock()
    {
        Start(nodes: 2, version: 4, scrubSeconds: 4);
        Write(0, 400);
        Settle();
        SimulatedNode node = Follower;
        Damage(node, shard: 0);
        Assert.True(_world.RunUntil(() => node.ReplicaOf("g1")!.Damage is not null, Limit));
        Settle();
        Assert.Contains($"remove-replica g1 {node.Name}", node.ReplicaOf("g1")!.Damage, StringComparison.Ordinal);
        Write(5000, 200);
        ReadAll();
        Assert.Null(node.Failure("g1"));
    }

    [Fact]
    public void BelowVersion4_NoRunIsWritten_AndTheMigrationSurvivesAPowerFailureAtAnyOperation()
    {
        for (int crashAt = 0; Migrate(crashAt); crashAt += Depth.IsThorough ? 1 : 3) Assert.InRange(crashAt, 0, 2000);
    }

    private static StoreFiles FilesOf(SimulatedNode node) => (StoreFiles)node.Machine("g1")!.Disk!;

    private static void Damage(SimulatedNode node, int shard)
    {
        RunInfo oldest = FilesOf(node).Current!.Sets[shard].Runs[^1].Info;
        node.Disk.Corrupt(oldest.File, oldest.Offset + 100, 4);
    }

    private static string[] RunFiles(SimulatedNode node) =>
        [.. node.Disk.List().Where(static name => name.StartsWith("run-", StringComparison.Ordinal))];

    private static long RunBytes(SimulatedNode node) => RunFiles(node).Sum(node.Disk.LengthOf);

    internal static byte[] GetOf(string key)
    {
        ReadBatchBuilder builder = new(KeyValueLimits.Default);
        builder.Begin();
        builder.TryAdd(ReadOperation.Get(Encoding.ASCII.GetBytes(key)));
        return builder.ToArray();
    }

    /// <returns>Whether the power has failed before the migration was complete.</returns>
    private bool Migrate(int crashAt)
    {
        _values.Clear();
        Start(nodes: 1, version: 3, seed: (ulong)crashAt);
        SimulatedNode node = Leader;
        Write(0, 120);
        _world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Empty(RunFiles(node));
        Assert.NotNull(node.Core("g1")!.Snapshot);

        node.Disk.CrashAt(node.Disk.Operations + crashAt, (CrashMoment)(crashAt / 3 % 3));
        node.Submit("g1", isQuery: false, RaiseVersion.Encode(4), static _ => { });
        _world.RunFor(TimeSpan.FromSeconds(2));
        bool hasCrashed = !node.IsUp;
        if (hasCrashed) Assert.True(_cluster.Start(node), node.StartFailure?.ToString());
        else node.Disk.CrashAt(-1, CrashMoment.Before);
        Assert.True(_world.RunUntil(() => _cluster.Leader is not null, Limit));
        node.Submit("g1", isQuery: false, RaiseVersion.Encode(4), static _ => { });
        _world.RunFor(TimeSpan.FromSeconds(2));

        Assert.Equal(FilesOf(node).Current!.Length, RunBytes(node));
        ReadAll();
        return hasCrashed;
    }

    private void Start(
        int nodes = 3, int version = ClusterFormats.Newest, ulong seed = 1, int shards = 4, int? scrubSeconds = null,
        int timeoutSeconds = 60, int segmentBytes = 256 << 10, long retainedBytes = 0, long budgetBytes = long.MaxValue, int spares = 0,
        int entryBytes = 8 << 20)
    {
        _world = new World(seed);
        _cluster = new SimulatedCluster(_world, nodes, new SimulatedNodeOptions
        {
            Raft = new RaftOptions { MaxEntryBytes = entryBytes },
            Machines = (_, _) => new KeyValueStateMachine(ShardFunction.HashTag(shards), KeyValueLimits.Default)
            {
                ClusterVersion = version,
            },
            SnapshotThresholdBytes = LogBytes, RetainedBytes = retainedBytes, SnapshotChunkBytes = 16_000,
            LogSegmentBytes = segmentBytes, MemoryBudgetBytes = budgetBytes,
            Engine = new EngineSizes(CacheBytes, FileBytes: 30_000)
            {
                ScrubPeriod = scrubSeconds is { } seconds ? TimeSpan.FromSeconds(seconds) : null,
            },
        }, spares: spares);
        _cluster.Start();
        string[] names = [.. _cluster.Nodes.Select(static node => node.Name)];
        ClerkOptions options = new()
        {
            Nodes = names, OperationTimeout = TimeSpan.FromSeconds(timeoutSeconds), Shards = ShardFunction.HashTag(shards),
        };
        _clerk = new SimulatedClerk(_world, _cluster.Network, "c1", options);
        Assert.True(_world.RunUntil(() => _cluster.Leader is not null, Limit));
    }

    private void Write(int first, int count)
    {
        foreach (int[] keys in Enumerable.Range(first, count).Chunk(10))
        {
            foreach (int i in keys) _values[$"k{i}"] = Filler.Text(++_writes, ValueBytes);
            Run([.. keys.Select(i => new ClerkOperation(OperationKind.Put, Bytes($"k{i}"), Bytes(_values[$"k{i}"])))]);
        }

        static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
    }

    private string Get(string key)
    {
        ClerkOperation get = new(OperationKind.Get, Encoding.ASCII.GetBytes(key));
        Run([get]);
        return Encoding.ASCII.GetString(get.ResultValue.Span);
    }

    private void ReadAll()
    {
        foreach ((string key, string value) in _values) Assert.Equal(value, Get(key));
    }

    private ClerkOperation Try(ClerkOperation operation)
    {
        bool isDone = false;
        _clerk.Submit(operation, _ => isDone = true);
        Assert.True(_world.RunUntil(() => isDone, 2 * Limit));
        return operation;
    }

    private void Run(ClerkOperation[] operations)
    {
        int left = operations.Length;
        foreach (ClerkOperation operation in operations) _clerk.Submit(operation, _ => left--);
        Assert.True(_world.RunUntil(() => left == 0, 2 * Limit));
        Assert.All(operations, static operation => Assert.True(operation.ErrorMessage is null, operation.ErrorMessage));
    }

    /// <summary>Waits until all replicas have the leader's state.</summary>
    private void Settle()
    {
        _world.RunFor(TimeSpan.FromSeconds(3));
        Assert.True(_world.RunUntil(() => _cluster.Nodes.All(node => node.Core("g1")!.Applied == Leader.Core("g1")!.Log.LastIndex), Limit));
        Assert.Single(_cluster.Nodes.Select(static node => ((KeyValueStateMachine)node.Machine("g1")!).Digest).Distinct());
    }
}
