namespace Quorleans.Hosting;

/// <summary>The reason why a replica does not count for its group's majority. Alarms, readiness and the stop check all use it.</summary>
internal enum ReplicaFault
{
    /// <summary>It works.</summary>
    None,

    /// <summary>Its node does not answer.</summary>
    Unreachable,

    /// <summary>The vote belongs to an earlier disk of its node.</summary>
    LostVote,

    /// <summary>It has stopped after an error, or its node's data is damaged.</summary>
    Failed,

    /// <summary>Its node answers, and has not created the replica yet, or the group has removed it.</summary>
    Missing,

    /// <summary>Its group has a leader, and this replica knows none.</summary>
    CutOff,

    /// <summary>Its node's disk hangs.</summary>
    HungDisk,

    /// <summary>It lacks many entries, or loads a snapshot.</summary>
    Behind,
}
