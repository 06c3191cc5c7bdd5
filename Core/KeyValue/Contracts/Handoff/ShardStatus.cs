using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>One replica's state of a shard and its move. The driver's decisions depend on it, and the command <c>shards</c> shows it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardStatus
{
    /// <summary>The shard.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The state of the shard here.</summary>
    public required ShardPhase Phase { get; init; }

    /// <summary>The epoch at which this group owns it, or owned it last; 0: never.</summary>
    public long Epoch { get; init; }

    /// <summary>The last move of the shard that this group has seen: begun, done, aborted or cancelled here.</summary>
    public ShardMove Move { get; init; }

    /// <summary>Whether <see cref="Move"/> was aborted here as its source.</summary>
    public bool Aborted { get; init; }

    /// <summary>The number of the current attempt to copy it, as source or destination; 0: none yet.</summary>
    public int Attempt { get; init; }

    /// <summary>See <see cref="HandoffCommand.Start"/>.</summary>
    public long Start { get; init; }

    /// <summary>Destination: the import's progress.</summary>
    public ImportStage Stage { get; init; }

    /// <summary>Destination: see <see cref="PullRequest.Next"/>.</summary>
    public long Next { get; init; }

    /// <summary>Destination: see <see cref="PullRequest.Position"/>.</summary>
    public ReadOnlyMemory<byte> Position { get; init; }

    /// <summary>Destination: how often a received copy did not match the source's data.</summary>
    public int Failures { get; init; }

    /// <summary>Source: the index of the freeze in this group's log; 0: not frozen.</summary>
    public long FreezeIndex { get; init; }

    /// <summary>The group that has the shard, if it is not here.</summary>
    public GroupRef Owner { get; init; }

    /// <summary>Its epoch there.</summary>
    public long OwnerEpoch { get; init; }

    /// <summary>The number of keys, including staged ones.</summary>
    public long Keys { get; init; }

    /// <summary>The bytes of keys and values, including staged ones.</summary>
    public long Bytes { get; init; }

    /// <summary>The digest of the shard's data.</summary>
    public UInt128 Seal { get; init; }

    /// <summary>Source, this replica only: whether it can serve chunks and operations of the attempt.</summary>
    public bool HasView { get; init; }

    /// <summary>Source, this replica only: how often the destination asked for something of this attempt since the copy was complete there.</summary>
    public long Asked { get; init; }

    /// <summary>Source, this replica only: the number of operations that the destination did not have when it last asked.</summary>
    public long LagOperations { get; init; }

    /// <summary>Source, this replica only: the bytes of those operations.</summary>
    public long LagBytes { get; init; }

    /// <summary>Source, this replica only: the bytes of all operations since the attempt began.</summary>
    internal long RecordedBytes { get; init; }

    /// <summary>Source, this replica only: whether the destination said that the attempt failed.</summary>
    public bool PeerFailed { get; init; }
}
