using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The kinds of positions in a shard's history. The numbers are part of messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum PositionKind : byte
{
    /// <summary>All changes up to a revision are known; later ones are wanted.</summary>
    After = 0,

    /// <summary>The same for the first request of a watch. The answer also has the shard's revision from a linearizable read.</summary>
    Begin = 1,

    /// <summary>Changes are wanted from now on. The answer has the shard's revision from a linearizable read.</summary>
    Now = 2,

    /// <summary>The existing keys are wanted. Those up to <see cref="ShardPosition.LastKey"/> are known as of the revision.</summary>
    State = 3,
}

/// <summary>The position of a watch in one shard. The next answer continues from it.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Kind">The kind.</param>
/// <param name="Revision">The shard's revision up to which the changes are known.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ShardPosition(ShardId Shard, PositionKind Kind, long Revision)
{
    /// <summary>Whether followers answer, too. They receive changes a little later.</summary>
    public bool AnyReplica { get; init; }

    /// <summary>State: the last key that is known; empty at the beginning.</summary>
    public ReadOnlyMemory<byte> LastKey { get; init; }
}
