using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Transactions over several shards whose first list does not run: a comparison is false, or an operation is impossible.</summary>
/// <remarks>
/// <para><b>The second list</b> needs another round, which also checks that the comparison is still false.</para>
/// <para><b>An impossible operation</b>, such as an increment of a text, matters only if the comparisons select its list at the same
/// moment. Another round locks the keys that the other shards compare, and then tries the operation's shard, the suspect. It does not wait
/// for locks there, because this shard may have a lower number. The error is reported if it occurs again and no lock was lost.</para>
/// </remarks>
internal sealed partial class TransactionCoordinator
{
    /// <summary>Ends a round because of an error, or because a comparison was false.</summary>
    private void Stop(TransactionRun run, TransactionPart part, long nowMs)
    {
        if (part.Error is { } error)
        {
            Stop(run, part, error, nowMs);
            return;
        }

        AbortOthers(run, nowMs);
        run.Suspect = null;
        if (run.Unmet is not null)
        {
            run.Unmet = null;
            PauseTransaction(run, "a key that it compares has changed", nowMs);
        }
        else if (run.Transaction.ElseSteps.IsEmpty)
        {
            run.Results = [];
            Succeed(run, succeeded: false);
        }
        else
        {
            run.Unmet = OppositeOf(part);
            BeginRound(run, nowMs);
        }
    }

    private void Stop(TransactionRun run, TransactionPart part, ClerkError error, long nowMs)
    {
        if (IsImpossible(error) && run.Suspect == part.Work!.Shard)
        {
            run.Stage = RunStage.Releasing;
            foreach (ShardWork work in run.Works)
                if (work != part.Work) SendToOther(run, work, CommitPhase.Abort, waits: true, nowMs);
            return;
        }

        AbortOthers(run, nowMs);
        if (IsImpossible(error) && DependsOnOthers(run, part))
        {
            run.Suspect = part.Work!.Shard;
            BeginRound(run, nowMs);
        }
        else if (run.Locks && !IsImpossible(error))
        {
            ReadWithoutLocks(run, nowMs);
        }
        else
        {
            clerk.End(run.Whole, error, OperationOutcome.DidNotHappen, part.ErrorMessage!);
        }
    }

    private void TrySuspect(TransactionRun run, long nowMs)
    {
        if (run.Asked < run.Works.Count)
        {
            Prepare(run, CommitPhase.TryPrepare, nowMs);
            return;
        }

        AbortOthers(run, nowMs);
        run.Suspect = null;
        PauseTransaction(run, "a key has changed while it was checked", nowMs);
    }

    private void TakeReleased(TransactionRun run, TransactionPart part, long nowMs)
    {
        // A shard that no longer has the transaction has lost its locks: another client has aborted it.
        run.IsBlocked |= part.Error is not null || !part.ResultFlag;
        if (run.Parts.Count > 0) return;
        run.Stage = RunStage.Ended;
        if (run.IsBlocked) PauseTransaction(run, "it took so long that another client aborted it", nowMs);
        else clerk.End(run.Whole, run.Stopper!.Error!.Value, OperationOutcome.DidNotHappen, run.Stopper.ErrorMessage!);
    }

    private static bool IsImpossible(ClerkError error) => error is ClerkError.NotANumber or ClerkError.Overflow
        or ClerkError.LeaseNotFound or ClerkError.ValueTooLarge or ClerkError.ResultTooLarge or ClerkError.PatchRefused;

    /// <summary>Whether comparisons in other shards decide that a shard's operations run.</summary>
    private static bool DependsOnOthers(TransactionRun run, TransactionPart part) =>
        run.Works.Exists(work => work != part.Work && work.Compares.Count > 0);

    /// <summary>
    /// A comparison that is true only while one of a shard's comparisons is false. If possible, it stays true when the key changes, so that
    /// writers of the key cannot delay the second list forever.
    /// </summary>
    /// <param name="answer">The shard's answer, with the key whose comparison is false and its version.</param>
    private static TransactionCompare OppositeOf(TransactionPart answer)
    {
        (ReadOnlyMemory<byte> key, long version) = (answer.ResultValue, answer.ResultVersion);
        TransactionCompare unchanged = When.Version(key, CompareOperator.Equal, version);
        List<TransactionCompare> candidates = answer.Work!.Compares.FindAll(compare =>
            compare.Key.Span.SequenceEqual(key.Span) && (compare.Target == CompareTarget.Value || !compare.Holds(version, default)));
        if (version == 0 || candidates is not [var unmet]) return unchanged;
        return unmet switch
        {
            { Operator: CompareOperator.Equal } => unmet with { Operator = CompareOperator.NotEqual },
            { Operator: CompareOperator.NotEqual } => unmet with { Operator = CompareOperator.Equal },
            { Target: CompareTarget.Value } => unchanged,
            { Operator: CompareOperator.Less } => When.Version(key, CompareOperator.Greater, version - 1),
            _ => unmet.Version == long.MaxValue ? unchanged : When.Version(key, CompareOperator.Less, unmet.Version + 1),
        };
    }
}
