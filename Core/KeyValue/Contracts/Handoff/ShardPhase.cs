using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The state of a shard in one replica group. The numbers are part of snapshots and messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ShardPhase : byte
{
    /// <summary>The group serves the shard, and no move of it has begun here.</summary>
    Serving = 0,

    /// <summary>The group has no data of the shard, and does not know its owner.</summary>
    Absent = 1,

    /// <summary>The shard is being copied to this group, which does not serve it yet.</summary>
    Importing = 2,

    /// <summary>The shard is being copied to another group and still served here.</summary>
    Exporting = 3,

    /// <summary>The shard belongs to another group since the freeze; its last state is kept until the other one serves it.</summary>
    Frozen = 4,

    /// <summary>The shard belongs to another group. Only a pointer to the owner is left.</summary>
    Released = 5,
}
