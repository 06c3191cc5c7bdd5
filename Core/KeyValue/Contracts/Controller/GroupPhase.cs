using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The phase of a replica group's incarnation. The numbers are part of messages and snapshots.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum GroupPhase : byte
{
    /// <summary>No phase; never encoded.</summary>
    None = 0,

    /// <summary>It is in the configuration, and has not reported a leader yet.</summary>
    Joining = 1,

    /// <summary>It is in the configuration and serves.</summary>
    Active = 2,

    /// <summary>It is no longer in the configuration, but still owns shards or takes part in a move: its nodes must keep it.</summary>
    Leaving = 3,

    /// <summary>It is no longer needed: its nodes delete their replicas and report it.</summary>
    Gone = 4,
}
