using System.ComponentModel;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>A replica's answer to an attempt.</summary>
/// <param name="Status">The outcome of the batch.</param>
/// <param name="Result">One encoded result for each operation, or empty.</param>
/// <param name="LeaderHint">
/// The leader's node as far as the replica knows, or null. With <see cref="OutcomeStatus.Ok"/>, null or the replica's own node means that it leads itself.
/// </param>
/// <param name="LogTimeMs">The group's log time in milliseconds as the replica knows it.</param>
/// <param name="Error">The error message, or null.</param>
/// <param name="MayBeCopy">
/// Whether the attempt may have reached the replica twice, so that this may be the answer to the second copy. "Shard not here" then does not prove
/// that nothing happened: the first copy may have been applied before the shard moved. Report refusals of the whole batch as <see cref="OutcomeStatus.Unknown"/>.
/// </param>
/// <param name="RetryAfterMs">With <see cref="OutcomeStatus.Busy"/>: the pause that the replica requests, in milliseconds, or 0.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ClerkReply(
    OutcomeStatus Status, ReadOnlyMemory<byte> Result, string? LeaderHint = null, long LogTimeMs = 0, string? Error = null, bool MayBeCopy = false, int RetryAfterMs = 0)
{
    /// <summary>With <see cref="OutcomeStatus.Invalid"/>: whether the cluster refuses the client's user, whatever the request.</summary>
    public bool IsForbidden { get; init; }

    /// <summary>With <see cref="OutcomeStatus.Ok"/>: whether the group's cluster version allows one-phase commits.</summary>
    internal bool HasOnePhase { get; init; }
}

/// <summary>Whether an attempt without an answer may have been delivered.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum AttemptFailure
{
    /// <summary>It did not reach the replica, and never will.</summary>
    NotDelivered,

    /// <summary>It may have reached the replica.</summary>
    Unknown,
}
