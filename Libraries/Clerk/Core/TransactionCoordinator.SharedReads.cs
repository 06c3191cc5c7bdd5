using Quorleans.KeyValue;
using static System.Runtime.InteropServices.CollectionsMarshal;

namespace Quorleans.Clerk;

/// <summary>Transactions over several shards that only read. Usually they are not logged.</summary>
/// <remarks>
/// <para>Each shard evaluates its comparisons and reads its keys. A second request checks that nothing has changed. All values therefore
/// existed together at a moment between the two. Keys that another transaction may change are locked, and not answered.</para>
/// <para><b>The pivot</b> is a shard that is read only once, between the two requests to the others. It needs no check, so its keys may
/// change all the time. A shard becomes the pivot if it alone has changed, or if its comparisons select the second list.</para>
/// <para><b>Locks</b> are the last resort, if keys of several shards keep changing. The transaction then runs like one that writes. If the
/// cluster refuses that, because a disk is full or the user may only read, the transaction goes on without locks.</para>
/// </remarks>
internal sealed partial class TransactionCoordinator
{
    private const int RoundsWithoutLocks = 2;

    private void ReadAll(TransactionRun run, long nowMs)
    {
        Txn transaction = run.Transaction;
        foreach (ref readonly TransactionCompare compare in transaction.Compares)
            if (!run.ReadsElse || ShardOf(compare.Key) == run.Pivot) WorkOf(run, compare.Key).Compares.Add(compare);
        AddSteps(run, run.ReadsElse ? transaction.ElseSteps : transaction.ThenSteps);
        run.Stage = RunStage.Reading;
        foreach (ShardWork work in run.Works)
        {
            if (work.Shard == run.Pivot) continue;
            SendRead(run, work, Txn.If(AsSpan(work.Compares)).Then(AsSpan(work.Steps)), nowMs);
            foreach (TransactionCompare compare in work.Compares)
            {
                // Only a get returns a version. Alone, it is not subject to the limit for the results of a transaction.
                if (MayFlip(compare)) Send(run, work, new TransactionPart(compare) { Whole = run, Work = work }, nowMs);
                else work.Checks.Add(compare);
            }
        }

        if (run.Parts.Count == 0) ReadNext(run, nowMs);
    }

    /// <summary>Whether a comparison may become false and true again without a removal of its key. Versions only rise.</summary>
    private static bool MayFlip(in TransactionCompare compare) =>
        compare.Target == CompareTarget.Value || compare is { Operator: CompareOperator.NotEqual, Version: > 0 };

    private void SendRead(TransactionRun run, ShardWork work, Txn reads, long nowMs) =>
        Send(run, work, new TransactionPart(reads) { Whole = run, Work = work }, nowMs);

    private void TakeRead(TransactionRun run, TransactionPart part, long nowMs)
    {
        ShardWork work = part.Work!;
        if (part.Error is not null)
        {
            run.Stopper ??= part;
        }
        else if (run.Stage == RunStage.Checking)
        {
            work.HasChanged |= !part.ResultFlag || (work.NeedsNoRemoval && work.RemovedAt != part.ResultVersion);
        }
        else if (part.Compare is { } compare)
        {
            work.HasChanged |= !compare.Holds(part.ResultVersion, part.ResultValue.Span);
            work.Checks.Add(When.Version(compare.Key, CompareOperator.Equal, part.ResultVersion));
        }
        else if (part.ResultFlag == (run.ReadsElse && work.Shard == run.Pivot))
        {
            // The comparisons select the other list.
            run.Stopper = part;
        }
        else
        {
            work.RemovedAt = part.ResultVersion;
            IReadOnlyList<TxnStepResult> reads = part.ResultTransaction!.Steps;
            for (int i = 0; i < reads.Count; i++)
            {
                run.Results[work.Positions[i]] = reads[i];
                work.Checks.Add(When.Version(reads[i].Key, CompareOperator.Equal, reads[i].Version));
            }
        }

        if (run.Parts.Count > 0) return;
        if (run.Stopper is { } stopper) StopReading(run, stopper, nowMs);
        else ReadNext(run, nowMs);
    }

    private void ReadNext(TransactionRun run, long nowMs)
    {
        if (run.Stage == RunStage.Checking)
        {
            List<ShardWork> changed = run.Works.FindAll(static work => work.HasChanged);
            if (changed.Count == 0)
            {
                Succeed(run, !run.ReadsElse);
                return;
            }

            if (changed.Count > 1 || run.Pivot is not null)
            {
                ReadAgain(run, nowMs);
                return;
            }

            (run.Pivot, changed[0].HasChanged) = (changed[0].Shard, false);
        }

        if (run.Stage != RunStage.Pivoting && run.Works.Find(work => work.Shard == run.Pivot) is { } pivot)
        {
            run.Stage = RunStage.Pivoting;
            Txn compares = Txn.If(AsSpan(pivot.Compares));
            SendRead(run, pivot, run.ReadsElse ? compares.Else(AsSpan(pivot.Steps)) : compares.Then(AsSpan(pivot.Steps)), nowMs);
            return;
        }

        run.Stage = RunStage.Checking;
        foreach (ShardWork work in run.Works)
            if (work.Shard != run.Pivot) SendRead(run, work, Txn.If(AsSpan(work.Checks)), nowMs);
        if (run.Parts.Count == 0) Succeed(run, !run.ReadsElse);
    }

    /// <summary>Ends a round because of an error, or because the comparisons of a shard select the other list.</summary>
    private void StopReading(TransactionRun run, TransactionPart part, long nowMs)
    {
        if (part.Error is { } error)
        {
            // Too much to read matters only if the other shards' comparisons select this list at the same time. Only locks can show that.
            if (IsImpossible(error) && DependsOnOthers(run, part) && !run.CannotLock)
            {
                run.Locks = true;
                BeginRound(run, nowMs);
                return;
            }

            run.Stage = RunStage.Ended;
            clerk.End(run.Whole, error, OperationOutcome.DidNotHappen, part.ErrorMessage!);
        }
        else if (run.ReadsElse)
        {
            ReadAgain(run, nowMs);
        }
        else if (run.Transaction.ElseSteps.IsEmpty)
        {
            run.Results = [];
            Succeed(run, succeeded: false);
        }
        else
        {
            (run.Pivot, run.ReadsElse) = (part.Work!.Shard, true);
            BeginRound(run, nowMs);
        }
    }

    private void ReadAgain(TransactionRun run, long nowMs)
    {
        (run.Pivot, run.ReadsElse) = (null, false);
        run.Locks = !run.CannotLock && run.Conflicts + 1 >= RoundsWithoutLocks;
        PauseTransaction(run, "a key has changed while it was read", nowMs);
    }

    private void ReadWithoutLocks(TransactionRun run, long nowMs)
    {
        (run.Locks, run.CannotLock, run.Unmet, run.Suspect) = (false, true, null, null);
        (run.Pivot, run.ReadsElse) = (null, false);
        PauseTransaction(run, "its keys keep changing, and it cannot lock them", nowMs);
    }
}
