using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Watching;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Controller;
using Quorleans.KeyValue.Handoff;
using Quorleans.KeyValue.Members;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>
/// The server of a node, which grains, direct connections and the silo's own Clerk call. It is opened before the silo starts and disposed
/// after the silo has stopped. No continuation of its methods runs on an activation's scheduler.
/// </summary>
/// <remarks>
/// It forwards each call to the class for that job:
/// <code>
/// LocalReplicas        opens the data directory and the log, and creates replicas
/// StateMachines        creates and finds the replicas' state machines
/// RaftRequests         requests of other nodes' replicas
/// Submissions          clients' reads and writes
/// LateReplies          replies that a client requests with a second call
/// Captures             read snapshots, for backups and exports
/// NodeWatches          clients' watches
/// NodeTails            the changes that wait for the archive
/// MembershipChanges    changes of a group's members
/// LeadershipTransfers  changes of a group's leader
/// ReplicaReports       the status of a replica
/// NodeReports          the status of the node and its machine
/// </code>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeService : IAsyncDisposable
{
    /// <summary>The first group of every cluster, which owns all shards at the beginning.</summary>
    public const string StoreGroup = "g1";

    private readonly ClusterDescription _cluster;
    private readonly LocalReplicas _replicas;
    private readonly StateMachines _machines;
    private readonly RaftRequests _raftRequests;
    private readonly Captures _captures;
    private readonly NodeWatches _watches;
    private readonly MembershipChanges _membership;
    private readonly LeadershipTransfers _leadership;
    private readonly ReplicaReports _replicaReports;
    private readonly NodeReports _nodeReports;

    private NodeService(NodeDirectory directory, NodeServiceOptions options, ClusterDescription cluster, ILogger logger)
    {
        _cluster = cluster;
        Shards = ShardFunction.Parse(cluster.ShardFunction);
        Handoff = options.HandoffWithin(cluster.Limits);
        SpokenVersion = Math.Min(options.HighestVersion, ClusterFormats.Newest);
        (VersionSettle, MemoryBudgetBytes) = (options.VersionSettle, options.MemoryBudgetBytes);
        _watches = new NodeWatches(Shards.ShardCount, options.WatchWindowBytes, options.Time, shard => NodeOfShard?.Invoke(shard))
        {
            History = NodeWatches.HistoryOf(cluster.ClusterId), ClusterVersion = () => _machines!.HighestVersion,
        };
        _machines = new StateMachines(cluster, Shards, Handoff.Limits, _watches.Take);
        _replicas = new LocalReplicas(directory, cluster, logger) { AllowanceChanged = options.AllowanceChanged + _watches.FitInto };
        _raftRequests = new RaftRequests(_replicas, logger);
        _captures = new Captures(_replicas, _machines);
        _membership = new MembershipChanges(_replicas);
        _leadership = new LeadershipTransfers(_replicas);
        Tails = new NodeTails(_replicas, _machines, options.Time);
        Submissions = new Submissions(_replicas, _machines, _captures, Tails, options.Time);
        LateReplies = new LateReplies(Node, TimeProvider.System);
        _replicaReports = new ReplicaReports(_replicas, _machines, SpokenVersion);
        _nodeReports = new NodeReports(_replicas, _replicaReports, Submissions.Activity);
    }

    /// <summary>Raised on the node's loop when a replica has another role, leader or configuration. Handlers must be quick.</summary>
    internal event Action<ReplicaState>? ReplicaChanged;

    private event Action? ClusterChanged;

    /// <summary>The node's name.</summary>
    public string Node => _replicas.Node;

    /// <summary>The random id of its data directory.</summary>
    public Guid NodeId => _replicas.DiskId;

    /// <summary>The cluster's shard function.</summary>
    public ShardFunction Shards { get; }

    /// <summary>The initial nodes of the shard controller's group.</summary>
    public IReadOnlyList<string> ControllerNodes => [.. _cluster.Nodes.Select(static node => node.Name)];

    /// <summary>The options for moves of shards.</summary>
    public HandoffDriverOptions Handoff { get; }

    /// <summary>The node's replicas; null if it cannot serve for the reason in <see cref="Problem"/>.</summary>
    public RaftNode? Raft => _replicas.Raft;

    /// <summary>The reason why it cannot serve, and the remedy; null if it serves.</summary>
    public string? Problem => _replicas.Problem;

    /// <summary>The added and removed nodes, as the local replica of the group <c>members</c> knows them; null if there is none.</summary>
    public NodesAnswer? Nodes => (_machines.Find(GroupNames.Members) as MembersStateMachine)?.Nodes;

    /// <summary>The highest cluster version that this node accepts.</summary>
    public int SpokenVersion { get; }

    /// <summary>
    /// The highest cluster version of the replicas on this node. All nodes support it, so messages between nodes may use its formats. It
    /// never decreases while the node runs.
    /// </summary>
    public int ClusterVersion => Math.Max(_machines.HighestVersion, ClusterFormats.First);

    /// <summary>The memory of the cached indexes and filters of the node's runs, in bytes.</summary>
    internal long IndexCacheBytes => _replicas.Engine?.Runs.Cache.IndexBytes ?? 0;

    /// <summary>The keys that were fetched from the disk since the start, and the bytes that were read from runs.</summary>
    internal (long Keys, long Bytes) ColdReads =>
        _replicas.Engine is { } engine ? (engine.Counters.ColdKeys.Value, engine.Runs.Handles.BytesRead) : default;

    /// <summary>How often a block of a run was looked up in the cache, with or without success.</summary>
    internal long BlockLookups => _replicas.Engine?.Runs.Cache is { } cache ? cache.Hits + cache.Misses : 0;

    /// <summary>Returns the delay for a client's write to a group in milliseconds. Null if writes are never delayed.</summary>
    public Func<string, ReadOnlyMemory<byte>, int>? DelayOfWrites
    {
        get => Submissions.DelayOfWrites;
        set => Submissions.DelayOfWrites = value;
    }

    /// <summary>Returns a node that hosts a shard; null if none is known.</summary>
    public Func<ShardId, string?>? NodeOfShard { get; set; }

    /// <summary>The shards whose replicas differed at the last comparison by this node, one sentence for each.</summary>
    public IReadOnlyList<string> Findings { get; set; } = [];

    /// <summary>Handles clients' batches.</summary>
    internal Submissions Submissions { get; }

    /// <summary>See <see cref="NodeServiceOptions.MemoryBudgetBytes"/>.</summary>
    internal long MemoryBudgetBytes { get; }

    /// <summary>Holds writes, and reads groups at one moment.</summary>
    internal Captures Captures => _captures;

    /// <summary>Has the changes that wait for the archive.</summary>
    internal NodeTails Tails { get; }

    /// <summary>Has the recent changes.</summary>
    internal NodeWatches Watches => _watches;

    /// <summary>Exchanges replies that are not ready for tickets, for clients in other processes.</summary>
    internal LateReplies LateReplies { get; }

    /// <summary>Whether the data directory had no log before this start.</summary>
    internal bool IsNew => _replicas.IsNew;

    /// <summary>Whether this start created the store, alone or with the other initial nodes.</summary>
    internal bool IsFounder => _replicas.IsFounder;

    /// <summary>See <see cref="NodeDetails.SecondStoreRisk"/>.</summary>
    internal string? SecondStoreRisk { get; set; }

    /// <summary>The results of the production checklist, for <see cref="NodeDetails.UnmetItems"/> and the two members after it.</summary>
    internal (string[] Unmet, string[] Settings, Dictionary<string, string>? InMemory)? Checklist { get; set; }

    /// <summary>Whether the cluster has the group <c>members</c>.</summary>
    internal bool HasMembersGroup => _cluster.Members.Count > 0;

    /// <summary>The map of shards in the local replica of the shard controller, which may be stale; null if there is none.</summary>
    internal ShardMap? LocalMap => (_machines.Find(GroupNames.Controller) as ControllerStateMachine)?.Map;

    /// <summary>Called when <see cref="LocalMap"/> has changed, on the node's loop. Must be quick.</summary>
    internal Action? LocalMapChanged
    {
        set => _machines.MapChanged = value;
    }

    /// <summary>The time for which every node must have supported the next version before the cluster is raised to it.</summary>
    internal TimeSpan VersionSettle { get; }

    /// <summary>Says whether a node was removed from the cluster for good. The cluster's version does not wait for it.</summary>
    internal Func<string, bool>? IsRemoved { get; set; }

    /// <summary>Returns the values about security in <see cref="NodeDetails"/>.</summary>
    internal Func<(DateTimeOffset? Expiry, bool LacksUsers, bool HasWeakSecret)> DescribeSecurity { get; set; } = static () => default;

    /// <summary>Returns the value for <see cref="NodeDetails.Backup"/>.</summary>
    internal Func<BackupStatus?> DescribeBackups { get; set; } = static () => null;

    /// <summary>Returns the value for <see cref="NodeDetails.Archive"/>.</summary>
    internal Func<ArchiveStatus?> DescribeArchive { get; set; } = static () => null;

    /// <summary>Returns the value for <see cref="NodeDetails.StalledLoops"/>.</summary>
    internal Func<string[]> DescribeLoops { get; set; } = static () => [];

    /// <summary>Returns load shedding's refusals since the start, and <see cref="NodeDetails.Overload"/>.</summary>
    internal Func<(long Refused, Shortage Cause)> DescribeRefusals { get; set; } = static () => default;

    /// <summary>Returns the value for <see cref="NodeDetails.StrandedProviders"/>.</summary>
    internal Func<string[]> FindStrandedProviders { get; set; } = static () => [];

    /// <summary>Returns the value for <see cref="NodeDetails.Recent"/>.</summary>
    internal Func<RecentRecords?> DescribeRecent { get; set; } = static () => null;

    /// <summary>The path of its data directory.</summary>
    internal string DataDirectory => _replicas.Path;

    /// <summary>See <see cref="NodeDetails.Zone"/>.</summary>
    internal string? Zone { get; set; }

    /// <summary>Returns the value for <see cref="NodeDetails.Autopilot"/>.</summary>
    internal Func<AutopilotStatus?> DescribeAutopilot { get; set; } = static () => null;

    /// <summary>The value for <see cref="NodeDetails.LacksTracker"/>.</summary>
    internal bool LacksTracker { get; set; }

    /// <summary>The autopilot's record in the local replica of the group <c>members</c>; null if there is none.</summary>
    internal AutopilotEntry? AutopilotEntry => (_machines.Find(GroupNames.Members) as MembersStateMachine)?.Autopilot;

    /// <summary>Opens a node: locks and checks its directory, recovers its log, and starts its replicas.</summary>
    /// <param name="options">The node's options.</param>
    /// <param name="cluster">The description of its cluster.</param>
    /// <param name="transport">Sends its messages.</param>
    /// <param name="logger">Receives errors, and the line that names the data directory.</param>
    /// <returns>The node. If its log is corrupt, it starts, serves nothing, and reports the reason.</returns>
    /// <exception cref="NodeDirectoryException">The directory cannot be used.</exception>
    /// <exception cref="DiskException">The disk failed.</exception>
    public static async Task<NodeService> OpenAsync(
        NodeServiceOptions options, ClusterDescription cluster, IRaftTransport transport, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(cluster);
        NodeDirectory directory = NodeDirectory.Open(options.DataDirectory, options.Node, cluster.ClusterId);
        NodeService? service = null;
        try
        {
            service = new NodeService(directory, options, cluster, logger);
            await service._replicas.StartAsync(options, transport, service._machines.Create).ConfigureAwait(false);
            service.FollowRaft();
            return service;
        }
        catch
        {
            if (service is null) directory.Dispose();
            else await service.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc cref="LocalReplicas.CreateGroupAsync"/>
    public Task CreateGroupAsync(GroupId group, IEnumerable<(string Node, Guid NodeId)> first) => _replicas.CreateGroupAsync(group, first);

    /// <inheritdoc cref="StateMachines.FindStore"/>
    public KeyValueStateMachine? FindStore(string group) => _machines.FindStore(group);

    /// <inheritdoc cref="RaftRequests.HandleAsync"/>
    public Task<RaftFrame> HandleAsync(string group, RaftFrame request) => _raftRequests.HandleAsync(group, request);

    /// <inheritdoc cref="RaftRequests.HandleBatchAsync"/>
    public Task<RaftFrames> HandleBatchAsync(RaftFrames request) => _raftRequests.HandleBatchAsync(request);

    /// <summary>Handles a client's batch.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="request">The batch.</param>
    public Task<SubmitReply> SubmitAsync(string group, SubmitRequest request) => Submissions.SubmitAsync(group, request);

    /// <summary>Handles a client's batches for several groups.</summary>
    /// <param name="request">The batches.</param>
    public Task<SubmitReplies> SubmitBatchesAsync(SubmitRequests request) => SubmitBatchesAsync(request, user: null);

    /// <summary>Returns the outcome of a batch that was not known when the others in its call were answered.</summary>
    /// <param name="ticket">Its ticket.</param>
    public Task<SubmitReply> AwaitReplyAsync(long ticket) => LateReplies.TakeAsync(ticket, user: null);

    /// <summary>Delays new writes of a group that this node leads.</summary>
    /// <param name="group">The group's name.</param>
    public Task<HoldReply> HoldWritesAsync(string group) => _captures.HoldWritesAsync(group);

    /// <inheritdoc cref="Captures.CaptureAsync"/>
    public Task<CaptureReply> CaptureAsync(string group, long ticket) => _captures.CaptureAsync(group, ticket);

    /// <inheritdoc cref="Captures.ReadAsync(long, int, byte[])"/>
    public Task<CapturePage> ReadCaptureAsync(long ticket, int shard, byte[] after) => _captures.ReadAsync(ticket, shard, after);

    /// <inheritdoc cref="Captures.ReadAsync(CaptureRange)"/>
    public Task<CaptureRangePage> ReadCaptureAsync(CaptureRange request) => _captures.ReadAsync(request);

    /// <inheritdoc cref="Captures.CommitAsync"/>
    public Task<bool> CommitCaptureAsync(long ticket, byte[][] transactions) => _captures.CommitAsync(ticket, transactions);

    /// <inheritdoc cref="Captures.End"/>
    public void EndCapture(long ticket) => _captures.End(ticket);

    /// <summary>Returns changes of shards on this node, and waits until there are some.</summary>
    /// <param name="channel">The client's number for a series of requests. A new request ends the previous one with that number.</param>
    /// <param name="waitMs">The time after which the call returns without changes.</param>
    /// <param name="request">The encoded <see cref="ChangesRequest"/>.</param>
    public Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request) =>
        Problem is { } problem ? Task.FromResult(new WatchReply([], problem)) : _watches.AskAsync(channel, waitMs, request);

    /// <inheritdoc cref="MembershipChanges.ChangeAsync"/>
    public Task<MembershipReply> ChangeMembershipAsync(string group, MembershipRequest request) => _membership.ChangeAsync(group, request);

    /// <inheritdoc cref="LeadershipTransfers.TransferAsync"/>
    public Task<string?> TransferLeadershipAsync(string group, string target) => _leadership.TransferAsync(group, target);

    /// <inheritdoc cref="LeadershipTransfers.TransferAllAsync"/>
    public Task HandOverAsync(Func<string, bool> isUp) => _leadership.TransferAllAsync(isUp);

    /// <inheritdoc cref="ReplicaReports.DescribeAsync"/>
    public Task<ReplicaStatus> DescribeAsync(string group) => _replicaReports.DescribeAsync(group);

    /// <inheritdoc cref="ReplicaReports.DescribeShardsAsync"/>
    public Task<ShardReport[]> DescribeShardsAsync(string group) => _replicaReports.DescribeShardsAsync(group);

    /// <inheritdoc cref="ReplicaReports.ReadTimesToLiveAsync"/>
    internal Task<long?[]> ReadTimesToLiveAsync(string[] groups, byte[][] keys, long[] versions) =>
        _replicaReports.ReadTimesToLiveAsync(groups, keys, versions);

    /// <summary>Returns the node's status.</summary>
    public async Task<NodeDetails> DescribeNodeAsync() =>
        await _nodeReports.DescribeAsync(DescribeSecurity(), Findings).ConfigureAwait(false)
        with
        {
            Backup = DescribeBackups(), Zone = Zone, Autopilot = DescribeAutopilot(), LacksTracker = LacksTracker,
            SecondStoreRisk = SecondStoreRisk, StalledLoops = DescribeLoops(), Recent = DescribeRecent(),
            Overload = DescribeRefusals().Cause,
            UnmetItems = Checklist?.Unmet, SharedSettings = Checklist?.Settings, Archive = DescribeArchive(), ServesArchive = true,
            MemoryProviders = Checklist?.InMemory,
            StrandedProviders = FindStrandedProviders(),
        };

    /// <summary>Stops the node like a crash. It no longer writes, sends or answers anything.</summary>
    public void Kill() => Raft?.Kill($"Node {Node} was stopped abruptly.");

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _watches.Dispose();
        return _replicas.DisposeAsync();
    }

    /// <summary>Handles the batches of a user, who alone may request the late replies. Even a single batch may get a ticket.</summary>
    internal async Task<SubmitReplies> SubmitBatchesAsync(SubmitRequests request, string? user) =>
        LateReplies.Pack(await Submissions.SubmitAsync(request, waitsForSingleBatch: false).ConfigureAwait(false), user);

    /// <summary>Drops the keys that a group's only replica cannot read.</summary>
    /// <returns>Their ranges; null while that is under way.</returns>
    internal async Task<LostKeys[]?> AcceptLossAsync(string group)
    {
        RaftNode raft = Raft ?? throw new RaftRefusedException(_replicas.ExplainMissing(group));
        (string? refusal, LostRange[]? dropped) = await raft.AcceptLossAsync(group).ConfigureAwait(false);
        return refusal is not null ? throw new RaftRefusedException(refusal) : dropped is null ? null : ReplicaReports.Describe(dropped);
    }

    /// <inheritdoc cref="LocalReplicas.ClearAsync"/>
    internal async Task<string?> ClearAsync(Guid damage)
    {
        string? problem = await _replicas.ClearAsync(damage).ConfigureAwait(false);
        if (problem is null) FollowRaft();
        return problem;
    }

    /// <summary>Adds a handler of <see cref="RaftNode.ClusterChanged"/> for the rest of the node's life.</summary>
    internal void OnClusterChange(Action wake) => ClusterChanged += wake;

    /// <inheritdoc cref="NodeReports.ReadGauges"/>
    internal NodeSample ReadGauges() => _nodeReports.ReadGauges() with { Refused = DescribeRefusals().Refused };

    /// <inheritdoc cref="RaftNode.ExtensionMs"/>
    internal long ExtensionMs => Raft?.ExtensionMs ?? 0;

    /// <summary>The time for which a replica's previous leader had been silent, and whether that was an election timeout.</summary>
    internal (long Ms, bool TimedOut) LeaderSilenceOf(ReplicaState replica)
    {
        if (Raft?.Options.Raft is not { } options) return default;
        return ((long)replica.LeaderSilenceTicks * options.TickMilliseconds, replica.LeaderSilenceTicks >= options.ElectionTicks);
    }

    /// <inheritdoc cref="StateMachines.VersionOf"/>
    internal int VersionOf(string group) => _machines.VersionOf(group);

    /// <summary>Ends the clients' watches. A silo that stops would otherwise wait for their calls to the node's grain.</summary>
    internal void EndWatches() => _watches.Dispose();

    // A node whose log is damaged gets its replicas only when it is cleared, long after the background loops have subscribed.
    private void FollowRaft()
    {
        _watches.Raft = Raft;
        Raft?.ClusterChanged += () => ClusterChanged?.Invoke();
        Raft?.RoleChanged += state => ReplicaChanged?.Invoke(state);
        Raft?.MembersChanged += state => ReplicaChanged?.Invoke(state);
    }
}
