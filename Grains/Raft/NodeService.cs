using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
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
/// A node in its silo: its data directory, its log and its replicas. It is opened before the silo starts, so that grains can use it, and disposed after the
/// silo has stopped.
/// </summary>
public sealed partial class NodeService : IAsyncDisposable
{
    /// <summary>The first group of every cluster, which owns all shards at the beginning.</summary>
    public const string StoreGroup = "g1";

    // Limits the duration of a graceful stop. A node usually takes over a leadership within milliseconds.
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(10);

    // Weak references, so that the data of a removed group does not stay in memory.
    private readonly ConcurrentDictionary<string, WeakReference<IStateMachine>> _machines = new(StringComparer.Ordinal);
    private readonly NodeDirectory _directory;
    private readonly ClusterDescription _cluster;
    private readonly ILogger _logger;
    private NodeMetrics? _metrics;
    private string? _refusal;

    private NodeService(NodeDirectory directory, ClusterDescription cluster, ILogger logger) =>
        (_directory, _cluster, _logger, Shards) = (directory, cluster, logger, ShardFunction.Parse(cluster.ShardFunction));

    /// <summary>The node's name.</summary>
    public string Node => _directory.Identity.Node;

    /// <summary>The random id of its data directory.</summary>
    public Guid NodeId => _directory.Identity.NodeId;

    /// <summary>The cluster's shard function.</summary>
    public ShardFunction Shards { get; }

    /// <summary>The initial nodes of the shard controller's group.</summary>
    public IReadOnlyList<string> ControllerNodes => [.. _cluster.Nodes.Select(static node => node.Name)];

    /// <summary>Whether the cluster has the group <c>members</c>. An embedded cluster has none.</summary>
    internal bool HasMembersGroup => _cluster.Members.Count > 0;

    /// <summary>Returns the delay for a client's write to a group in milliseconds. Null if writes are never delayed.</summary>
    public Func<string, ReadOnlyMemory<byte>, int>? DelayOfWrites { get; set; }

    /// <summary>The options for moves of shards.</summary>
    public HandoffDriverOptions Handoff { get; private set; } = HandoffDriverOptions.Default;

    /// <summary>The store of a local replica, or null. The node's event loop changes it, so other threads may read only thread-safe members.</summary>
    /// <param name="group">The group's name.</param>
    public KeyValueStateMachine? FindStore(string group) => FindMachine(group) as KeyValueStateMachine;

    /// <summary>The added and removed nodes, as the local replica of the group <c>members</c> knows them; null if there is none.</summary>
    public NodesAnswer? Nodes => (FindMachine(GroupNames.Members) as MembersStateMachine)?.Nodes;

    /// <summary>The map of shards in the local replica of the shard controller, which may be behind the newest; null if there is none.</summary>
    internal ShardMap? LocalMap => (FindMachine(GroupNames.Controller) as ControllerStateMachine)?.Map;

    /// <summary>Called when <see cref="LocalMap"/> has changed, on the node's loop. Must be quick.</summary>
    internal Action? LocalMapChanged { get; set; }

    /// <summary>The node's replicas; null if it cannot serve for the reason in <see cref="Problem"/>.</summary>
    public RaftNode? Raft { get; private set; }

    /// <summary>The reason why it cannot serve, and the remedy; null if it serves.</summary>
    public string? Problem => _refusal ?? Raft?.StopReason;

    /// <summary>Opens a node: locks and checks its directory, recovers its log, and starts its replicas.</summary>
    /// <param name="options">The node's options.</param>
    /// <param name="cluster">The description of its cluster.</param>
    /// <param name="transport">Sends its messages.</param>
    /// <param name="logger">Receives errors.</param>
    /// <returns>The node. If its log is corrupt, it starts, serves nothing, and reports the reason.</returns>
    /// <exception cref="NodeDirectoryException">The directory cannot be used.</exception>
    /// <exception cref="DiskException">The disk failed.</exception>
    public static async Task<NodeService> OpenAsync(NodeServiceOptions options, ClusterDescription cluster, IRaftTransport transport, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(cluster);
        NodeDirectory directory = NodeDirectory.Open(options.DataDirectory, options.Node, cluster.ClusterId);
        NodeService service = new(directory, cluster, logger);
        try
        {
            await service.StartAsync(options, transport).ConfigureAwait(false);
            return service;
        }
        catch
        {
            await service.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task StartAsync(NodeServiceOptions options, IRaftTransport transport)
    {
        // Buffers beside the memory budget shrink with a small one.
        long buffers = Math.Max(options.MemoryBudgetBytes / 4, 2L * _cluster.Limits.MaxBatchBytes);
        HandoffLimits moves = options.Handoff.Limits;
        Handoff = options.Handoff with { Limits = moves with { BufferBytes = Math.Min(moves.BufferBytes, buffers / 2) } };
        SpokenVersion = Math.Min(options.HighestVersion, ClusterFormats.Newest);
        VersionSettle = options.VersionSettle;
        _watches = CreateWatches(options);
        RaftNodeOptions raft = new()
        {
            ClusterId = _cluster.ClusterId, Node = Node, NodeId = _directory.Identity.NodeId, Raft = options.Raft,
            SnapshotThresholdBytes = options.SnapshotThresholdBytes, LogSegmentBytes = options.LogSegmentBytes, MaxGather = options.MaxGather, Time = options.Time,
            MemoryBudgetBytes = options.MemoryBudgetBytes, HeapBytes = options.HeapBytes,
        };
        raft = raft with { MaxSubmissionBytes = Math.Min(raft.MaxSubmissionBytes, buffers) };
        try
        {
            IDisk disk = options.ChangeDisk?.Invoke(_directory.Disk) ?? _directory.Disk;
            _watches.Raft = Raft = RaftNode.Start(raft, disk, transport, MakeMachine, _logger);
        }
        catch (Exception e) when (e is LogCorruptException or SnapshotCorruptException or NodeDirectoryException { Error: NodeDirectoryError.Malformed })
        {
            Refuse($"Node {Node} is corrupt and serves nothing: {e.Message} ({_directory.Path}). Keep the files for analysis; give the node an empty directory and add it again as a new member.");
            return;
        }

        _metrics = new NodeMetrics(Node, Raft);
        foreach (string group in (string[])[GroupNames.Members, GroupNames.Controller, StoreGroup])
            if (_refusal is null && !Raft.HasGroup(group)) await BeginAtCreationAsync(Raft, group).ConfigureAwait(false);
    }

    // The initial nodes of a group in a new cluster.
    private IReadOnlyList<ClusterNode> FirstNodesOf(string group) => group == GroupNames.Members ? _cluster.Members : _cluster.Nodes;

    /// <summary>
    /// Creates the replicas of a new cluster. A replica may start by itself only on the disk that the initial configuration names, and only once.
    /// Otherwise it could be a member that has lost its votes. All other nodes wait until the group's leader adds them.
    /// </summary>
    private async Task BeginAtCreationAsync(RaftNode raft, string group)
    {
        if (raft.FindPast(group) is { } past)
        {
            if (!past.Removed)
                Refuse($"Node {Node} has lost its log: {_directory.Path} says that member {past.Member} of {group} ran here, but no log of it is left. Give the node an empty directory and replace the member. An older copy of this one lacks acknowledged writes.");
            return;
        }

        IReadOnlyList<ClusterNode> first = FirstNodesOf(group);
        if (first.Any(node => node.Name == Node && node.NodeId != NodeId)) LogOtherDisk(_logger, Node, _directory.Path);
        if (first.Count > 0) await CreateGroupAsync(new GroupId(group, 1), first.Select(static node => (node.Name, node.NodeId))).ConfigureAwait(false);
    }

    /// <summary>
    /// Creates this node's replica of a new group. The initial configuration must name this disk, and the disk must never have had a replica of the
    /// group. Later members are added by the group's leader.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="first">The group's initial nodes with their disk ids. Their order determines the members' ids.</param>
    public async Task CreateGroupAsync(GroupId group, IEnumerable<(string Node, Guid NodeId)> first)
    {
        if (Raft is not { } raft || raft.HasGroup(group.Name)) return;
        Membership initial = Membership.Initial(first);
        Member? self = initial.Voters.Where(voter => voter.NodeId == NodeId && voter.Node == Node).Cast<Member?>().FirstOrDefault();
        if (self is { } member) await CreateAsync(raft, raft.CreateGroupAsync(group, member.Id, initial)).ConfigureAwait(false);
    }

    private string ExplainMissingReplica(string group)
    {
        if (Raft?.FindPast(group) is { Removed: true } past) return $"Node {Node} was member {past.Member} of {group} and was removed. Use add-replica to add it as a new member.";
        return FirstNodesOf(group).Any(node => node.Name == Node && node.NodeId != _directory.Identity.NodeId)
            ? $"Node {Node} has another disk than the one that the cluster was created with ({_directory.Path} is {_directory.Identity.NodeId}), so it is not a member of {group}. Restore its old directory, or replace the member: replace-replica {group} {Node} {Node}."
            : $"Node {Node} has no replica of {group}. Use add-replica to create one.";
    }

    // A running node waits until the disk has space again. A start must fail instead.
    private async Task CreateAsync(RaftNode raft, Task creation)
    {
        using PeriodicTimer look = new(TimeSpan.FromMilliseconds(100));
        while (await Task.WhenAny(creation, look.WaitForNextTickAsync().AsTask()).ConfigureAwait(false) != creation)
        {
            if (await raft.IsDiskExhaustedAsync().ConfigureAwait(false) && !creation.IsCompleted)
                throw new NodeDirectoryException(NodeDirectoryError.DiskFull, _directory.Path, $"The disk of the data directory '{_directory.Path}' is full: it has no space for a log. Free some space, then start again.");
        }

        await creation.ConfigureAwait(false);
    }

    private IStateMachine? FindMachine(string group) => _machines.TryGetValue(group, out WeakReference<IStateMachine>? machine) && machine.TryGetTarget(out IStateMachine? found) ? found : null;

    private IStateMachine MakeMachine(GroupId group)
    {
        // The version at which the cluster was created. Entries in the log raise it.
        int version = _cluster.FormatVersion;
        IStateMachine machine = group.Name switch
        {
            GroupNames.Controller => new ControllerStateMachine(ControllerOptionsOf(_cluster, Shards)) { ClusterVersion = version, MapChanged = () => LocalMapChanged?.Invoke() },
            GroupNames.Members => new MembersStateMachine { ClusterVersion = version },
            _ => GroupNames.TryParse(group.Name, out int gid)
                ? new KeyValueStateMachine(Shards, _cluster.Limits, new GroupRef(gid, group.Incarnation), ownsAll: group == new GroupId(StoreGroup, 1), Handoff.Limits) { ClusterVersion = version, Changed = _watches!.Take }
                : throw new ArgumentException($"{group.Name} is not a group that this program supports.", nameof(group)),
        };
        _machines[group.Name] = new WeakReference<IStateMachine>(machine);
        return machine;
    }

    // All replicas must always use the same options. They depend only on the cluster's description, which never changes.
    private static ControllerOptions ControllerOptionsOf(ClusterDescription cluster, ShardFunction shards) => new()
    {
        ShardCount = shards.ShardCount,
        Nodes = [.. cluster.Nodes.Select(static node => new ControllerNode(node.Name, node.NodeId))],
        Groups = [new JoiningGroup(1, [.. cluster.Nodes.Select(static node => node.Name)])],
    };

    private void Refuse(string problem)
    {
        _refusal = problem;
        LogRefusal(_logger, problem);
    }

    // Report a stopped node as failed. Otherwise `add-replica` would wait forever for it to create a replica.
    private ReplicaCondition ConditionWithoutReplica =>
        _refusal is not null ? ReplicaCondition.Corrupt : Problem is not null ? ReplicaCondition.Failed : ReplicaCondition.NotMember;

    private static ReplicaCondition ConditionOf(ReplicaState state) =>
        state.Failure is not null ? ReplicaCondition.Failed : state.DiskFull ? ReplicaCondition.DiskFull : state.IsMember ? ReplicaCondition.Running : ReplicaCondition.NotMember;

    /// <summary>The state of a local replica.</summary>
    /// <param name="group">The group's name.</param>
    public async Task<ReplicaStatus> DescribeAsync(string group)
    {
        ReplicaState? state = Raft is null ? null : await Raft.GetStateAsync(group).ConfigureAwait(false);
        Guid disk = _directory.Identity.NodeId;
        if (state is null)
            return new ReplicaStatus { Group = group, Node = Node, NodeId = disk, State = ConditionWithoutReplica.ToString(), Detail = Problem ?? ExplainMissingReplica(group), SpokenVersion = SpokenVersion };
        return new ReplicaStatus
        {
            Group = group,
            Incarnation = state.Group.Incarnation,
            Node = Node,
            MemberId = state.Self.Value,
            State = ConditionOf(state).ToString(),
            Detail = state.Failure,
            Role = state.Membership.IsVoter(state.Self) ? state.Role.ToString() : ReplicaStatus.Learner,
            Term = state.Term.Value,
            Leader = state.Leader,
            FirstIndex = state.First.Value,
            LastIndex = state.Last.Value,
            DurableIndex = state.Durable.Value,
            CommitIndex = state.Commit.Value,
            AppliedIndex = state.Applied.Value,
            SnapshotIndex = state.Snapshot.Value,
            LogBytes = state.LogBytes,
            Keys = FindStore(group)?.Statistics.Keys ?? 0,
            Voters = [.. state.Membership.Voters.Select(static voter => voter.Node)],
            NodeId = disk,
            ConfigurationIndex = state.Membership.Index.Value,
            IsChanging = state.Membership.IsJoint || state.Membership.Index > state.Commit,
            Members = DescribeMembers(state),
            ClusterVersion = VersionOf(group),
            SpokenVersion = SpokenVersion,
        };
    }

    /// <summary>The shards of a local replica; empty if it has no store or does not serve.</summary>
    /// <param name="group">The group's name.</param>
    public async Task<ShardReport[]> DescribeShardsAsync(string group)
    {
        if (Raft is not { } raft || FindStore(group) is null) return [];
        try
        {
            ShardStatus[] shards = await raft.LookAsync(group, static (machine, _, _) => ((KeyValueStateMachine)machine).DescribeShards()).ConfigureAwait(false);
            return [.. shards.Select(static shard => new ShardReport
            {
                Shard = shard.Shard.Value, Phase = shard.Phase.ToString(), Epoch = shard.Epoch, Keys = shard.Keys, Bytes = shard.Bytes,
                Digest = shard.Seal.ToString("x32", System.Globalization.CultureInfo.InvariantCulture),
            })];
        }
        catch (RaftRefusedException)
        {
            return [];
        }
    }

    /// <summary>Transfers a group's leadership to another node, and waits until that node leads.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="target">The next leader's node.</param>
    /// <returns>Null if the target leads; otherwise the error message.</returns>
    public async Task<string?> TransferLeadershipAsync(string group, string target)
    {
        if (Raft is null) return Problem;
        TransferStatus status = await Raft.TransferLeadershipAsync(group, target).ConfigureAwait(false);
        switch (status)
        {
            case TransferStatus.AlreadyLeader: return null;
            case TransferStatus.NotVoter: return $"{target} has no vote in {group}.";
            case TransferStatus.NotLeader: return $"{Node} is not the leader of {group}; ask the leader's node.";
            case TransferStatus.Started:
            default: break;
        }

        using PeriodicTimer poll = new(TimeSpan.FromMilliseconds(10));
        for (int i = 0; i < 300 && await poll.WaitForNextTickAsync().ConfigureAwait(false); i++)
            if ((await Raft.GetStateAsync(group).ConfigureAwait(false))?.Leader == target) return null;
        return $"{target} did not take over within 3 s; it may be down or far behind.";
    }

    /// <summary>
    /// Transfers all leaderships of this node before a graceful stop, within about ten seconds. Without a connection to other nodes it keeps them.
    /// </summary>
    /// <param name="isUp">Returns whether a node can be reached. Other nodes are skipped.</param>
    public async Task HandOverAsync(Func<string, bool> isUp)
    {
        ArgumentNullException.ThrowIfNull(isUp);
        if (Raft is null) return;
        long start = Stopwatch.GetTimestamp();
        foreach (GroupId group in Raft.Groups)
        {
            ReplicaState? state = await Raft.GetStateAsync(group.Name).ConfigureAwait(false);
            if (state is not { IsLeader: true }) continue;
            foreach (Member member in state.Membership.Voters)
                if (member.Node != Node && isUp(member.Node) && Stopwatch.GetElapsedTime(start) < TransferTimeout && await TransferLeadershipAsync(group.Name, member.Node).ConfigureAwait(false) is null)
                    break;
        }
    }

    /// <summary>Stops the node like a crash. It no longer writes, sends or answers anything.</summary>
    public void Kill() => Raft?.Kill($"Node {Node} was stopped abruptly.");

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _metrics?.Dispose();
        _watches?.Dispose();
        if (Raft is { } raft) await raft.DisposeAsync().ConfigureAwait(false);
        _directory.Dispose();
    }

    // Log this refusal only once, because a peer with an unsupported version repeats its requests.
    [LoggerMessage(12, LogLevel.Error, "{Refusal}")]
    private static partial void LogNewer(ILogger logger, string refusal);

    [LoggerMessage(10, LogLevel.Error, "{Problem}")]
    private static partial void LogRefusal(ILogger logger, string problem);

    [LoggerMessage(11, LogLevel.Warning, "Node {Node} has another disk ({Path}) than at the creation of the cluster. It hosts no replicas until it is added as a new member.")]
    private static partial void LogOtherDisk(ILogger logger, string node, string path);
}
