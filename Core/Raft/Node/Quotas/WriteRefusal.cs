namespace Quorleans.Raft.Node;

/// <summary>The answer to a write that a quota does not admit.</summary>
internal readonly record struct WriteRefusal(OutcomeStatus Status, string Reason)
{
    /// <summary>The shortage will pass, so the client tries again.</summary>
    internal static WriteRefusal Busy(string reason) => new(OutcomeStatus.Busy, reason);

    /// <summary>The shortage lasts until someone deletes data or adds space.</summary>
    internal static WriteRefusal Full(string reason) => new(OutcomeStatus.DiskFull, reason);
}
