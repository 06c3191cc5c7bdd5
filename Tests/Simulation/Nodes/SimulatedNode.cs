using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Simulation;

/// <summary>
/// A simulated machine: a disk, and the same <see cref="RaftNode"/> as in production. It can be started, paused and crashed. A crash keeps or loses each
/// unsynced write, and the next start recovers from the disk.
/// </summary>
public sealed class SimulatedNode : SimulatedProcess
{
    private readonly SimulatedNetwork _network;
    private readonly NodeLog _log;
    private readonly Dictionary<string, IStateMachine> _machines = new(StringComparer.Ordinal);
    private readonly SimulationRandom _random;
    private TimeSpan _bootTime;
    private long _rateSetUs;

    /// <summary>Creates a machine with an empty disk; it is not started.</summary>
    /// <param name="world">Where it lives.</param>
    /// <param name="network">The network.</param>
    /// <param name="name">Its name, such as <c>n1</c>.</param>
    /// <param name="options">How it is set up.</param>
    public SimulatedNode(World world, SimulatedNetwork network, string name, SimulatedNodeOptions options) : base(world, name)
    {
        ArgumentNullException.ThrowIfNull(network);
        (_network, Options, _random) = (network, options, world.Random.Fork());
        NodeId = NewNodeId();
        Disk = new SimulatedDisk((int)(_random.Next() >> 33), name);
        _log = new NodeLog(this);
        network.Add(this);
    }

    /// <summary>How it is set up.</summary>
    public SimulatedNodeOptions Options { get; set; }

    /// <summary>The random id of its disk.</summary>
    public Guid NodeId { get; private set; }

    /// <summary>Its disk.</summary>
    public SimulatedDisk Disk { get; }

    /// <summary>How long its disk takes.</summary>
    public DiskTimes DiskTimes { get; } = new();

    /// <summary>How often its loop was woken.</summary>
    internal long Turns { get; set; }

    /// <summary>How fast its clock runs, in parts of a million; 1,000,000 is right.</summary>
    public long ClockRate
    {
        get;
        set
        {
            (_bootTime, _rateSetUs) = (BootTime(), World.NowUs);
            field = value;
        }
    } = 1_000_000;

    /// <summary>The running node, or null.</summary>
    public RaftNode? Raft { get; private set; }

    /// <summary>The storage engine of its current or last life, or null.</summary>
    internal StorageEngine? Engine { get; private set; }

    /// <summary>The files that a fault has damaged. The node may call no other one damaged.</summary>
    internal HashSet<string> Damaged { get; } = [];

    /// <summary>Why the last start failed, or null.</summary>
    public Exception? StartFailure { get; private set; }

    /// <summary>Observes the node, or null.</summary>
    public INodeObserver? Observer { get; set; }

    /// <summary>Called after a power failure during a disk operation, when the node is down. If null, <see cref="Crash"/> loses unsynced data.</summary>
    public Action<SimulatedNode>? PowerLost { get; set; }

    /// <summary>The delay in milliseconds of each batch of writes to a group; null for none. It ends with the node's process.</summary>
    public Func<string, ReadOnlyMemory<byte>, int>? DelayOfWrites { get; set; }

    /// <summary>Returns the list in which writes to a group wait while a capture holds them; otherwise null.</summary>
    internal Func<string, List<Action>?>? WaitersOf { get; set; }

    /// <summary>Called when a replica, or the whole node, stopped for good by itself: an invariant was broken, or the disk failed.</summary>
    public Action<SimulatedNode, Exception>? Failed { get; set; }

    /// <summary>Starts it from what its disk holds.</summary>
    /// <returns>False when that failed; see <see cref="StartFailure"/>.</returns>
    public bool Start()
    {
        Begin();
        StartFailure = null;
        _machines.Clear();
        NodeClock clock = new(World, this);
        RaftNodeOptions options = new()
        {
            ClusterId = Options.ClusterId, Node = Name, NodeId = NodeId, Raft = Options.Raft, SnapshotThresholdBytes = Options.SnapshotThresholdBytes,
            SnapshotGrowth = Options.SnapshotGrowth, LogSegmentBytes = Options.LogSegmentBytes, RetainedBytes = Options.RetainedBytes, SnapshotChunkBytes = Options.SnapshotChunkBytes,
            NextSeed = _random.Next, Time = clock, MaxGather = Options.MaxGather, CacheBytes = Options.Engine?.CacheBytes,
            ScrubPeriod = Options.Engine?.ScrubPeriod ?? RaftNodeOptions.DefaultScrubPeriod, MemoryBudgetBytes = Options.MemoryBudgetBytes,
            LeaseReads = Options.LeaseReads, LeaseClock = BootTime, OwnsGivenMemory = true,
            Congestion = new(() => CongestionMs, node => node == KnownDown, () => IsAtCpuLimit, () => CpuCores),
        };
        WatchedDisk disk = new(Disk);
        Engine = Options.Engine is { } sizes ? NewEngine(disk, sizes) : null;
        try
        {
            Raft = RaftNode.Start(
                options, disk, new NodeTransport(World, _network, this), MakeMachine, _log, new NodeScheduler(World, this, clock, disk));
            Engine?.DeleteLeftovers();
            World.Trace?.Line($"{Name} starts");
            Observer?.Started(this);
            return true;
        }
        catch (Exception e) when (e is LogCorruptException or NodeDirectoryException or DiskException or SimulatedCrashException or SnapshotCorruptException)
        {
            World.Trace?.Line($"{Name} cannot start: {e.Message}");
            (StartFailure, Raft) = (e, null);
            if (Disk.IsCrashed) LosePower();
            else End();
            Observer?.StartFailed(this, e);
            return false;
        }
    }

    /// <summary>Creates its replica of a group unless it has one; the replica is durable some time later.</summary>
    /// <param name="group">The group.</param>
    /// <param name="initial">The configuration that the group begins with. Nothing happens when this node's disk is not in it.</param>
    public void CreateGroup(GroupId group, Membership initial)
    {
        // If this fails, the node stops with its log, and the next start creates the group again.
        _ = CreateGroupAsync(group, initial);
    }

    internal Task CreateGroupAsync(GroupId group, Membership initial)
    {
        ArgumentNullException.ThrowIfNull(initial);
        if (Raft is null) throw new InvalidOperationException($"{Name} does not run.");
        if (Raft.HasGroup(group.Name)) return Task.CompletedTask;
        MemberId self = MemberId.None;
        foreach (Member member in initial.All())
            if (member.Node == Name && member.NodeId == NodeId) self = member.Id;
        // Every other disk waits until a leader says that it was added.
        return self.IsNone ? Task.CompletedTask : Raft.CreateGroupAsync(group, self, initial);
    }

    /// <summary>Ends it at once, in the middle of whatever it does.</summary>
    /// <param name="fate">The fate of unsynced bytes: they are kept if only the process died.</param>
    public void Crash(UnsyncedFate fate)
    {
        if (!IsUp && !Disk.IsCrashed) return;
        World.Trace?.Line($"{Name} crashes, unsynced: {fate}");
        Die();
        Disk.Restart(fate);
    }

    /// <summary>While it is down: it gets an empty directory, which has another id.</summary>
    public void Wipe()
    {
        if (IsUp) throw new InvalidOperationException($"{Name} runs.");
        World.Trace?.Line($"{Name} gets an empty disk");
        Disk.Lose(_ => true);
        NodeId = NewNodeId();
    }

    private Guid NewNodeId() => new((int)_random.Next(), 0, 0x4000, 0x80, 0, 0, 0, 0, 0, 0, 1);

    /// <summary>The state machine of a group, while the node runs.</summary>
    public IStateMachine? Machine(string group) => _machines.GetValueOrDefault(group);

    /// <summary>Its replica of a group, to look at between events; null when there is none.</summary>
    internal Raft.Node.Replica? ReplicaOf(string group) => LoopOf(Raft)?.Find(group);

    /// <summary>The core of its replica of a group, to look at between events; null when there is none.</summary>
    public RaftCore? Core(string group) => LoopOf(Raft)?.Find(group)?.Core;

    /// <summary>Its log's handle of a group, to look at between events; null when there is none.</summary>
    internal LogGroup? LogOf(string group) => LoopOf(Raft)?.Find(group)?.LogGroup;

    /// <summary>Its log, to look at between events; null while it is down.</summary>
    internal WriteAheadLog? Log => LoopOf(Raft)?.Log;

    /// <summary>The time by which its process reports that messages may be late.</summary>
    internal long CongestionMs { get; set; }

    /// <summary>Whether its process reports that it is throttled.</summary>
    internal bool IsAtCpuLimit { get; set; }

    /// <summary>The limit of CPU time that its process reports.</summary>
    internal double CpuCores { get; set; } = double.PositiveInfinity;

    /// <summary>The node that its process knows to have ended; null for none.</summary>
    internal string? KnownDown { get; set; }

    /// <summary>Gives the running node a record of its waits for a CPU, as its thread would keep it.</summary>
    internal void ReportCpuWaits(CpuWaits waits) => LoopOf(Raft)!.CpuWaits = waits;

    private static NodeLoop? LoopOf(RaftNode? node) => (NodeLoop?)node?.Loop;

    /// <summary>Why its replica of a group does not run any more, or null while it does.</summary>
    public string? Failure(string group) => LoopOf(Raft)?.Find(group)?.Failure;

    /// <summary>Whether the node or one of its replicas has stopped after an error, such as a failed disk. It does not serve until it is started again.</summary>
    public bool HasStopped
    {
        get
        {
            if (Raft is not { } raft) return false;
            // Not every node that stops has a replica that tells: the first one may just have been in the making.
            if (raft.StopReason is not null || Log!.State == LogState.Failed) return true;
            foreach (string group in _machines.Keys)
                if (ReplicaOf(group) is { Failure: not null, IsOlderCopy: false }) return true; // a restart does not help an older copy
            return false;
        }
    }

    /// <summary>Live bytes of a group's log: encoded entries and hard state, without padding.</summary>
    public long LogBytes(string group) => LoopOf(Raft)?.Find(group)?.LogGroup.LiveBytes ?? 0;

    /// <summary>Takes in a client's batch, as the replica's grain does.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="isQuery">Whether it is a batch of reads.</param>
    /// <param name="payload">The batch.</param>
    /// <param name="answer">Takes the answer; not called when the node dies before.</param>
    /// <param name="onFollower">Whether a follower may answer it.</param>
    /// <param name="incarnation">The group's incarnation that is meant, or 0 for any.</param>
    public void Submit(string group, bool isQuery, ReadOnlyMemory<byte> payload, Action<ClerkReply> answer, bool onFollower = false, long incarnation = 0)
    {
        if (!isQuery && DelayOfWrites?.Invoke(group, payload) is > 0 and int delay) After(delay * 1000L, () => Take(group, isQuery, payload, answer, onFollower, incarnation));
        else Take(group, isQuery, payload, answer, onFollower, incarnation);
    }

    /// <summary>Takes in a batch of reads from the silo of a follower.</summary>
    internal void Read(string group, ReadOnlyMemory<byte> payload, ReadWitness? witness, Action<ClerkReply> answer) =>
        Pass(group, isQuery: true, payload, answer, onFollower: false, incarnation: 0, witness);

    private void Take(string group, bool isQuery, ReadOnlyMemory<byte> payload, Action<ClerkReply> answer, bool onFollower, long incarnation)
    {
        if (!isQuery && WaitersOf?.Invoke(group) is { } held)
            held.Add(() => Pass(group, isQuery, payload, answer, onFollower, incarnation));
        else Pass(group, isQuery, payload, answer, onFollower, incarnation);
    }

    private void Pass(
        string group, bool isQuery, ReadOnlyMemory<byte> payload, Action<ClerkReply> answer, bool onFollower, long incarnation,
        ReadWitness? witness = null)
    {
        if (Raft is not { } raft) return;
        int life = Life;
        bool isUrgent = group == GroupNames.Controller || KeyValueCodec.IsUrgent(payload.Span);
        Task<Outcome> task = isQuery
            ? raft.QueryAsync(group, incarnation, payload, witness, onFollower, isUrgent)
            : raft.ProposeAsync(group, incarnation, payload, isUrgent: isUrgent);
        if (task.IsCompleted) Answer();
        else task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(Answer);

        void Answer()
        {
            if (Life != life) return;
            Outcome outcome = task.Result;
            if (outcome.Status == OutcomeStatus.Busy) Observer?.Refuses(this, isQuery);
            IStateMachine? machine = (Machine(group) as IWrappedMachine)?.Inner ?? Machine(group);
            answer(new ClerkReply(outcome.Status, outcome.Result, outcome.Leader, outcome.Time.Milliseconds, outcome.Error)
            {
                RetryAfterMs = outcome.RetryAfterMs,
                HasOnePhase = machine is KeyValueStateMachine { ClusterVersion: >= ClusterFormats.OnePhase },
            });
        }
    }

    /// <summary>The machine's clock for leases. It counts through pauses and restarts.</summary>
    private TimeSpan BootTime() => _bootTime + TimeSpan.FromTicks((World.NowUs - _rateSetUs) * ClockRate / 100_000);

    internal long Elapsing(long delayUs) => delayUs * 1_000_000 / ClockRate;

    /// <summary>The duration of the next read of items.</summary>
    internal long NextReadUs() =>
        Math.Max(0, Math.Max(DiskTimes.HangsUntilUs, DiskTimes.ReadsHangUntilUs) - World.NowUs) + DiskTimes.LeastReadUs
        + _random.Between(1, DiskTimes.ReadUs + 1);

    /// <summary>Continues outside of the loop's turn, after the time of a read. A real node's callers have threads of their own.</summary>
    internal Task LeaveLoopAsync()
    {
        if (Engine is null) return Task.CompletedTask;
        TaskCompletionSource left = new();
        After(NextReadUs(), left.SetResult);
        return left.Task;
    }

    internal void Report(LogLevel level, Exception? reason, Func<string> text)
    {
        // Exceptions caused by a power failure are not failures of the node: it is dead.
        if (Disk.IsCrashed) return;
        World.Trace?.Line($"{Name} reports: {text()} {reason?.Message}");
        if (level >= LogLevel.Error) Failed?.Invoke(this, reason ?? new InvalidOperationException(text()));
    }

    internal void LosePower()
    {
        Die();
        World.Trace?.Line($"{Name} lost its power in the middle of a disk operation");
        if (PowerLost is { } handler) handler(this);
        else Disk.Restart(UnsyncedFate.Random);
    }

    private void Die()
    {
        if (Raft is not null) Observer?.Ended(this);
        (Raft, DelayOfWrites) = (null, null);
        if (IsUp) End();
    }

    private IStateMachine MakeMachine(GroupId group)
    {
        IStateMachine machine = Options.Machines(this, group);
        if (((machine as IWrappedMachine)?.Inner ?? machine) is KeyValueStateMachine store) Engine?.Attach(store);
        return _machines[group.Name] = machine;
    }

    private StorageEngine NewEngine(IDisk disk, EngineSizes sizes)
    {
        RunOptions options = new()
        {
            BlockBytes = sizes.BlockBytes, BufferBytes = 4 * sizes.BlockBytes, CacheBytes = sizes.IndexBytes, MaxOpenFiles = 4,
        };
        return new StorageEngine(disk, options, _random.Next())
        {
            FileBytes = sizes.FileBytes, LongMergeBytes = sizes.FileBytes, CopyBytes = 2 * sizes.BlockBytes,
        };
    }
}
