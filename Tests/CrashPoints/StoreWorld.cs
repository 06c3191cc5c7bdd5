using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Store;
using Quorleans.Simulation;

namespace Quorleans.CrashPoints;

/// <summary>
/// Nodes with the real store and its engine, one of which loses its power. The workload migrates from cluster version 3, puts and
/// patches, and causes checkpoints and merges. With three nodes the victim is away for a while, and then receives runs.
/// </summary>
internal sealed class StoreWorld
{
    private const int Keys = 48, ValueBytes = 200;
    private const string Group = "g1";
    private static readonly ShardFunction Shards = ShardFunction.HashTag(2);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string?[] _values = new string?[Keys];
    private readonly HashSet<StorageEngine> _engines = []; // of the victim's lives
    private readonly World _world;
    private readonly Random _random;
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClerk _clerk;
    private readonly SimulatedNode _victim;
    private readonly CrashPoint? _point;
    private string? _failure;
    private int _writes, _cuts;
    private bool _hasPatches;

    internal StoreWorld(int seed, int nodes, CrashPoint? point)
    {
        (_world, _random, _point) = (new World((ulong)seed), new Random(seed), point);
        _cluster = new SimulatedCluster(_world, nodes, new SimulatedNodeOptions
        {
            Machines = (_, _) => new KeyValueStateMachine(Shards, KeyValueLimits.Default) { ClusterVersion = 3 },
            SnapshotThresholdBytes = 3000, RetainedBytes = 0, SnapshotChunkBytes = 2000, LogSegmentBytes = NodeLife.SegmentBytes,
            Engine = new EngineSizes(CacheBytes: 5000, BlockBytes: 1024, FileBytes: 4000) { ScrubPeriod = TimeSpan.FromSeconds(1) },
        });
        _victim = _cluster.Nodes[0];
        foreach (SimulatedNode node in _cluster.Nodes) node.Failed = OnFailed;
        _cluster.Start();
        string[] names = [.. _cluster.Nodes.Select(static node => node.Name)];
        ClerkOptions options = new() { Nodes = names, OperationTimeout = Limit, Shards = Shards };
        _clerk = new SimulatedClerk(_world, _cluster.Network, "c1", options);
        Await("a leader is elected", () => _cluster.Leader is not null);
        FirstOperation = _victim.Disk.Operations;
        if (point is not { } cut) return;
        _victim.PowerLost = _ => OnPowerLost(cut);
        _victim.Disk.CrashAt(FirstOperation + cut.Operation, cut.Moment);
    }

    /// <summary>The number of the victim's disk operations in the workload.</summary>
    internal long Operations => _victim.Disk.Operations - FirstOperation;

    /// <summary>The victim's work in all its lives.</summary>
    internal (long Checkpoints, long Merges, long ReceivedBytes) Work => (
        _engines.Sum(static engine => engine.Counters.Checkpoints.Value), _engines.Sum(static engine => engine.Counters.Merges.Value),
        _engines.Sum(static engine => engine.Counters.ReceivedBytes.Value));

    private long FirstOperation { get; }

    internal void Run()
    {
        Write(rounds: 4);
        while ((_cluster.Leader?.Machine(Group) as KeyValueStateMachine)?.ClusterVersion != ClusterFormats.Newest)
        {
            if (_world.Now > Limit) throw new ViolationException("the cluster version does not rise");
            _cluster.Leader?.Submit(Group, isQuery: false, RaiseVersion.Encode(ClusterFormats.Newest), static _ => { });
            _world.RunFor(TimeSpan.FromMilliseconds(100));
        }

        _hasPatches = true;
        Write(rounds: 8);
        if (_cluster.Nodes.Count > 1)
        {
            Await("the victim runs", () => _victim.IsUp);
            Crash(UnsyncedFate.Kept);

            // A restart of the disk cancels the planned failure.
            if (_cuts == 0 && _point is { } cut) _victim.Disk.CrashAt(FirstOperation + cut.Operation, cut.Moment);
            Write(rounds: 5);
            Start();
            Write(rounds: 2);
        }

        Settle();
    }

    /// <summary>Cuts the power once more, and compares the victim's items and files with the acknowledged writes.</summary>
    internal void Check(bool expectsCut)
    {
        if (expectsCut && _cuts == 0) throw new ViolationException("the operation was not reached");
        Crash(UnsyncedFate.Lost);
        _victim.Disk.CrashAt(-1, CrashMoment.Before);
        Start();
        Write(rounds: 1);
        Settle();
        EngineCounters counters = _victim.Engine!.Counters;
        long scrubbed = counters.ScrubbedShards.Value;
        Await("the scrub passes both shards", () => counters.ScrubbedShards.Value >= scrubbed + 2);
        Await("exactly the named files exist", () => Checker.FindStrayFile(_cluster.Nodes) is null);
        for (int i = 0; i < Keys; i++)
        {
            ReadBatchBuilder get = new(KeyValueLimits.Default);
            get.Begin();
            get.TryAdd(ReadOperation.Get(KeyOf(i)));
            string answer = Encoding.Latin1.GetString(_victim.Machine(Group)!.Query(get.ToArray()).Span);
            if (_values[i] is { } value ? !answer.Contains(value, StringComparison.Ordinal) : answer.Length >= ValueBytes)
                throw new ViolationException($"key {i} should be {_values[i]?.TrimEnd() ?? "absent"}, not '{answer.TrimEnd()}'");
        }

        if (_cluster.Nodes.Select(static node => ((KeyValueStateMachine)node.Machine(Group)!).Digest).Distinct().Count() > 1)
            throw new ViolationException("the digests differ");
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes($"k{number}");

    private static byte[] Patch(string old, string next) =>
        PatchEncoder.TryEncode(Encoding.ASCII.GetBytes(old), Encoding.ASCII.GetBytes(next), ValueBytes)!;

    private void OnFailed(SimulatedNode node, Exception reason)
    {
        if (!node.Disk.IsCrashed) _failure ??= $"{node.Name} stopped: {reason.Message}";
    }

    private void OnPowerLost(CrashPoint cut)
    {
        bool isFirst = ++_cuts == 1;
        Crash(isFirst ? cut.Fate : UnsyncedFate.Random);

        // The second cut hits the recovery, or the work that repeats the interrupted one.
        if (isFirst) _victim.Disk.CrashAt(_victim.Disk.Operations + ((cut.Operation + cut.Draw) % 23), (CrashMoment)(cut.Operation % 3));
        _world.After(1000, Start);
    }

    private void Crash(UnsyncedFate fate)
    {
        _engines.Add(_victim.Engine!);
        _victim.Crash(fate);
    }

    private void Start()
    {
        int cuts = _cuts;
        if (!_victim.IsUp && !_cluster.Start(_victim) && _cuts == cuts) _failure ??= $"the start failed: {_victim.StartFailure?.Message}";
    }

    private void Write(int rounds)
    {
        for (; rounds > 0; rounds--)
        {
            List<ClerkOperation> operations = [];
            foreach (int i in Enumerable.Range(0, 12).Select(_ => _random.Next(Keys)).Distinct())
            {
                string? old = _values[i], value = _values[i] = _random.Next(5) == 0 ? null : $"<{++_writes}>".PadRight(ValueBytes);

                // A patch keeps the beginning of the old value, so a replay needs exactly that one.
                bool patches = _hasPatches && old is not null && value is not null && _writes % 2 == 0;
                if (patches) value = _values[i] = $"<{_writes}>{old}"[..ValueBytes];
                operations.Add(value is null ? new ClerkOperation(OperationKind.Delete, KeyOf(i))
                    : patches ? new ClerkOperation(new TransactionStep(OperationKind.Patch, KeyOf(i), Patch(old!, value)))
                    : new ClerkOperation(OperationKind.Put, KeyOf(i), Encoding.ASCII.GetBytes(value)));
            }

            foreach (ClerkOperation operation in operations) _clerk.Submit(operation, static _ => { });
            Await("the writes end", () => operations.TrueForAll(static operation => operation.IsDone));
            if (operations.Find(static operation => operation.ErrorMessage is not null) is { } failed)
                throw new ViolationException($"a write failed: {failed.ErrorMessage}");
        }
    }

    private void Settle()
    {
        _world.RunFor(TimeSpan.FromMilliseconds(300));
        Await("all replicas have the leader's state", () => _cluster.Leader is { } leader
            && _cluster.Nodes.All(node => node.IsUp && node.Core(Group)?.Applied == leader.Core(Group)!.Log.LastIndex));
        _engines.Add(_victim.Engine!);
    }

    private void Await(string what, Func<bool> condition)
    {
        bool holds = _world.RunUntil(() => _failure is not null || condition(), 2 * Limit);
        if (_failure is not null || !holds) throw new ViolationException(_failure ?? $"it never happens that {what}");
    }
}
