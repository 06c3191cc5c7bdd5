using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A step of a hand-off. The numbers are part of the log's format. The steps up to <see cref="Release"/> belong to the source, the others to the destination.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum HandoffKind : byte
{
    /// <summary>No step; never encoded.</summary>
    None = 0,

    /// <summary>Source: start copying, or start again with the next attempt. The shard is still served.</summary>
    ExportBegin = 1,

    /// <summary>Source: abort the move, unless the shard is already frozen. The move then never happens, even if it had not begun.</summary>
    ExportAbort = 2,

    /// <summary>Source: stop owning the shard. From here the move only goes forward.</summary>
    Freeze = 3,

    /// <summary>Source: drop the frozen copy; the new owner serves.</summary>
    Release = 4,

    /// <summary>Destination: prepare for an attempt's copy, and drop that of an earlier attempt.</summary>
    ImportBegin = 5,

    /// <summary>Destination: the next piece of the copy.</summary>
    ImportChunk = 6,

    /// <summary>Destination: operations that the source applied since its copy's start.</summary>
    ImportDelta = 7,

    /// <summary>Destination: the last operations before the freeze; then check the digest and serve.</summary>
    Activate = 8,

    /// <summary>Destination: drop the copy of a move that the source has aborted, and refuse the move from now on.</summary>
    ImportCancel = 9,

    /// <summary>Destination: serve a shard that never had an owner.</summary>
    ActivateEmpty = 10,
}

/// <summary>The outcome of a step when it was applied. The numbers are part of messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum HandoffOutcome : byte
{
    /// <summary>No answer; never encoded.</summary>
    None = 0,

    /// <summary>It was done.</summary>
    Done = 1,

    /// <summary>It was late, repeated, early or for another group, and had no effect.</summary>
    Ignored = 2,

    /// <summary>The entry's log time is before the source's at the freeze. It had no effect; propose it again with that time.</summary>
    TooEarly = 3,

    /// <summary>The received data does not match the source's (digest, order, limits) and was dropped. The source must begin a new attempt.</summary>
    Failed = 4,
}
