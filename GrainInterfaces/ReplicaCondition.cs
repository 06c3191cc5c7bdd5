using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>Whether a replica serves, or the reason why it does not. Messages contain the name: <see cref="ReplicaStatus.State"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReplicaCondition
{
    /// <summary>A newer program reports a condition that this one does not know.</summary>
    Unknown,

    /// <summary>It takes part in its group.</summary>
    Running,

    /// <summary>The node's data directory is damaged.</summary>
    Corrupt,

    /// <summary>The node has no replica of the group, or the group has removed it.</summary>
    NotMember,

    /// <summary>It has stopped after an error.</summary>
    Failed,

    /// <summary>The node does not run.</summary>
    Stopped,

    /// <summary>The disk has too little space for large writes. Reads and deletions are still served.</summary>
    DiskFull,
}
