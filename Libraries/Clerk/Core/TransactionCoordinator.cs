using Quorleans.KeyValue;
using static System.Runtime.InteropServices.CollectionsMarshal;

namespace Quorleans.Clerk;

/// <summary>
/// Transactions over several shards: two-phase commit (<see cref="CommitPhase"/>). The shard with the highest number is the primary,
/// unless the transaction names a <see cref="HotShard"/>.
/// </summary>
/// <remarks>
/// <para><b>Deadlocks</b> are impossible. A transaction that waits for a lock holds only locks in shards with lower numbers, so one of the
/// transactions can always continue. With three or more shards, the first attempt locks all of them concurrently, and gives up instead of
/// waiting.</para>
/// </remarks>
internal sealed partial class TransactionCoordinator(ClerkCore clerk, ClerkOptions options, ShardState[] shards)
{
    private const int ForgetEveryMs = 100;

    private readonly int _timeoutMs = ClerkCore.Milliseconds(options.OperationTimeout);
    private readonly int _attemptTimeoutMs = ClerkCore.Milliseconds(options.AttemptTimeout);
    private readonly Queue<TransactionPart> _answered = new();
    private readonly Queue<TransactionRun> _left = new();
    private readonly List<TransactionRun> _executed = [];

    /// <summary>This Clerk's transactions that may be committed, and whose callers wait for the results.</summary>
    private readonly HashSet<TransactionId> _deciding = [];
    private long _lastTransaction;

    internal long ForgetAtMs { get; private set; } = long.MaxValue;

    internal void OnAnswered(TransactionPart part) => _answered.Enqueue(part);

    /// <summary>Records that a transaction's caller no longer waits for it.</summary>
    internal void OnLeft(TransactionRun run) => _left.Enqueue(run);

    /// <summary>Handles the answers to transactions' requests, and abandoned transactions.</summary>
    internal void Advance(long nowMs)
    {
        while (_left.TryDequeue(out TransactionRun? run)) Abandon(run, nowMs);
        while (_answered.TryDequeue(out TransactionPart? part))
        {
            if (part.Whole is { } run) Take(run, part, nowMs);
            else if (part.Held is { } held) TakeResolution(part, held, nowMs);
        }

        if (ForgetAtMs > nowMs) return;
        foreach (TransactionRun run in _executed) SendToOther(run, run.Works[^1], CommitPhase.Forget, waits: false, nowMs);
        _executed.Clear();
        ForgetAtMs = long.MaxValue;
    }

    internal void Begin(ClerkOperation operation, long nowMs)
    {
        operation.Run = new TransactionRun(operation);
        operation.State = OperationState.Split;
        BeginRound(operation.Run, nowMs);
    }

    internal void BeginRound(TransactionRun run, long nowMs)
    {
        run.Whole.State = OperationState.Split;
        run.Works.Clear();
        (run.Asked, run.IsBlocked, run.Stopper, run.Stage) = (0, false, null, RunStage.Waiting);
        Txn transaction = run.Transaction;
        if (transaction.IsReadOnly && !run.Locks)
        {
            ReadAll(run, nowMs);
            return;
        }

        if (TryOnePhase(run, nowMs)) return;
        if (run.Unmet is { } unmet) WorkOf(run, unmet.Key).Compares.Add(unmet);
        else foreach (ref readonly TransactionCompare compare in transaction.Compares) WorkOf(run, compare.Key).Compares.Add(compare);
        AddSteps(run, run.Unmet is null ? transaction.ThenSteps : transaction.ElseSteps);
        if (run.Works.Count == 0)
        {
            Succeed(run);
            return;
        }

        run.Works.Sort(static (left, right) => left.Shard.Id.Value.CompareTo(right.Shard.Id.Value));
        if (transaction.Hot is { } hot) PutLast(run, ShardOf(hot.Key));
        if (run.Suspect is { } suspect) PutLast(run, suspect);
        ShardWork primary = run.Works[^1];
        GroupState group = primary.Shard.Group;
        if (run.Works.Count > 1 && !group.KnowsLogTime)
        {
            // The transaction's deadline is in the log time of the primary's group. The answer to any request contains this time.
            SendRead(run, primary, Txn.If(When.Version(KeyOf(primary.Shard), CompareOperator.Equal, 0)), nowMs);
            return;
        }

        run.Id =
            new TransactionId(run.Works.Count == 1
                ? long.MaxValue : group.ToLogDeadline(run.Whole.DeadlineMs), clerk.Client, ++_lastTransaction);
        run.Stage = RunStage.Preparing;
        if (run.Works.Count > 2 && run.Conflicts == 0)
        {
            while (run.Asked < run.Works.Count - 1) Prepare(run, CommitPhase.TryPrepare, nowMs);
            return;
        }

        PrepareNext(run, nowMs);
    }

    private void AddSteps(TransactionRun run, ReadOnlySpan<TransactionStep> steps)
    {
        run.Results = new TxnStepResult[steps.Length];
        for (int i = 0; i < steps.Length; i++)
        {
            if (run.Suspect is { } suspect && ShardOf(steps[i].Key) != suspect) continue;
            ShardWork work = WorkOf(run, steps[i].Key);
            work.Steps.Add(steps[i]);
            work.Positions.Add(i);
        }
    }

    private void PrepareNext(TransactionRun run, long nowMs)
    {
        if (run.Asked < run.Works.Count - 1)
        {
            Prepare(run, CommitPhase.Prepare, nowMs);
            return;
        }

        if (run.Suspect is not null)
        {
            TrySuspect(run, nowMs);
            return;
        }

        run.Stage = RunStage.Deciding;
        _deciding.Add(run.Id);
        ShardId[] others = new ShardId[run.Works.Count - 1];
        for (int i = 0; i < others.Length; i++) others[i] = run.Works[i].Shard.Id;
        ShardWork primary = run.Works[^1];
        if (run is { Transaction.Hot: { } hot, Unmet: null }) Renew(primary, hot.Renew());
        byte[] step = CommitStep.Encode(run.Id, others, Encode(primary));
        Send(run, primary, new TransactionPart(CommitPhase.Decide, KeyOf(primary.Shard), step) { Whole = run, Work = primary }, nowMs);
    }

    private void Renew(ShardWork primary, Txn renewed)
    {
        primary.Compares.Clear();
        foreach (ref readonly TransactionCompare compare in renewed.Compares)
            if (ShardOf(compare.Key) == primary.Shard) primary.Compares.Add(compare);
        for (int i = 0; i < primary.Steps.Count; i++) primary.Steps[i] = renewed.ThenSteps[primary.Positions[i]];
    }

    private static void PutLast(TransactionRun run, ShardState shard)
    {
        if (run.Works.Find(work => work.Shard == shard) is not { } last) return;
        run.Works.Remove(last);
        run.Works.Add(last);
    }

    private void Prepare(TransactionRun run, CommitPhase phase, long nowMs)
    {
        ShardWork work = run.Works[run.Asked++];
        work.IsAsked = true;
        byte[] step = CommitStep.Encode(run.Id, run.Works[^1].Shard.Id, Encode(work));
        Send(run, work, new TransactionPart(phase, KeyOf(work.Shard), step) { Whole = run, Work = work }, nowMs);
    }

    private void Take(TransactionRun run, TransactionPart part, long nowMs)
    {
        if (!run.Parts.Remove(part)) return;
        ClerkOperation whole = run.Whole;
        whole.Attempts += part.Attempts;
        switch (run.Stage)
        {
            case RunStage.Waiting when part.Error is null:
                if (part.Shard!.Group.KnowsLogTime) BeginRound(run, nowMs);
                else PauseTransaction(run, "the log time of its primary is not known", nowMs);
                break;
            case RunStage.Waiting:
                Stop(run, part, nowMs);
                break;
            case RunStage.Reading or RunStage.Pivoting or RunStage.Checking:
                TakeRead(run, part, nowMs);
                break;
            case RunStage.OnePhase:
                TakeOnePhase(run, part, nowMs);
                break;
            case RunStage.Preparing:
                TakePrepared(run, part, nowMs);
                break;
            case RunStage.Releasing:
                TakeReleased(run, part, nowMs);
                break;
            case RunStage.Deciding:
                TakeDecision(run, part, nowMs);
                break;
            case RunStage.Resolving when part.Error is null:
                if (part.ResultFlag) CommitOthers(run, nowMs);
                else AbortOthers(run, nowMs);
                break;
            case RunStage.Committing:
                if (part.Error is not null) run.IsUnfinished = true;
                // If the shard has not kept the results of another client's commit, those of the preparation remain, without versions.
                // A caller that was answered early may be reading them.
                else if (part.ResultFlag && !whole.IsDone) TakeResults(run, part, areFinal: true);
                if (run.Parts.Count == 0) Conclude(run, nowMs);
                break;
        }
    }

    private void TakePrepared(TransactionRun run, TransactionPart part, long nowMs)
    {
        if (part.Error is null && part.ResultStatus == OperationStatus.CompareFailed) run.Stopper = part;
        else if (part.Error is not null) run.Stopper ??= part;
        else if (part.ResultFlag) TakeResults(run, part, areFinal: false);
        else run.IsBlocked = true;
        if (run.Parts.Count > 0) return;
        if (run.Stopper is { } stopper)
        {
            Stop(run, stopper, nowMs);
        }
        else if (run.IsBlocked)
        {
            AbortOthers(run, nowMs);
            PauseTransaction(run, "another transaction holds its keys", nowMs);
        }
        else
        {
            PrepareNext(run, nowMs);
        }
    }

    private void TakeDecision(TransactionRun run, TransactionPart part, long nowMs)
    {
        if (part.Error is not null && part.Outcome == OperationOutcome.Unknown && !run.Locks)
        {
            clerk.End(run.Whole, part.Error.Value, OperationOutcome.Unknown, part.ErrorMessage!);
            AskPrimary(run, nowMs);
        }
        else if (part.Error is not null || part.ResultStatus == OperationStatus.CompareFailed)
        {
            Stop(run, part, nowMs);
        }
        else if (part.ResultFlag)
        {
            TakeResults(run, part, areFinal: true);
            CommitOthers(run, nowMs);
            // The decision is final, and the keys of the other shards answer nobody until it is executed there.
            if ((!run.Transaction.HasVersions || run.Locks) && !run.Whole.IsDone) Succeed(run.Whole, run.Unmet is null, run.Results);
        }
        else
        {
            AbortOthers(run, nowMs);
            PauseTransaction(run, "it took so long that another client aborted it", nowMs);
        }
    }

    private void CommitOthers(TransactionRun run, long nowMs)
    {
        run.Stage = RunStage.Committing;
        for (int i = 0; i < run.Works.Count - 1; i++) SendToOther(run, run.Works[i], CommitPhase.Commit, waits: true, nowMs);
        if (run.Parts.Count == 0) Conclude(run, nowMs);
    }

    private void AbortOthers(TransactionRun run, long nowMs)
    {
        run.Stage = RunStage.Ended;
        _deciding.Remove(run.Id);
        foreach (ShardWork work in run.Works)
            if (work.IsAsked) SendToOther(run, work, CommitPhase.Abort, waits: false, nowMs);
    }

    private void Conclude(TransactionRun run, long nowMs)
    {
        // Keep the decision as long as another shard may ask for it. Afterwards its record delays nobody, so many are removed together.
        if (!run.IsUnfinished && run.Works.Count > 1)
        {
            _executed.Add(run);
            ForgetAtMs = Math.Min(ForgetAtMs, nowMs + ForgetEveryMs);
        }

        run.Stage = RunStage.Ended;
        _deciding.Remove(run.Id);
        if (run.Whole.IsDone) return;
        if (run.IsUnfinished)
            clerk.End(run.Whole, ClerkError.DeadlineExceeded, OperationOutcome.Unknown,
                "The transaction was committed, but not all of its shards have answered with their results.");
        else Succeed(run, run.Unmet is null);
    }

    private void Succeed(TransactionRun run, bool succeeded = true)
    {
        run.Stage = RunStage.Ended;
        Succeed(run.Whole, succeeded, run.Results);
    }

    private void Succeed(ClerkOperation whole, bool succeeded, TxnStepResult[] results)
    {
        whole.ResultFlag = succeeded;
        whole.ResultTransaction = new TxnResult(succeeded, results);
        clerk.Complete(whole);
    }

    /// <summary>Handles an abandoned transaction: its deadline has passed, or its caller cancelled it.</summary>
    private void Abandon(TransactionRun run, long nowMs)
    {
        // The other shards execute a committed transaction in any case.
        if (run.Stage is RunStage.Ended or RunStage.Committing or RunStage.Resolving) return;
        bool mayBeCommitted = ClerkCore.MayHaveHappened(run.Whole);
        foreach (TransactionPart part in run.Parts)
            if (!part.IsDone) clerk.Leave(part);
        if (mayBeCommitted && nowMs >= run.Whole.DeadlineMs && run.Parts is [var open])
            open.Shard!.Session.NoteTimeout(open.Sequence, run.Whole.Key.Span);
        run.Parts.Clear();
        if (mayBeCommitted && run.Stage == RunStage.Deciding) AskPrimary(run, nowMs);
        else AbortOthers(run, nowMs);
    }

    private void AskPrimary(TransactionRun run, long nowMs)
    {
        _deciding.Remove(run.Id);
        if (run.Works.Count == 1)
        {
            run.Stage = RunStage.Ended;
            return;
        }

        run.Stage = RunStage.Resolving;
        SendToOther(run, run.Works[^1], CommitPhase.Resolve, waits: true, nowMs);
    }

    private void PauseTransaction(TransactionRun run, string problem, long nowMs)
    {
        run.Stage = RunStage.Waiting;
        run.Whole.LastProblem = problem;
        if (!run.Whole.IsDone) clerk.ParkUntil(run.Whole, nowMs + clerk.LockPause(++run.Conflicts));
    }

    private void Send(TransactionRun run, ShardWork work, TransactionPart part, long nowMs)
    {
        run.Parts.Add(part);
        // The deadline of the whole operation comes first.
        clerk.SubmitPart(part, work.Shard, run.Whole.DeadlineMs + 1, nowMs);
    }

    private void SendToOther(TransactionRun run, ShardWork work, CommitPhase phase, bool waits, long nowMs)
    {
        TransactionPart part = new(phase, KeyOf(work.Shard), CommitStep.Encode(run.Id)) { Whole = waits ? run : null, Work = work };
        if (waits) run.Parts.Add(part);
        clerk.SubmitPart(part, work.Shard, nowMs + _timeoutMs, nowMs);
    }

    private static byte[] Encode(ShardWork work) =>
        TransactionCodec.Encode(AsSpan(work.Compares), AsSpan(work.Steps), []);

    private byte[] KeyOf(ShardState shard) => shard.Key ??= options.Shards.KeyOf(shard.Id);

    private ShardState ShardOf(ReadOnlyMemory<byte> key) => shards[options.Shards.Of(key.Span).Value];

    private ShardWork WorkOf(TransactionRun run, ReadOnlyMemory<byte> key)
    {
        ShardState shard = ShardOf(key);
        foreach (ShardWork work in run.Works)
            if (work.Shard == shard) return work;
        ShardWork added = new(shard);
        run.Works.Add(added);
        return added;
    }

    private static void TakeResults(TransactionRun run, TransactionPart part, bool areFinal)
    {
        ShardWork work = part.Work!;
        ResultBatchReader reader = new(part.ResultValue);
        for (int i = 0; i < work.Steps.Count && reader.TryRead(out OperationResult result); i++)
        {
            TransactionStep step = work.Steps[i];
            // The versions of written keys are known only after the execution.
            long version = areFinal || !Writes(work, step.Key) ? result.Version : 0;
            run.Results[work.Positions[i]] =
                new TxnStepResult(step.Kind, step.Key, result.Status == OperationStatus.Ok, version, result.Value);
        }
    }

    private static bool Writes(ShardWork work, ReadOnlyMemory<byte> key)
    {
        foreach (TransactionStep step in work.Steps)
            if (step.Kind != OperationKind.Get && step.Key.Span.SequenceEqual(key.Span)) return true;
        return false;
    }
}
