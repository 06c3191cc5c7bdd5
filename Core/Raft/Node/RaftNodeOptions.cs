using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Options of a node.</summary>
public sealed record RaftNodeOptions
{
    /// <summary>The least memory of changed items that causes a checkpoint, however small the threshold for the log is.</summary>
    internal const long LeastChangedBytes = 1 << 20;

    /// <summary>The cluster's id; messages of another cluster are refused.</summary>
    public required Guid ClusterId { get; init; }

    /// <summary>The node's name, such as <c>n1</c>.</summary>
    public required string Node { get; init; }

    /// <summary>The disk id: the random id of the node's data directory.</summary>
    public required Guid NodeId { get; init; }

    /// <summary>The options of its groups.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>
    /// The minimum size of a group's log, in bytes of live entries, at which a snapshot is taken. The log must also exceed
    /// <see cref="SnapshotGrowth"/> times the size of the last snapshot. Default: 32 MiB.
    /// </summary>
    public long SnapshotThresholdBytes { get; init; } = 32 << 20;

    /// <summary>
    /// The size of the log at which the next snapshot is taken, as a multiple of the last snapshot's size. This limits how often a large state is
    /// written. With 0, only <see cref="SnapshotThresholdBytes"/> applies. Default: 1.
    /// </summary>
    public double SnapshotGrowth { get; init; } = 1;

    /// <summary>The size of a segment of the log in bytes, a multiple of 4096. Default: 16 MiB.</summary>
    public int LogSegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The maximum pause before the log's next batch. The pause lets groups that wrote to the last two batches join this one, so that all share a
    /// slow sync. It takes half as long as a recent sync. Pauses below 1 ms are omitted, so a fast disk has none. Default: zero, no pause.
    /// </summary>
    public TimeSpan MaxGather { get; init; }

    /// <summary>The bytes of entries before the last snapshot that stay in memory for followers that are slightly behind. More entries stay while a reachable follower needs them. Default: 4 MiB.</summary>
    public long RetainedBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The maximum number of clients' batches, over all groups, that wait for the event loop or their outcome. Further ones are rejected as busy at once. Groups have their own
    /// limits, too, <see cref="RaftOptions.MaxPendingEntries"/> and <see cref="RaftOptions.MaxPendingReads"/>, so one overloaded group does not block others. Default: 65,536.
    /// </summary>
    public int MaxSubmissions { get; init; } = 65_536;

    /// <summary>The maximum bytes of these batches. Default: 256 MiB.</summary>
    public long MaxSubmissionBytes { get; init; } = 256 << 20;

    /// <summary>
    /// The memory for the state machines and logs of all replicas, in bytes. At three quarters of it the node refuses commands that add
    /// data (<see cref="IStateMachine.GrowthOf"/>) with <see cref="OutcomeStatus.DiskFull"/>. Default: no limit.
    /// </summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The most memory that the node can get, in bytes. With a <see cref="MemoryBudgetBytes"/>, the node neither opens nor receives data
    /// that cannot fit. Default: the limit of the process's heap.
    /// </summary>
    public long HeapBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Shrinks caches and logs while the rest of the process needs the heap; null if only the budget limits them.</summary>
    internal HeapGovernor? Heap { get; init; }

    /// <summary>Reports delays in the node's own process; null if the host knows of none.</summary>
    internal Congestion? Congestion { get; init; }

    /// <summary>Called on the node's loop, for the caches that the host keeps.</summary>
    internal Action<HeapAllowance>? AllowanceChanged { get; init; }

    /// <summary>The memory for the items of state machines with files, in bytes; null for their part of the memory budget.</summary>
    internal long? CacheBytes { get; init; }

    /// <summary>The time in which the scrub checks all files. It is no multiple of a day, so that each shard's hour varies.</summary>
    internal TimeSpan ScrubPeriod { get; init; } = DefaultScrubPeriod;

    internal static TimeSpan DefaultScrubPeriod => TimeSpan.FromHours(125);

    /// <summary>The maximum size of a snapshot's chunk in one message, in bytes; at most 1 MiB. Default: 512 KiB.</summary>
    public int SnapshotChunkBytes { get; init; } = 512 << 10;

    /// <summary>Returns the seed for a replica's election timeouts and request numbers. It must differ at each start.</summary>
    public Func<ulong> NextSeed { get; init; } = static () => (ulong)Random.Shared.NextInt64();

    /// <summary>The clock that drives the ticks. Default: the system's.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Whether a leader answers reads without asking its followers, while a majority has recently promised to elect no other. Reads then
    /// stay linearizable only if each node's monotonic clock runs within 10 % of the true rate. A node without it gives no promises.
    /// Default: false.
    /// </summary>
    public bool LeaseReads { get; init; }

    /// <summary>
    /// Whether callers, the transport and the state machines never change memory that they have given to the node. It then copies none.
    /// </summary>
    internal bool OwnsGivenMemory { get; init; }

    /// <summary>The clock of leases.</summary>
    internal Func<TimeSpan> LeaseClock { get; init; } = BootClock.Now;

    /// <summary>The duration of a follower's promise. It ends before any election timeout, so it delays no failover.</summary>
    internal long PromiseMs => LeaseReads ? (Raft.ElectionTicks - 1L) * Raft.TickMilliseconds : 0;

    /// <summary>The size of the largest command. It must also fit into one batch of the log, with a page for the headers.</summary>
    internal int MaxCommandBytes => Math.Min(Raft.MaxEntryBytes, WalOptions.DefaultBatchBytes - 4096);

    /// <summary>Returns bytes that the node may keep after the call that gave them.</summary>
    internal ReadOnlyMemory<byte> Own(ReadOnlyMemory<byte> given) => OwnsGivenMemory ? given : given.ToArray();

    internal string ExplainTooLarge(int bytes) => $"The batch has {bytes} bytes; an entry has at most {MaxCommandBytes}.";

    /// <summary>
    /// Reduces the sizes of segments and snapshots on a small disk, which must have space for a log of ten segments and two snapshots.
    /// </summary>
    /// <param name="diskBytes">The size of the disk.</param>
    internal RaftNodeOptions FitTo(long diskBytes)
    {
        const int page = 4096, smallest = 2 << 20;
        int segment = (int)Math.Min(LogSegmentBytes, Math.Max(smallest, diskBytes / 16 / page * page));
        return segment == LogSegmentBytes ? this : this with { LogSegmentBytes = segment, SnapshotThresholdBytes = Math.Min(SnapshotThresholdBytes, 2L * segment) };
    }
}
