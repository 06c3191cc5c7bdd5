using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>How a simulated node is set up.</summary>
public sealed record SimulatedNodeOptions
{
    /// <summary>The cluster's id.</summary>
    public Guid ClusterId { get; init; } = new("c1a57e40-0000-4000-8000-000000000001");

    /// <summary>How its groups behave.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>Makes the state machine of a group; at each start of the node anew.</summary>
    public required Func<SimulatedNode, GroupId, IStateMachine> Machines { get; init; }

    /// <summary>When a snapshot is taken: live bytes of the group's log.</summary>
    public long SnapshotThresholdBytes { get; init; } = 32 << 20;

    /// <summary>How far the log has to grow beyond the last snapshot's size before the next one.</summary>
    public double SnapshotGrowth { get; init; } = 1;

    /// <summary>The size of a segment of the log; small, so that a simulated disk costs little.</summary>
    public int LogSegmentBytes { get; init; } = 256 << 10;

    /// <summary>The longest time for which the log waits for writes of other groups.</summary>
    public TimeSpan MaxGather { get; init; }

    /// <summary>The time that passes in a turn whenever the loop reads its clock, in microseconds. A turn may therefore end before its work is done.</summary>
    public long ReadingUs { get; init; }

    /// <summary>The bytes of entries before a snapshot that stay in memory.</summary>
    public long RetainedBytes { get; init; } = 4 << 20;

    /// <summary>The sizes of the storage engine; null for a node whose stores keep everything in memory.</summary>
    public EngineSizes? Engine { get; init; }

    /// <summary>The node's memory budget in bytes. By default it has none.</summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>Whether its transport carries pulses, so that idle groups fall silent.</summary>
    public bool SendsPulses { get; init; }

    /// <summary>Whether it gives promises, and answers reads under a lease.</summary>
    public bool LeaseReads { get; init; }

    /// <summary>The largest chunk of a snapshot in one message.</summary>
    public int SnapshotChunkBytes { get; init; } = 512 << 10;
}
