using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>Recovers the replicas in a data directory, creates new ones, and explains why one is missing.</summary>
/// <param name="directory">The locked directory, which this object unlocks when it is disposed.</param>
/// <param name="cluster">The description of the node's cluster.</param>
/// <param name="logger">Receives errors, and the line that names the directory.</param>
internal sealed partial class LocalReplicas(NodeDirectory directory, ClusterDescription cluster, ILogger logger) : IAsyncDisposable
{
    private const string NodeListName = "nodes.json";

    private readonly Lock _lock = new();
    private NodeMetrics? _metrics;
    private volatile string? _refusal;
    private Func<Task>? _start;
    private Task _clearing = Task.CompletedTask;
    private Guid _damage;

    /// <inheritdoc cref="RaftNodeOptions.AllowanceChanged"/>
    public Action<HeapAllowance>? AllowanceChanged { get; init; }

    /// <summary>The node's name.</summary>
    public string Node => directory.Identity.Node;

    /// <summary>The random id of the data directory.</summary>
    public Guid DiskId => directory.Identity.NodeId;

    /// <summary>The full path of the data directory.</summary>
    public string Path => directory.Path;

    /// <summary>Whether the directory had no log before this start.</summary>
    public bool IsNew { get; private set; }

    /// <summary>Whether this is the first start of a disk that the cluster's description names.</summary>
    public bool IsFounder { get; private set; }

    /// <summary>The replicas; null if the log is corrupt.</summary>
    public RaftNode? Raft { get; private set; }

    /// <summary>The files of the stores; null before the start.</summary>
    public StorageEngine? Engine { get; private set; }

    /// <summary>The reason why the node cannot serve, and the remedy; null if it serves.</summary>
    public string? Problem => _refusal ?? Raft?.StopReason;

    /// <summary>A random id if the log is damaged or lost, so that <see cref="ClearAsync"/> would help; otherwise empty.</summary>
    public Guid Damage
    {
        get
        {
            lock (_lock) return _damage;
        }
    }

    /// <summary>The condition of a group that has no replica here.</summary>
    /// <remarks>A stopped node is reported as failed. Otherwise <c>add-replica</c> would wait forever for it to create a replica.</remarks>
    public ReplicaCondition ConditionWithoutReplica =>
        _refusal is not null ? ReplicaCondition.Corrupt : Problem is not null ? ReplicaCondition.Failed : ReplicaCondition.NotMember;

    /// <summary>Recovers the log, starts its replicas, and creates those of a new cluster.</summary>
    /// <param name="options">The node's options.</param>
    /// <param name="transport">Sends the replicas' messages.</param>
    /// <param name="createMachine">Creates the state machine of a replica.</param>
    public async Task StartAsync(
        NodeServiceOptions options, IRaftTransport transport, Func<GroupId, StorageEngine, IStateMachine> createMachine)
    {
        // The directory's own flag does not tell: the bootstrap of a cluster creates the identity before the node opens.
        IsNew = !directory.Disk.List().Any(static name => LogSegmentNames.TryParse(name, out _));
        IsFounder = IsNew && _start is null && cluster.Nodes.Concat(cluster.Members).Any(node => node.NodeId == DiskId);
        _start = () => StartAsync(options, transport, createMachine);
        string[] knownGroups;
        try
        {
            WatchedDisk disk = new(options.ChangeDisk?.Invoke(directory.Disk) ?? directory.Disk);
            knownGroups = [.. ReplicaLedger.Read(disk).Entries.Where(static entry => !entry.Removed).Select(static entry => entry.Group)];
            StorageEngine engine = new(disk, StorageEngine.OptionsFor(options.MemoryBudgetBytes), (ulong)Random.Shared.NextInt64());
            Engine = engine;
            RaftNodeOptions raftOptions = options.ToRaftOptions(cluster, DiskId) with
            {
                AllowanceChanged = allowance =>
                {
                    engine.FitInto(allowance.Bytes);
                    AllowanceChanged?.Invoke(allowance);
                },
            };
            Raft = RaftNode.Start(raftOptions, disk, transport, group => createMachine(group, engine), logger);
            _refusal = null;
        }
        catch (Exception e)
            when (e is LogCorruptException or SnapshotCorruptException or NodeDirectoryException { Error: NodeDirectoryError.Malformed })
        {
            Refuse($"Node {Node} is corrupt and serves nothing: {e.Message} ({Path}). "
                + "Keep the files for analysis; give the node an empty directory and add it again as a new member.",
                // Without its ledger, the disk could become an old member again.
                canClear: e is not NodeDirectoryException && directory.Disk.Exists(ReplicaLedger.FileName));
            return;
        }

        _metrics = new NodeMetrics(Node, Raft, Engine!, Path);
        RefuseIfLogIsLost(Raft, knownGroups);
        foreach (string group in (string[])[GroupNames.Members, GroupNames.Controller, NodeService.StoreGroup])
            if (_refusal is null && !Raft.HasGroup(group)) await BootstrapAsync(Raft, group).ConfigureAwait(false);
        if (_refusal is not null) return;

        // A node that has lost its log is refused above. It needs its runs again when the log is back.
        Engine!.DeleteLeftovers();
        if (IsFounder) LogCreated(logger, Node, Path);
        else if (IsNew) LogJoined(logger, Node, Path);
        else LogOpened(logger, Node, Path);
    }

    /// <summary>Sets the files of a damaged log aside, and starts with an empty log. Every group must have removed this disk.</summary>
    /// <param name="damage">The value of <see cref="Damage"/>. A late request must not meet a later damage.</param>
    /// <returns>Null, or the reason for a failure.</returns>
    public async Task<string?> ClearAsync(Guid damage)
    {
        Task clearing;
        lock (_lock)
        {
            if (damage == Guid.Empty || damage != _damage) return $"Node {Node} does not have this damage.";
            // A damage gets one attempt. After a failure the node waits for a person.
            (_damage, clearing) = (Guid.Empty, _clearing = Task.Run(StartAnewAsync));
        }

        await clearing.ConfigureAwait(false);
        return Problem;
    }

    /// <summary>
    /// Creates this node's replica of a new group. The initial configuration must name this disk, and the disk must never have had a
    /// replica of the group. Later members are added by the group's leader.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="first">The group's initial nodes with their disk ids. Their order determines the members' ids.</param>
    public async Task CreateGroupAsync(GroupId group, IEnumerable<(string Node, Guid NodeId)> first)
    {
        if (Raft is not { } raft || raft.HasGroup(group.Name)) return;
        Membership initial = Membership.Initial(first);
        Member? self = initial.Voters.Where(voter => voter.NodeId == DiskId && voter.Node == Node).Cast<Member?>().FirstOrDefault();
        if (self is { } member) await FailIfDiskIsFullAsync(raft, raft.CreateGroupAsync(group, member.Id, initial)).ConfigureAwait(false);
    }

    /// <summary>Returns the reason why a group has no replica here, and the remedy.</summary>
    public string ExplainMissing(string group)
    {
        if (Problem is { } problem) return problem;
        if (Raft?.FindPast(group) is { Removed: true } past)
            return $"Node {Node} was member {past.Member} of {group} and was removed. Use add-replica to add it as a new member.";
        return HasOtherDisk(group)
            ? $"Node {Node} has another disk than the one that the cluster was created with ({Path} is {DiskId}), so it is not a member "
                + $"of {group}. Restore its old directory, or replace the member: replace-replica {group} {Node} {Node}."
            : $"Node {Node} has no replica of {group}. Use add-replica to create one.";
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Task clearing;
        lock (_lock) (_damage, clearing) = (Guid.Empty, _clearing);
        await clearing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await CloseAsync().ConfigureAwait(false);
        directory.Dispose();
    }

    private async Task CloseAsync()
    {
        _metrics?.Dispose();
        if (Raft is { } raft) await raft.DisposeAsync().ConfigureAwait(false);
        Engine?.Dispose();
    }

    private async Task StartAnewAsync()
    {
        await CloseAsync().ConfigureAwait(false);
        (Raft, _metrics) = (null, null);
        try
        {
            long deleted = DamagedFiles.SetAside(directory, directory.Disk.AvailableBytes);
            LogCleared(logger, Node, System.IO.Path.Combine(Path, DamagedFiles.Folder));
            if (deleted > 0) LogRunsDeleted(logger, Node, deleted);
            await _start!().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or DiskException or NodeDirectoryException)
        {
            Refuse($"Node {Node} cannot begin with an empty log: {e.Message} Check its disk, and give it an empty directory.",
                canClear: false);
        }
    }

    private IReadOnlyList<ClusterNode> InitialNodesOf(string group) => group == GroupNames.Members ? cluster.Members : cluster.Nodes;

    private bool HasOtherDisk(string group) => InitialNodesOf(group).Any(node => node.Name == Node && node.NodeId != DiskId);

    // A replica enters the log before the ledger, and is noted as removed before it leaves the log. So no crash looks like a loss.
    private void RefuseIfLogIsLost(RaftNode raft, string[] knownGroups)
    {
        foreach (string group in knownGroups)
        {
            if (raft.HasGroup(group) || raft.FindPast(group) is not { Removed: false } past) continue;
            Refuse($"Node {Node} has lost its log: {Path} says that member {past.Member} of {group} ran here, but no log of it is left. "
                + "Give the node an empty directory and replace the member. An older copy of this one lacks acknowledged writes.",
                canClear: true);
            return;
        }

        // Runs are written only after the ledger.
        if (directory.Disk.List().Any(static name => name.StartsWith(RunStore.Prefix, StringComparison.Ordinal))
            && !directory.Disk.Exists(ReplicaLedger.FileName))
        {
            RefuseWithoutLedger();
        }
    }

    private void RefuseWithoutLedger() => Refuse(
        $"Node {Node} has run in {Path}, but has lost its log and {ReplicaLedger.FileName}. Give it an empty directory.", canClear: false);

    // A replica may start by itself only on the disk that the initial configuration names, and only once. Otherwise it could be a member
    // that has lost its votes. All other nodes wait until the group's leader adds them.
    private async Task BootstrapAsync(RaftNode raft, string group)
    {
        if (raft.FindPast(group) is not null) return;

        // A node writes its list of nodes only after it has created its groups.
        if (InitialNodesOf(group).Any(node => node.NodeId == DiskId) && directory.Disk.Exists(NodeListName)
            && !directory.Disk.Exists(ReplicaLedger.FileName))
        {
            RefuseWithoutLedger();
            return;
        }

        if (HasOtherDisk(group)) LogOtherDisk(logger, Node, Path);
        if (InitialNodesOf(group) is { Count: > 0 } initial)
            await CreateGroupAsync(new GroupId(group, 1), initial.Select(static node => (node.Name, node.NodeId))).ConfigureAwait(false);
    }

    // A running node waits until the disk has space again. A start must fail instead.
    private async Task FailIfDiskIsFullAsync(RaftNode raft, Task creation)
    {
        using PeriodicTimer poll = new(TimeSpan.FromMilliseconds(100));
        while (await Task.WhenAny(creation, poll.WaitForNextTickAsync().AsTask()).ConfigureAwait(false) != creation)
        {
            if (!await raft.IsDiskExhaustedAsync().ConfigureAwait(false) || creation.IsCompleted) continue;
            throw new NodeDirectoryException(NodeDirectoryError.DiskFull, Path,
                $"The disk of the data directory '{Path}' is full: it has no space for a log. Free some space, then start again.");
        }

        await creation.ConfigureAwait(false);
    }

    private void Refuse(string problem, bool canClear)
    {
        lock (_lock) _damage = canClear ? Guid.NewGuid() : Guid.Empty;
        _refusal = problem;
        LogRefusal(logger, problem);
    }

    [LoggerMessage(10, LogLevel.Error, "{Problem}")]
    private static partial void LogRefusal(ILogger logger, string problem);

    [LoggerMessage(11, LogLevel.Warning,
        "Node {Node} has another disk ({Path}) than at the creation of the cluster. "
        + "It hosts no replicas until it is added as a new member.")]
    private static partial void LogOtherDisk(ILogger logger, string node, string path);

    [LoggerMessage(208, LogLevel.Warning,
        "Node {Node} begins with an empty log. Its damaged files are in {Path}; delete them after analysis.")]
    private static partial void LogCleared(ILogger logger, string node, string path);

    [LoggerMessage(412, LogLevel.Warning,
        "Node {Node} has deleted {Bytes} bytes of its former runs, because the disk has no room for new replicas beside them.")]
    private static partial void LogRunsDeleted(ILogger logger, string node, long bytes);

    [LoggerMessage(13, LogLevel.Information, "Node {Node} created a new store in {Path}")]
    private static partial void LogCreated(ILogger logger, string node, string path);

    [LoggerMessage(9302, LogLevel.Information, "Node {Node} joined the existing store in {Path}, which has no data yet")]
    private static partial void LogJoined(ILogger logger, string node, string path);

    [LoggerMessage(14, LogLevel.Information, "Node {Node} opened the existing store in {Path}")]
    private static partial void LogOpened(ILogger logger, string node, string path);
}
