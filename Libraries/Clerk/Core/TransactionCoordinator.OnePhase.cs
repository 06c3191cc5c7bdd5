using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Transactions whose shards one group serves: a <see cref="GroupTransaction"/> commits them in one entry of its log.</summary>
/// <remarks>The request follows its home shard until it has an answer. Two-phase commit begins only if it can no longer happen.</remarks>
internal sealed partial class TransactionCoordinator
{
    // A transaction that met a lock and took locks itself would make the next one do the same, for as long as the keys are busy. One that
    // never took locks could starve.
    private const int RoundsBeforeLocking = 6;

    // The copy of a shard can take minutes, and each declined transaction costs a round trip.
    private const int DeclinedPauseMs = 250;

    /// <summary>Whether a transaction has an outbox entry that its group could append to the queue at once.</summary>
    internal bool CanEnqueue(ClerkOperation operation, long nowMs)
    {
        foreach (ref readonly TransactionStep step in operation.Transaction is { } transaction ? transaction.ThenSteps : [])
        {
            if (step.Route is { } route && options.Shards.TryOfPrefix(new QueueRoute(route).Queue, out ShardId queue)
                && IsIn(shards[queue.Value].Group, operation.Key, nowMs))
            {
                return Encode(operation) is not null;
            }
        }

        return false;
    }

    private bool IsIn(GroupState group, ReadOnlyMemory<byte> key, long nowMs) =>
        group.HasOnePhase && ShardOf(key) is { OpenFences: 0 } shard && shard.Group == group && shard.DeclinesUntilMs <= nowMs;

    /// <returns>Null if it exceeds a limit in this form.</returns>
    private byte[]? Encode(ClerkOperation whole)
    {
        if (whole.InOnePhase is not null) return whole.InOnePhase;
        byte[] value = GroupTransaction.Encode(whole.Value.Span, whole.Transaction!.ThenSteps);
        return BatchValidator.CheckGroupTransaction(whole.Key.Span, value, options.Limits).IsError ? null : whole.InOnePhase = value;
    }

    private bool TryOnePhase(TransactionRun run, long nowMs)
    {
        if (run.NeedsTwoPhases || run.Unmet is not null || run.Suspect is not null) return false;
        ShardState home = ShardOf(run.Whole.Key);
        foreach (ref readonly TransactionCompare compare in run.Transaction.Compares)
            if (!IsIn(home.Group, compare.Key, nowMs)) return false;
        if (!AreIn(run.Transaction.ThenSteps) || !AreIn(run.Transaction.ElseSteps) || Encode(run.Whole) is not { } value) return false;

        run.Stage = RunStage.OnePhase;
        run.OnePhase = new(run.Whole.Key, value) { Whole = run, Bytes = run.Whole.Bytes };
        run.Parts.Add(run.OnePhase);
        clerk.SubmitPart(run.OnePhase, home, run.Whole.DeadlineMs + 1, nowMs);
        return true;

        bool AreIn(ReadOnlySpan<TransactionStep> steps)
        {
            foreach (ref readonly TransactionStep step in steps)
                if (!IsIn(home.Group, step.Key, nowMs)) return false;
            return true;
        }
    }

    private void TakeOnePhase(TransactionRun run, TransactionPart part, long nowMs)
    {
        run.Stage = RunStage.Ended;
        run.Whole.MovingSinceMs ??= part.MovingSinceMs;
        if (part.Error is not { } error)
        {
            if (part.ResultStatus == OperationStatus.NotFound) TakeDeclined(run, part.ResultVersion, nowMs);
            else clerk.CompleteTransaction(run.Whole, part);
        }
        else if (run.Locks && !IsImpossible(error))
        {
            ReadWithoutLocks(run, nowMs);
        }
        else if (error is ClerkError.MemoryFull or ClerkError.DataLost && part.Outcome == OperationOutcome.DidNotHappen)
        {
            // Two phases need the values of one shard at a time, and no key of a queue.
            TakeDeclined(run, reason: 0, nowMs);
        }
        else
        {
            clerk.End(run.Whole, error, part.Outcome, part.ErrorMessage!);
        }
    }

    private void TakeDeclined(TransactionRun run, long reason, long nowMs)
    {
        if (reason == GroupTransaction.Locked && run.Conflicts < RoundsBeforeLocking)
        {
            PauseTransaction(run, "another transaction holds its keys", nowMs);
            return;
        }

        long shard = reason - GroupTransaction.Unavailable;
        if (shard >= 0 && shard < shards.Length) shards[shard].DeclinesUntilMs = nowMs + DeclinedPauseMs;
        run.NeedsTwoPhases = true;
        BeginRound(run, nowMs);
    }
}
