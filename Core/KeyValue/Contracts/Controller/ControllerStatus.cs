using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The outcome of a command or a query of the shard controller. The numbers are part of messages and snapshots. A refused command changes nothing.
/// <see cref="DeadlinePassed"/>, <see cref="Stale"/> and <see cref="Busy"/> do not consume the sequence number. All others do, and every retry gets the same answer.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ControllerStatus : byte
{
    /// <summary>No answer; never encoded.</summary>
    None = 0,

    /// <summary>Done. The result's number is that of the new configuration.</summary>
    Ok = 1,

    /// <summary>Join: the subject, a gid, is in the configuration already.</summary>
    GroupExists = 2,

    /// <summary>Leave, Move: the subject, a gid, is not in the configuration.</summary>
    UnknownGroup = 3,

    /// <summary>Join: the subject, a node, is not registered.</summary>
    UnknownNode = 4,

    /// <summary>Join: the subject, a gid, has no nodes.</summary>
    NoNodes = 5,

    /// <summary>Join: the subject, a node, is named twice for one group.</summary>
    NodeTwice = 6,

    /// <summary>Join: the subject, a gid, has more nodes than the limit.</summary>
    TooManyNodes = 7,

    /// <summary>Join: more groups than the limit; the subject is the limit. RegisterNode: more nodes than the limit.</summary>
    TooMany = 8,

    /// <summary>Leave: no group would be left to hold the data.</summary>
    LastGroup = 9,

    /// <summary>Move, reports: the subject is not a shard of this cluster.</summary>
    ShardOutOfRange = 10,

    /// <summary>Join: the subject, a gid, is still handing over its shards after a Leave, and the named nodes are not its nodes. Try again when it is removed.</summary>
    GroupLeaving = 11,

    /// <summary>RemoveNode, RegisterNode: the subject, a gid, has a replica on the node.</summary>
    NodeInUse = 12,

    /// <summary>Query: configurations below the answer's first number have been compacted away.</summary>
    Compacted = 13,

    /// <summary>A report about a move, a group or an incarnation that is not current: late or repeated. It has no effect.</summary>
    NotCurrent = 14,

    /// <summary>The command's deadline was over in log time when it was applied, and no attempt was applied before. It was not executed and never will be.</summary>
    DeadlinePassed = 15,

    /// <summary>The sequence number is already acknowledged, or its deadline passed so long ago that its result may be deleted. Whether an earlier attempt was executed is unknown.</summary>
    Stale = 16,

    /// <summary>The session's results, or the sessions, are at their limit. This attempt had no effect.</summary>
    Busy = 17,
}
