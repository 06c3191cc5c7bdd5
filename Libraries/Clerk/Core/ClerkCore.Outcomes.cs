using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Completes operations.</summary>
public sealed partial class ClerkCore
{
    /// <summary>Handles one operation's result from a batch.</summary>
    /// <returns>Whether the result is final, and not a temporary refusal.</returns>
    private bool Settle(ClerkOperation operation, ClerkAttempt attempt, in OperationResult result, long nowMs)
    {
        if (operation.IsDone) return true;
        GroupState group = attempt.Group;
        switch (result.Status)
        {
            case OperationStatus.Ok:
            case OperationStatus.NotFound:
            case OperationStatus.CompareFailed:
                if (operation is ScanPart part)
                {
                    Settle(part, result, nowMs);
                    return true;
                }

                if (operation.Transaction is { } transaction && !SettleTransaction(operation, transaction, result)) return true;
                operation.ResultStatus = result.Status;
                operation.ResultFlag = result.Status == OperationStatus.Ok;
                operation.ResultVersion = result.Version;
                operation.ResultValue = result.Value;
                if (operation.Shard is { Refusals: > 0 } shard && shard.Group == group) shard.Served();
                Complete(operation);
                return true;

            case OperationStatus.ValueTooLarge:
                End(operation, ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
                    $"The value would become longer than {_limits.MaxValueBytes} bytes by {(IsAlone(operation) ? "this append" : "an append of this transaction")}. Split it over several keys.");
                return true;

            case OperationStatus.ResultTooLarge:
                End(operation, ClerkError.ResultTooLarge, OperationOutcome.DidNotHappen,
                    IsAlone(operation)
                        ? $"The value has more than {_limits.MaxTransactionResultBytes} bytes, the limit for {operation.Kind}. Read it, and then delete that version."
                        : $"The values that the transaction reads have more than {_limits.MaxTransactionResultBytes} bytes together. Read some of them by themselves.");
                return true;

            case OperationStatus.NotANumber:
                End(operation, ClerkError.NotANumber, OperationOutcome.DidNotHappen, $"{Incremented(operation)} is not a 64-bit integer in decimal digits, so it cannot be incremented.");
                return true;

            case OperationStatus.LeaseNotFound:
                End(operation, ClerkError.LeaseNotFound, OperationOutcome.DidNotHappen, "The lease has ended, or was never granted in the key's shard. Grant another one.");
                return true;

            case OperationStatus.Overflow:
                End(operation, ClerkError.Overflow, OperationOutcome.DidNotHappen, $"{Incremented(operation)} would exceed the range of 64-bit integers.");
                return true;

            case OperationStatus.PatchRefused:
                End(operation, ClerkError.PatchRefused, OperationOutcome.DidNotHappen,
                    "The patch does not fit the stored value. Send the whole value.");
                return true;

            case OperationStatus.Evicted:
                End(operation, ClerkError.Evicted, OperationOutcome.DidNotHappen,
                    "Orleans has declared this silo dead, so the store refuses its writes. Restart the process.");
                return true;

            case OperationStatus.DeadlinePassed:
                // The log itself decided this, for every attempt of the operation.
                End(operation, ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen,
                    $"{KindOf(operation)} reached the log of {group.Name} after its deadline and was refused; it did not happen.");
                return true;

            case OperationStatus.Stale:
                End(operation, ClerkError.DeadlineExceeded, OperationOutcome.Unknown,
                    $"{KindOf(operation)} arrived so long after its deadline that {group.Name} no longer knows whether it happened.");
                return true;

            case OperationStatus.WrongShard or OperationStatus.Moving when operation.Shard is { } elsewhere:
                if (!attempt.MayBeCopy) operation.OpenAttempts--;
                if (result.Status == OperationStatus.Moving) operation.MovingSinceMs ??= nowMs;
                LearnHint(elsewhere, result.Owner);
                if (IsCarriedBy(operation, attempt)) Redirect(operation, group, result, nowMs);
                return false;

            default:
                if (!attempt.MayBeCopy) operation.OpenAttempts--;
                if (!IsCarriedBy(operation, attempt)) return false;
                operation.Current = null;
                if (!result.Value.IsEmpty)
                {
                    _transactions.OnLocked(result.Value.Span, nowMs);
                    operation.LastRefusal = null;
                    operation.LastProblem = "a transaction holds its key";
                    ParkUntil(operation, nowMs + LockPause(++operation.Refusals));
                    return false;
                }

                operation.LastRefusal = ClerkError.Busy;
                operation.LastProblem = $"{group.Name} is at a limit";
                ParkUntil(operation, nowMs + Pause(++operation.Refusals));
                return false;
        }
    }

    private static OperationKind KindOf(ClerkOperation operation) =>
        operation.Kind == OperationKind.GroupTransaction ? OperationKind.Transaction : operation.Kind;

    private static bool IsAlone(ClerkOperation operation) => operation.Transaction is null && operation is not TransactionPart;

    private static string Incremented(ClerkOperation operation) => IsAlone(operation) ? "The key's value" : "A value that the transaction increments";

    /// <summary>Completes a transaction with the result of its one-phase commit.</summary>
    internal void CompleteTransaction(ClerkOperation whole, TransactionPart part)
    {
        OperationResult result = new() { Status = part.ResultStatus, Value = part.ResultValue };
        whole.ResultFlag = part.ResultFlag;
        if (SettleTransaction(whole, whole.Transaction!, result)) Complete(whole);
    }

    private bool SettleTransaction(ClerkOperation operation, Txn transaction, in OperationResult result)
    {
        operation.ResultTransaction = TxnResult.Read(transaction, result.Status == OperationStatus.Ok, result.Value);
        if (operation.ResultTransaction is not null) return true;
        End(operation, ClerkError.Invalid, operation.IsRead ? OperationOutcome.DidNotHappen : OperationOutcome.Unknown,
            "The replica's answer does not match the transaction. The replica may have another version of this program.");
        return false;
    }

    /// <summary>
    /// Handles a refusal because the group does not serve the operation's shard. The operation is sent to the group that does, or parked until it can
    /// be retried.
    /// </summary>
    private void Redirect(ClerkOperation operation, GroupState group, in OperationResult result, long nowMs)
    {
        operation.Current = null;
        operation.LastRefusal = null;
        bool isMoving = result.Status == OperationStatus.Moving;
        operation.LastProblem = isMoving ? "its shard is moving to another group" : $"{group.Name} does not serve its shard";
        ShardState shard = operation.Shard!;
        if (!isMoving && shard.Group != group)
        {
            Enqueue(operation);
            return;
        }

        if (!isMoving || shard.Refusals >= DoubtAfterRefusals) _maps.RequestMap();
        int pause = ShardPause(shard.Refusals + 1);
        if (result.Owner is { RetryAfterMs: > 0 } owner) pause = Math.Max(pause, Math.Min(owner.RetryAfterMs, _maxBackOffMs * 5));
        shard.Pause(nowMs, pause);
        ParkUntil(operation, shard.NotBeforeMs);
    }

    private void FailByDeadline(ClerkOperation operation, long nowMs)
    {
        bool isOverloaded = NoteExpiry(operation, nowMs);
        GroupState group = _noGroup;
        if (operation.Run is { } run)
        {
            if (run.Parts is [var first, ..])
            {
                group = GroupOf(first);
                operation.Attempts += first.Attempts;
                (operation.LastRefusal, operation.LastProblem) = (first.LastRefusal, first.LastProblem ?? operation.LastProblem);
            }
        }
        else if (operation.Gather is null)
        {
            group = GroupOf(operation);
        }
        else if (operation.Gather.Waiting is [var part, ..])
        {
            group = part.Group;
            operation.Attempts += part.Attempts;
            (operation.LastRefusal, operation.LastProblem) = (part.LastRefusal, part.LastProblem ?? operation.LastProblem);
        }

        bool isBusy = isOverloaded || operation.LastRefusal == ClerkError.Busy;
        ClerkError error = isBusy && !MayHaveHappened(operation) ? ClerkError.Busy : ClerkError.DeadlineExceeded;
        string outcome = operation.IsRead ? "" : !MayHaveHappened(operation) ? " It did not happen." : " Whether it happened is not known.";
        string cause = Describe(group);
        if (isOverloaded) cause = $"this Clerk gets more operations than {group.Name} answers; {cause}";
        if (operation.LastProblem is { } last && !cause.Contains(last, StringComparison.Ordinal)) cause += $", last: {last}";
        string attempts = operation.Attempts > 1 ? $" and {operation.Attempts} attempts" : "";
        Fail(operation, error, $"{operation.Kind} did not end within {operation.TimeoutMs} ms{attempts}; {cause}.{outcome}");
    }

    private string Describe(GroupState group)
    {
        if (_described == group) return _description!;
        _described = group;
        _description = group == _noGroup ? DescribeMissingGroup() : DescribeLeader(group);
        return _description;
    }

    private string DescribeMissingGroup()
    {
        const string NoGroup = "no group serves its shard";
        if (_maps.Problem is { } problem) return $"{NoGroup}; controller: {problem}";
        return _controller is { Locator.Leader: null } ? DescribeLeader(_controller) : NoGroup;
    }

    private static string DescribeLeader(GroupState group) => group.Locator.Leader is { } leader
        ? $"leader: {leader.Address}"
        : $"no leader of {group.Name} was found, which needs a majority of its nodes ({group.Locator.Describe()})";

    /// <summary>Completes an operation with an error. It did not happen if no attempt is open.</summary>
    private void Fail(ClerkOperation operation, ClerkError error, string message) =>
        End(operation, error, operation.IsRead || !MayHaveHappened(operation) ? OperationOutcome.DidNotHappen : OperationOutcome.Unknown, message);

    internal void End(ClerkOperation operation, ClerkError error, OperationOutcome outcome, string message)
    {
        if (operation is ScanPart part) operation = part.Whole.Scan;
        operation.Error = error;
        operation.Outcome = outcome;
        operation.ErrorMessage = message;
        Complete(operation);
    }

    internal void Complete(ClerkOperation operation)
    {
        Leave(operation);
        if (operation is TransactionPart part) _transactions.OnAnswered(part);
        else Effects.Completions.Add(operation);
    }

    internal void Leave(ClerkOperation operation)
    {
        if (operation.State == OperationState.Queued) operation.Lane!.Queue.Remove(operation);
        _deadlines.Remove(operation);
        _parked.Remove(operation);
        if (operation.Run is { } run) _transactions.OnLeft(run);
        else if (operation.Gather is { } gather) DropParts(gather);
        else if (!operation.IsRead) operation.Shard!.Session.Remove(operation);
        if (operation.Kind == OperationKind.Fence) operation.Shard!.OpenFences--;
        operation.Current = null;
        operation.State = OperationState.Done;
        Outstanding--;
        OutstandingBytes -= operation.Bytes;
    }

    /// <summary>Whether an operation may have taken effect although its outcome is not known.</summary>
    internal static bool MayHaveHappened(ClerkOperation operation)
    {
        if (operation.Run is not { } run) return operation.OpenAttempts > 0;
        if (run.Stage is RunStage.Committing or RunStage.Resolving) return true;
        return run.Stage is RunStage.Deciding or RunStage.OnePhase && run.Parts is [{ OpenAttempts: > 0 }];
    }
}
