using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>Options of a node's write-ahead log.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WalOptions
{
    internal const int DefaultBatchBytes = 64 << 20;

    /// <summary>
    /// The disk id: the random id of the node's data directory. It is part of every checksum. Another node's log, or a stored value that looks like
    /// log bytes, is therefore not accepted as part of this log.
    /// </summary>
    public required Guid NodeId { get; init; }

    /// <summary>Called before the recovery reads a batch into memory. An exception ends the recovery.</summary>
    internal Action? BeforeReplay { get; init; }

    /// <summary>The size of a segment file in bytes, a multiple of 4096. A larger batch gets a larger segment. Default: 16 MiB.</summary>
    public int SegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// The number of segments that may be in use in addition to twice the size of the live entries. Above it, <see cref="WriteAheadLog.Laggards"/>
    /// returns entries of the oldest segment that must be written again. Default: 4.
    /// </summary>
    public int SegmentsBehind { get; init; } = 4;

    /// <summary>
    /// The maximum size of the pending batch in bytes. Above it, <see cref="WriteAheadLog.CanAppend"/> returns false. Default: 64 MiB.
    /// </summary>
    public int MaximumBatchBytes { get; init; } = DefaultBatchBytes;

    /// <summary>The clock for latencies, and for retries when the disk is full.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The bytes that entries leave free for votes and terms when the disk is full.</summary>
    internal int ReservedBytes => SegmentBytes / 16;

    /// <summary>The encoded size of the largest entry. The log frees old segments early while such an entry has no room.</summary>
    internal int LargestEntryBytes { get; init; }

    internal void Validate()
    {
        if (NodeId == Guid.Empty) throw new ArgumentException("The node id salts the log and may not be empty.");
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentBytes, 16 << 10);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SegmentBytes, BatchBuffer.MaximumBytes);
        if (SegmentBytes % BatchBuffer.PageBytes != 0) throw new ArgumentException($"A segment is a multiple of {BatchBuffer.PageBytes} bytes, not {SegmentBytes}.");
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentsBehind, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaximumBatchBytes, 16 << 10);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaximumBatchBytes, BatchBuffer.MaximumBytes / 2);
    }
}
