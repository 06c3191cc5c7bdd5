using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Quorleans.KeyValue.Engine;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>
/// A node's metrics in the meter <c>Quorleans</c>, tagged with the node's name. They are read only when a collector requests them, and cost nothing
/// otherwise. If a node is slow, check <c>quorleans.wal.sync</c> first, because every write waits for a sync.
/// </summary>
internal sealed class NodeMetrics : IDisposable
{
    /// <summary>The meter's name.</summary>
    internal const string MeterName = "Quorleans";

    // One meter for all nodes of the process. OpenTelemetry combines equal instruments of several meters, and the end of one meter would end them for all nodes.
    private static readonly Meter s_meter = new(MeterName);
    private static readonly ConcurrentDictionary<NodeMetrics, bool> s_nodes = new();
    private static readonly TimeSpan StateTimeout = TimeSpan.FromSeconds(1);
    private static readonly Histogram<double> s_batches = s_meter.CreateHistogram(
        "quorleans.raft.batch_duration", "s", "The time from the arrival of a client's batch at the node to its answer.", tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
        });
    private readonly KeyValuePair<string, object?> _name;
    private readonly RaftNode _raft;
    private readonly StorageEngine _engine;
    private readonly string _path;
    private long _leaderChanges;

    static NodeMetrics()
    {
        Count("quorleans.wal.batches", null, "Batches written to the log.", static node => node.Log.Batches);
        Count("quorleans.wal.bytes", "By", "Bytes written to the log, with padding.", static node => node.Log.Bytes);
        Count("quorleans.wal.syncs", null, "Syncs of the log.", static node => node.Log.Syncs);
        s_meter.CreateObservableGauge("quorleans.wal.sync", static () => s_nodes.Keys.SelectMany(static node => node.Quantiles(node.Log.SyncLatency)), "us", "The duration of syncs, by quantile, since the start.");
        s_meter.CreateObservableGauge("quorleans.wal.write", static () => s_nodes.Keys.SelectMany(static node => node.Quantiles(node.Log.WriteLatency)), "us", "The duration of writing a batch without its sync, by quantile, since the start.");
        s_meter.CreateObservableGauge(
            "quorleans.wal.in_flight", static () => Measure(static node => node.Log.InFlightFor.TotalMilliseconds), "ms", "The time since the current batch was sent to the disk. If it is far above the duration of syncs, the disk hangs.");
        Count("quorleans.raft.requests", null, "Requests to members on other nodes.", static node => node._raft.Traffic.Requests);
        Count("quorleans.raft.messages", null, "Messages that contained these requests.", static node => node._raft.Traffic.Messages);
        s_meter.CreateObservableGauge("quorleans.raft.submissions", static () => Measure(static node => node._raft.Load.Submissions), description: "Clients' batches that wait for the node or for their outcome.");
        s_meter.CreateObservableGauge("quorleans.raft.submission_bytes", static () => Measure(static node => node._raft.Load.SubmissionBytes), "By", "The bytes of these batches.");
        Count("quorleans.raft.busy", null, "Clients' batches that were refused as busy.", static node => node._raft.Load.Refused);
        Size("quorleans.memory.data", "The memory of the replicas' data.", static memory => memory.DataBytes);
        Size("quorleans.memory.data_limit", "The memory of data at which writes are refused.", static memory => memory.DataLimitBytes);
        Size("quorleans.memory.used", "The memory of data, logs and pinned values.", static memory => memory.UsedBytes);
        Size("quorleans.memory.budget", "The node's memory budget.", static memory => memory.BudgetBytes);
        Size("quorleans.memory.allowed", "The part of the budget that the heap has room for.", static memory => memory.AllowedBytes);
        Count("quorleans.memory.refused", null, "Batches refused because memory was full.", static node => node._raft.Memory.Refused);
        Count("quorleans.raft.leader_changes", null, "Changes of role, term or leader seen here.", static node => Volatile.Read(ref node._leaderChanges));
        s_meter.CreateObservableGauge(
            "quorleans.raft.election_timeout", static () => Measure(static node => node._raft.CurrentElectionMs / 1000.0), "s",
            "The least time for which the node currently waits for a silent leader. It grows after slow responses.");
        OfReplicas("quorleans.raft.has_leader", "1 if the replica works and knows its group's leader, else 0.",
            static state => state is { Leader: not null, Failure: null } || state.IsLeader ? 1 : 0);
        OfReplicas("quorleans.raft.is_leader", "1 if the replica leads its group, else 0.", static state => state.IsLeader ? 1 : 0);
        OfReplicas("quorleans.raft.lag", "Committed entries that the replica has not applied or, on a leader, that a member lacks.", LagOf);
        OfDisks("quorleans.disk.free", "The free space on the disk of the data directory.", static space => space.Free);
        OfDisks("quorleans.disk.size", "The size of that disk.", static space => space.Size);
        Size("quorleans.cache.size", "The memory of cached and changed items, and of indexes.", static memory => memory.CacheBytes);
        OfEngine("quorleans.cache.hits", null, "Checks of a batch that found all its keys in memory.", static work => work.Hits);
        OfEngine("quorleans.cache.misses", null, "Checks of a batch that needed the disk.", static work => work.Misses);
        OfEngine("quorleans.cache.cold_keys", null, "The keys of the batches that needed the disk.", static work => work.ColdKeys);
        Count("quorleans.storage.reads", null, "Reads of run files.", static node => node._engine.Runs.Handles.Reads);
        Count("quorleans.storage.read_bytes", "By", "Bytes read from run files.", static node => node._engine.Runs.Handles.BytesRead);
        Count("quorleans.storage.written_bytes", "By", "Bytes written to run files.", static node => node._engine.Runs.BytesWritten);
        OfEngine("quorleans.storage.checkpoints", null, "Completed checkpoints.", static work => work.Checkpoints);
        OfEngine("quorleans.storage.merges", null, "Completed merges.", static work => work.Merges);
        OfEngine("quorleans.storage.merged_bytes", "By", "Bytes written by merges.", static work => work.MergedBytes);
        OfEngine("quorleans.storage.received_bytes", "By", "Bytes of runs received from leaders.", static work => work.ReceivedBytes);
        OfEngine("quorleans.storage.damaged_reads", null, "Reads that met a damaged block.", static work => work.DamagedReads);
        OfEngine("quorleans.storage.repairs", null, "Damaged shards that were merged with good copies.", static work => work.Repairs);
        OfEngine("quorleans.scrub.bytes", "By", "Bytes checked by the scrub.", static work => work.ScrubbedBytes);
        OfEngine("quorleans.scrub.shards", null, "Shards that have passed the scrub.", static work => work.ScrubbedShards);
    }

    internal NodeMetrics(string node, RaftNode raft, StorageEngine engine, string path)
    {
        (_name, _raft, _engine, _path) = (new("node", node), raft, engine, path);
        raft.RoleChanged = _ => Interlocked.Increment(ref _leaderChanges);
        s_nodes[this] = true;
    }

    private LogStatistics Log => _raft.Statistics;

    /// <inheritdoc/>
    public void Dispose() => s_nodes.TryRemove(this, out _);

    /// <summary>Records the duration of a client's batch.</summary>
    internal static void Answered(string node, bool isQuery, double seconds)
    {
        if (!s_batches.Enabled) return;
        s_batches.Record(seconds, new KeyValuePair<string, object?>("node", node), new("kind", isQuery ? "read" : "write"));
    }

    // Only a leader knows the lag of a member that is cut off.
    private static long LagOf(ReplicaState state) =>
        state.Commit.Value - state.Members.Select(static member => member.Match.Value).Append(state.Applied.Value).Min();

    private static void OfReplicas(string name, string description, Func<ReplicaState, long> read) => s_meter.CreateObservableGauge(
        name,
        () => from node in s_nodes.Keys
              from state in node.ReadReplicas()
              select new Measurement<long>(read(state), node._name, new KeyValuePair<string, object?>("group", state.Group.Name)),
        description: description);

    private static void OfEngine(string name, string? unit, string description, Func<EngineCounters, EngineCounters.Counter> read) =>
        Count(name, unit, description, node => read(node._engine.Counters).Value);

    private static void OfDisks(string name, string description, Func<(long Free, long Size), long> read) => s_meter.CreateObservableGauge(
        name, () => Measure(node => read(NodeReports.Space(node._path))).Where(static bytes => bytes.Value >= 0), "By", description);

    // Only the event loop may read a replica, and a collector cannot await. If the loop hangs, the node reports no replicas.
    private IEnumerable<ReplicaState> ReadReplicas()
    {
        Task<ReplicaState?[]> states = Task.WhenAll(_raft.Groups.Select(group => _raft.GetStateAsync(group.Name)));
        return Task.WaitAny([states], StateTimeout) == 0 && states.IsCompletedSuccessfully
            ? states.Result.OfType<ReplicaState>().Where(static state => state.IsMember)
            : [];
    }

    private static void Count(string name, string? unit, string description, Func<NodeMetrics, long> read) => s_meter.CreateObservableCounter(name, () => Measure(read), unit, description);

    private static void Size(string name, string description, Func<NodeMemory, long> read) =>
        s_meter.CreateObservableGauge(name, () => Measure(node => read(node._raft.Memory)), "By", description);

    private static IEnumerable<Measurement<T>> Measure<T>(Func<NodeMetrics, T> read)
        where T : struct => s_nodes.Keys.Select(node => new Measurement<T>(read(node), node._name));

    private IEnumerable<Measurement<double>> Quantiles(LatencyHistogram histogram) =>
        ((double[])[0.5, 0.99, 1]).Select(quantile => new Measurement<double>(histogram.Quantile(quantile), _name, new KeyValuePair<string, object?>("quantile", quantile)));
}
