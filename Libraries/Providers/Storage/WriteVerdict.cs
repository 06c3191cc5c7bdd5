namespace Quorleans.Providers.Storage;

/// <summary>The explanation for an attempt to write a state that the store has not acknowledged.</summary>
internal enum WriteVerdict
{
    /// <summary>The record has this write's id, so one of its attempts has succeeded.</summary>
    Stored,

    /// <summary>Another write has changed the record. This is a conflict, unless the caller's ETag still stands for that state.</summary>
    RecordChanged,

    /// <summary>The attempt got no response, and the record is unchanged. The attempt may still arrive.</summary>
    StillUnknown,

    /// <summary>Another state has one of the values in a unique index.</summary>
    ValueTaken,

    /// <summary>A condition of the inbox or of an index may have been false. A new plan can succeed.</summary>
    PlanOutdated,

    /// <summary>Only the record's own condition can have been false: other writers have created and deleted it in between.</summary>
    LostRace,
}
