using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

internal sealed partial class Shard
{
    private const int MostRehearsedBytes = 4 << 10;

    // Several threads may read the same copy of a shard, so each thread has a buffer of its own.
    [ThreadStatic]
    private static ResultBatchBuilder? _transactionResults;

    /// <summary>Runs a transaction that only reads.</summary>
    /// <param name="body">The transaction, already validated.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <returns>The results. Two reads return the same version only if no key of the shard was removed between them.</returns>
    public CachedResult Read(ReadOnlySpan<byte> body, KeyValueLimits limits)
    {
        if (FindLockOf(body) is { } held) return Done(OperationStatus.Busy, 0) with { Body = held };
        TransactionPlan plan = SelectBranch(body);

        // Only the heads are fetched for results that are too large.
        long read = 0;
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            ref readonly Item item = ref Find(step.Key, needsValue: false);
            if (Unsafe.IsNullRef(in item) || IsOver(step.Key, item)) continue;
            if (item.Length > limits.MaxValueBytes) return Done(OperationStatus.ValueTooLarge, 0);
            read += item.Length;
        }

        if (read > limits.MaxTransactionResultBytes) return Done(OperationStatus.ResultTooLarge, 0);
        return Run(body, plan, limits) with { Version = _removedAt };
    }

    private TransactionPlan SelectBranch(ReadOnlySpan<byte> body)
    {
        var reader = new TransactionReader(body);
        bool holds = true;
        int compares = reader.Count();
        for (int i = 0; i < compares; i++)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            long version = Read(compare.Key, compare.Target == CompareTarget.Value, out ReadOnlySpan<byte> value);
            holds &= compare.Holds(version, value);
        }

        int count = reader.Count();
        if (!holds)
        {
            for (int i = 0; i < count; i++) reader.ReadStep(out _);
            count = reader.Count();
        }

        return new TransactionPlan { Holds = holds, Start = reader.Position, Count = count };
    }

    /// <summary>
    /// Selects a transaction's branch, and checks whether all its operations can be executed. Changes nothing. Usually a rough estimate
    /// shows that no operation can fail; otherwise <see cref="Rehearse"/> decides.
    /// </summary>
    private TransactionPlan Plan(ReadOnlySpan<byte> body, KeyValueLimits limits)
    {
        TransactionPlan plan = SelectBranch(body);
        var reader = new TransactionReader(body, plan.Start);
        int count = plan.Count;
        bool mayFail = false;
        int reads = 0;
        long added = 0, longest = 0, read = 0;
        for (int i = 0; i < count; i++)
        {
            reader.ReadStep(out OperationView step);
            OperationInfo info = OperationTable.Of(step.Kind);
            mayFail |= info.MayFail;
            added += step.Value.Length;
            if (!info.UsesValue) continue;
            Read(step.Key, out ReadOnlySpan<byte> value);
            longest = Math.Max(longest, value.Length);
            if (!info.ReturnsValue) continue;
            read += info.ResultBytes ?? value.Length;
            reads++;
        }

        // A value cannot grow by more than all operations add together.
        read += reads * added;
        plan.ResultBytes = ResultBytes(read, count);
        plan.IsExact = reads == 0 || added == 0;
        if (mayFail || longest + added > limits.MaxValueBytes || read > limits.MaxTransactionResultBytes) Rehearse(body, ref plan, limits);
        return plan;
    }

    /// <summary>Computes the size of an operation's result, which its session keeps for retries.</summary>
    private TransactionPlan Plan(in OperationView operation, KeyValueLimits limits)
    {
        Read(operation.Key, out ReadOnlySpan<byte> value);
        long bytes = OperationTable.Of(operation.Kind).ResultBytes ?? value.Length;
        return new TransactionPlan
        {
            ResultBytes = bytes, IsExact = true, Problem = bytes > limits.MaxTransactionResultBytes ? OperationStatus.ResultTooLarge : OperationStatus.None,
        };
    }

    /// <summary>
    /// Computes the results of prepared operations, except for the versions of written keys. The client needs them if it does not wait for
    /// the execution.
    /// </summary>
    private byte[] Foresee(ReadOnlySpan<byte> body, in TransactionPlan plan, KeyValueLimits limits) => Copy(body, plan).Run(body, plan, limits).Body!;

    private Shard Copy(ReadOnlySpan<byte> body, in TransactionPlan plan)
    {
        // The buffers of copied items are shared, so the copy must not write to them.
        var copy = new Shard(Id) { Revision = Revision, _sharedRevision = Revision, _origin = this, _timeMs = _timeMs };
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            copy.Borrow(this, step.Key, OperationTable.Of(step.Kind).UsesValue);
        }

        return copy;
    }

    /// <summary>Executes a branch on copies of its keys. This shows whether an operation fails, and how large the results are.</summary>
    private void Rehearse(ReadOnlySpan<byte> body, ref TransactionPlan plan, KeyValueLimits limits)
    {
        Shard copy = Copy(body, plan);
        long read = 0;
        plan.Problem = OperationStatus.None;
        TransactionReader reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            // Check the limit afterwards, because the size of the results must include the operations that follow.
            if (!copy.TryAppendByLength(step, reader, plan.Count - i - 1, out OperationReply reply))
                reply = copy.ExecuteOnKey(step, int.MaxValue);
            read += reply.Value.Length;
            ref readonly Item item = ref copy.Peek(step.Key);
            int length = Unsafe.IsNullRef(in item) ? 0 : item.Length;
            if (length > limits.MaxValueBytes) plan.Problem = OperationStatus.ValueTooLarge;
            else if (plan.Problem == OperationStatus.None && CachedResult.IsFailure(reply.Status)) plan.Problem = reply.Status;
        }

        plan.ResultBytes = ResultBytes(read, plan.Count);
        plan.IsExact = true;
        if (read > limits.MaxTransactionResultBytes && plan.Problem == OperationStatus.None) plan.Problem = OperationStatus.ResultTooLarge;
    }

    /// <summary>
    /// On a <see cref="Copy"/>, changes only the length and the version of a long value that no later step reads. The reply is that of the
    /// append, and the caller checks the maximum length.
    /// </summary>
    /// <param name="step">The step.</param>
    /// <param name="later">The steps after it.</param>
    /// <param name="laterCount">Their number.</param>
    /// <param name="reply">The step's reply.</param>
    /// <returns>False if the step must be executed.</returns>
    private bool TryAppendByLength(in OperationView step, TransactionReader later, int laterCount, out OperationReply reply)
    {
        reply = default;
        if (_origin is null || !IsAppend(step.Kind)) return false;
        ref Item item = ref _data.FindForUpdate(step.Key);
        if (Unsafe.IsNullRef(in item) || item.Length <= MostRehearsedBytes || item.Expires) return false;
        for (int i = 0; i < laterCount; i++)
        {
            later.ReadStep(out OperationView other);
            if (!IsAppend(other.Kind) && OperationTable.Of(other.Kind).UsesValue && other.Key.SequenceEqual(step.Key)) return false;
        }

        int length = item.Length + step.Value.Length;
        bool fits = step.Kind == OperationKind.Append || length <= step.Number;
        if (fits) item = Item.Head(++Revision, length, hash: 0);
        reply = new OperationReply(fits ? OperationStatus.Ok : OperationStatus.CompareFailed, item.Version);
        return true;

        static bool IsAppend(OperationKind kind) => kind is OperationKind.Append or OperationKind.AppendLimited;
    }

    private static long ResultBytes(long read, int count) => ResultBatchBuilder.MaxHeaderBytes + read + count * KeyValueLimits.TransactionResultOverhead;

    private CachedResult Run(ReadOnlySpan<byte> body, in TransactionPlan plan, KeyValueLimits limits)
    {
        ResultBatchBuilder results = _transactionResults ??= new ResultBatchBuilder();
        results.Begin(plan.Count);
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            if (!TryAppendByLength(step, reader, plan.Count - i - 1, out OperationReply reply)) reply = ExecuteCommitted(step, limits);
            results.Add(step.Kind, reply);
        }

        return Done(plan.Holds ? OperationStatus.Ok : OperationStatus.CompareFailed, 0) with { Body = results.ToArray() };
    }

    /// <summary>Adds another shard's value of a key without copying it, unless it is here already.</summary>
    private void Borrow(Shard other, ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref other.Find(key, needsValue);
        if (Unsafe.IsNullRef(in item) || other.IsOver(key, item)) return;
        ref Item own = ref _data.GetOrAdd(key, out bool exists);
        if (exists && !own.IsHead) return;
        own = item;
        own.Expires = false;
    }

    /// <summary>The planned execution of a transaction.</summary>
    private struct TransactionPlan
    {
        /// <summary>Whether all comparisons hold.</summary>
        public bool Holds;

        /// <summary>The position of the branch's first step in the transaction.</summary>
        public int Start;

        /// <summary>The number of steps in the branch.</summary>
        public int Count;

        /// <summary>The maximum size of the results in bytes.</summary>
        public long ResultBytes;

        /// <summary>Whether <see cref="ResultBytes"/> is exact, and so the same on all replicas. Otherwise it is an upper limit.</summary>
        public bool IsExact;

        /// <summary>The reason why the transaction cannot be executed; None if it can.</summary>
        public OperationStatus Problem;
    }
}
