using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The position of a watch in one shard, and the next node to ask.</summary>
/// <param name="shard">The shard.</param>
/// <param name="kind">The kind of its position.</param>
/// <param name="revision">The revision up to which the changes were read.</param>
internal sealed class ShardCursor(ShardId shard, PositionKind kind, long revision)
{
    public ShardId Shard => shard;

    public PositionKind Kind { get; set; } = kind;

    public long Revision { get; set; } = revision;

    /// <summary>For <see cref="PositionKind.State"/>: the last key that was read.</summary>
    public ReadOnlyMemory<byte> LastKey { get; set; }

    /// <summary>The shard's revision when the watch began; -1 until it is known.</summary>
    public long Goal { get; set; } = -1;

    /// <summary>The node to ask; null for any.</summary>
    public string? Node { get; set; }

    /// <summary>Whether a replica that is not the leader may answer.</summary>
    public bool AnyReplica { get; set; }

    /// <summary>The poll in flight for the shard.</summary>
    public WatchPoll? Poll { get; set; }

    /// <summary>The number of consecutive answers without progress.</summary>
    public int Failures { get; set; }

    public long NotBeforeMs { get; set; } = long.MinValue;

    /// <summary>Nodes that do not have the next change; null if no change was missed.</summary>
    public List<string>? Refused { get; set; }

    /// <summary>Whether no node has the next change.</summary>
    public bool IsLost { get; set; }

    /// <summary>Whether a transaction's lock on a watched key has kept the watch from beginning.</summary>
    public bool IsLocked { get; set; }

    /// <summary>Whether all changes up to the beginning of the watch were delivered.</summary>
    public bool IsReady => Kind == PositionKind.After && Revision >= Goal;

    public ShardPosition Position => new(shard, Kind, Revision) { AnyReplica = AnyReplica, LastKey = LastKey };
}
