using Quorleans.KeyValue;
using Quorleans.KeyValue.Handoff;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>Options of a node.</summary>
public sealed record NodeServiceOptions
{
    // The gaps between the pinned entries of a log take tens of megabytes, which a smaller heap cannot spare.
    private const long LeastHeapForPinning = 1L << 30;

    private readonly long? _watchWindowBytes;

    /// <summary>The node's name, such as <c>n1</c>.</summary>
    public required string Node { get; init; }

    /// <summary>The node's data directory.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The options of its groups.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>
    /// The size of a log in bytes at which a snapshot is taken; see <see cref="RaftNodeOptions.SnapshotThresholdBytes"/>. Default: 32 MiB.
    /// </summary>
    public long SnapshotThresholdBytes { get; init; } = 32 << 20;

    /// <summary>The size of a segment of the log in bytes; see <see cref="RaftNodeOptions.LogSegmentBytes"/>. Default: 16 MiB.</summary>
    public int LogSegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The options for moves of shards. By default a copy runs at full speed, and pauses between its chunks while clients suffer. The
    /// shard is served meanwhile.
    /// </summary>
    public HandoffDriverOptions Handoff { get; init; } = HandoffDriverOptions.Default with
    {
        // StepMs is the polling interval for changes that send no notification. Applied steps are handled at once.
        StepMs = 20, ChunkPauseMs = 5, ChunkRestTimes = 8, DeltaRestTimes = 1,
        Limits = HandoffLimits.Default with { ChunkBytes = 32 << 10, DeltaBytes = 32 << 10 },
    };

    /// <summary>
    /// The highest cluster version that this node accepts. Default: the newest one that the program supports. A lower version allows a return to an
    /// older program after all nodes were upgraded.
    /// </summary>
    public int HighestVersion { get; init; } = ClusterFormats.Newest;

    /// <summary>
    /// The time for which every node must have supported the next cluster version before the cluster is raised to it. Default: 1 minute.
    /// </summary>
    public TimeSpan VersionSettle { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Replaces the node's disk, for measurements with a slower one; null to use the real one.</summary>
    public Func<IDisk, IDisk>? ChangeDisk { get; init; }

    /// <summary>The maximum delay of a batch on a slow disk; see <see cref="RaftNodeOptions.MaxGather"/>. Default: 5 ms.</summary>
    public TimeSpan MaxGather { get; init; } = TimeSpan.FromMilliseconds(BatchingDelays.LongestLogPauseMs);

    /// <summary>
    /// The memory for recent changes in bytes. Watches continue from these changes after an interruption. The oldest ones are dropped first. Default:
    /// 32 MiB, or an eighth of <see cref="MemoryBudgetBytes"/> if that is less.
    /// </summary>
    public long WatchWindowBytes
    {
        get => _watchWindowBytes ?? Math.Min(32 << 20, MemoryBudgetBytes / 8);
        init => _watchWindowBytes = value;
    }

    /// <summary>
    /// The memory for the node's data and logs in bytes; see <see cref="RaftNodeOptions.MemoryBudgetBytes"/>. Hosts set
    /// it from their own option. Default: half of the heap's limit.
    /// </summary>
    public long MemoryBudgetBytes { get; init; } = ProcessHeapBytes / 2;

    /// <summary>The limit of the process's heap: the configured one, three quarters of a container's, or the machine's memory.</summary>
    internal static long ProcessHeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The part of the heap that the node can get at most.</summary>
    internal long HeapBytes { get; init; } = ProcessHeapBytes;

    /// <summary>Tells the node how much of the heap the rest of the process leaves.</summary>
    internal HeapGovernor Heap { get; init; } = HeapGovernor.OfProcess;

    /// <inheritdoc cref="RaftNodeOptions.AllowanceChanged"/>
    internal Action<HeapAllowance>? AllowanceChanged { get; init; }

    /// <inheritdoc cref="RaftNodeOptions.Congestion"/>
    internal (Func<long> ReadExtensionMs, Func<string, bool> IsDown, Func<bool> IsAtCpuLimit, Func<double> ReadCpuCores)? Congestion
    {
        get;
        init;
    }

    /// <inheritdoc cref="RaftNodeOptions.LeaseReads"/>
    public bool LeaseReads { get; init; }

    /// <summary>The node's clock. Default: the system's.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Returns <see cref="Handoff"/> with buffers that fit the memory budget.</summary>
    internal HandoffDriverOptions HandoffWithin(KeyValueLimits limits) =>
        Handoff with { Limits = Handoff.Limits with { BufferBytes = Math.Min(Handoff.Limits.BufferBytes, BufferBytes(limits) / 2) } };

    /// <summary>Returns the options of the node's replicas.</summary>
    internal RaftNodeOptions ToRaftOptions(ClusterDescription cluster, Guid diskId)
    {
        RaftNodeOptions raft = new()
        {
            ClusterId = cluster.ClusterId, Node = Node, NodeId = diskId, SnapshotThresholdBytes = SnapshotThresholdBytes,
            LogSegmentBytes = LogSegmentBytes, MaxGather = MaxGather, Time = Time, MemoryBudgetBytes = MemoryBudgetBytes,
            HeapBytes = HeapBytes, LeaseReads = LeaseReads, Heap = Heap, OwnsGivenMemory = true,
            Congestion = Congestion is { } host ? new(host.ReadExtensionMs, host.IsDown, host.IsAtCpuLimit, host.ReadCpuCores) : null,
            Raft = Raft with { PinsPayloads = HeapBytes >= LeastHeapForPinning },
        };
        return raft with { MaxSubmissionBytes = Math.Min(raft.MaxSubmissionBytes, BufferBytes(cluster.Limits)) };
    }

    // Buffers beside the memory budget shrink with a small one.
    private long BufferBytes(KeyValueLimits limits) => Math.Max(MemoryBudgetBytes / 4, 2L * limits.MaxBatchBytes);
}
