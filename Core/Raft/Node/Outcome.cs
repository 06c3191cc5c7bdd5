namespace Quorleans.Raft.Node;

/// <summary>The answer to a proposal or a query.</summary>
/// <param name="Result">The state machine's result, if <see cref="OutcomeStatus.Ok"/>.</param>
/// <param name="Leader">
/// The leader's node as far as this replica knows, or null. With <see cref="OutcomeStatus.Ok"/>, null means that this replica is the leader;
/// a follower that answered a read names the leader, or returns an empty text if it knows none.
/// </param>
/// <param name="Time">The group's log time as this replica knows it.</param>
/// <param name="Error">The error message, or null.</param>
/// <param name="RetryAfterMs">With <see cref="OutcomeStatus.Busy"/>: the pause before the next attempt, in milliseconds.</param>
public readonly record struct Outcome(OutcomeStatus Status, ReadOnlyMemory<byte> Result, string? Leader, LogTime Time, string? Error, int RetryAfterMs = 0);
