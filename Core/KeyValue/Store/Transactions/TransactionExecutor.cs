using System.Runtime.CompilerServices;
using static Quorleans.KeyValue.Store.CachedResult;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Executes transactions on one shard. Nothing is ever undone: a plan shows first that all operations of the branch will succeed.
/// </summary>
/// <param name="keys">The shard's keys.</param>
/// <param name="limits">The cluster's limits.</param>
internal readonly struct TransactionExecutor(KeySpace keys, KeyValueLimits limits)
{
    private const int MostRehearsedBytes = 4 << 10;

    // Several threads may read the same copy of a shard, so each thread has a buffer of its own.
    [ThreadStatic]
    private static ResultBatchBuilder? _transactionResults;

    /// <summary>Runs a transaction that only reads.</summary>
    /// <param name="body">The transaction, already validated.</param>
    /// <returns>The results. Two reads return the same version only if no key of the shard was removed between them.</returns>
    public CachedResult Read(ReadOnlySpan<byte> body)
    {
        if (keys.Locks.FindLockOf(body) is { } held) return Done(OperationStatus.Busy, 0) with { Body = held };
        TransactionPlan plan = SelectBranch(body);

        // Only the heads are fetched for results that are too large.
        long read = 0;
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            ref readonly Item item = ref keys.Items.Cache.Find(step.Key, needsValue: false);
            if (Unsafe.IsNullRef(in item) || keys.IsOver(step.Key, item)) continue;
            if (item.Length > limits.MaxValueBytes) return Done(OperationStatus.ValueTooLarge, 0);
            read += item.Length;
        }

        if (read > limits.MaxTransactionResultBytes) return Done(OperationStatus.ResultTooLarge, 0);
        return Run(body, plan) with { Version = keys.Items.RemovedAt };
    }

    /// <summary>
    /// Selects a transaction's branch, and checks whether all its operations can be executed. Changes nothing. Usually a rough estimate
    /// shows that no operation can fail; otherwise <see cref="Rehearse"/> decides.
    /// </summary>
    public TransactionPlan Plan(ReadOnlySpan<byte> body)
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
            keys.Read(step.Key, out ReadOnlySpan<byte> value);
            longest = Math.Max(longest, value.Length);
            if (!info.ReturnsValue) continue;
            read += info.ResultBytes ?? value.Length;
            reads++;
        }

        // A value cannot grow by more than all operations add together.
        read += reads * added;
        plan.ResultBytes = ResultBytes(read, count);
        plan.IsExact = reads == 0 || added == 0;
        if (mayFail || longest + added > limits.MaxValueBytes || read > limits.MaxTransactionResultBytes) Rehearse(body, ref plan);
        return plan;
    }

    /// <summary>Computes the size of an operation's result, which its session keeps for retries.</summary>
    public TransactionPlan Plan(in OperationView operation)
    {
        keys.Read(operation.Key, out ReadOnlySpan<byte> value);
        long bytes = OperationTable.Of(operation.Kind).ResultBytes ?? value.Length;
        return new TransactionPlan
        {
            ResultBytes = bytes, IsExact = true,
            Problem = bytes > limits.MaxTransactionResultBytes ? OperationStatus.ResultTooLarge : OperationStatus.None,
        };
    }

    /// <summary>
    /// Computes the results of prepared operations, except for the versions of written keys. The client needs them if it does not wait for
    /// the execution.
    /// </summary>
    public byte[] Foresee(ReadOnlySpan<byte> body, in TransactionPlan plan) =>
        new TransactionExecutor(Copy(body, plan), limits).Run(body, plan).Body!;

    /// <summary>Executes a branch on copies of its keys. This shows whether an operation fails, and how large the results are.</summary>
    public void Rehearse(ReadOnlySpan<byte> body, ref TransactionPlan plan)
    {
        KeySpace copy = Copy(body, plan);
        long read = 0;
        plan.Problem = OperationStatus.None;
        TransactionReader reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            // Check the limit afterwards, because the size of the results must include the operations that follow.
            if (!TryAppendByLength(copy, step, reader, plan.Count - i - 1, out OperationReply reply))
                reply = copy.Execute(step, int.MaxValue);
            read += reply.Value.Length;
            ref readonly Item item = ref copy.Items.Cache.Peek(step.Key);
            int length = Unsafe.IsNullRef(in item) ? 0 : item.Length;
            if (length > limits.MaxValueBytes) plan.Problem = OperationStatus.ValueTooLarge;
            else if (plan.Problem == OperationStatus.None && IsFailure(reply.Status)) plan.Problem = reply.Status;
        }

        plan.ResultBytes = ResultBytes(read, plan.Count);
        plan.IsExact = true;
        if (read > limits.MaxTransactionResultBytes && plan.Problem == OperationStatus.None)
            plan.Problem = OperationStatus.ResultTooLarge;
    }

    /// <summary>
    /// Whether a plan's results fit into some bytes. All replicas must decide the same, so an estimate above the limit is replaced by the
    /// exact size.
    /// </summary>
    public bool Fits(ReadOnlySpan<byte> body, ref TransactionPlan plan, long roomBytes)
    {
        if (plan.ResultBytes > roomBytes && !plan.IsExact) Rehearse(body, ref plan);
        return plan.ResultBytes <= roomBytes;
    }

    /// <summary>Executes a planned branch.</summary>
    public CachedResult Run(ReadOnlySpan<byte> body, in TransactionPlan plan)
    {
        ResultBatchBuilder results = _transactionResults ??= new ResultBatchBuilder();
        results.Begin(plan.Count);
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            if (!TryAppendByLength(keys, step, reader, plan.Count - i - 1, out OperationReply reply)) reply = ExecuteCommitted(step);
            results.Add(step.Kind, reply);
        }

        return Done(plan.Holds ? OperationStatus.Ok : OperationStatus.CompareFailed, 0) with { Body = results.ToArray() };
    }

    /// <summary>The answer if a comparison is false: the key and its version.</summary>
    public CachedResult Unmet(ReadOnlySpan<byte> body)
    {
        TransactionReader reader = new(body);
        int count = reader.Count();
        for (int i = 0; i < count; i++)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            long version = keys.Read(compare.Key, compare.Target == CompareTarget.Value, out ReadOnlySpan<byte> value);
            if (!compare.Holds(version, value))
                return Done(OperationStatus.CompareFailed, version) with { Body = compare.Key.ToArray() };
        }

        throw new InvalidOperationException("All comparisons hold.");
    }

    /// <summary>The maximum size of the results of some operations, which return <paramref name="read"/> bytes of values.</summary>
    public static long ResultBytes(long read, int count) =>
        ResultBatchBuilder.MaxHeaderBytes + read + count * KeyValueLimits.TransactionResultOverhead;

    /// <summary>
    /// On a <see cref="Copy"/>, changes only the length and the version of a long value that no later step reads. The reply is that of the
    /// append, and the caller checks the maximum length.
    /// </summary>
    /// <param name="step">The step.</param>
    /// <param name="later">The steps after it.</param>
    /// <param name="laterCount">Their number.</param>
    /// <param name="reply">The step's reply.</param>
    /// <returns>False if the step must be executed.</returns>
    private static bool TryAppendByLength(
        KeySpace copy, in OperationView step, TransactionReader later, int laterCount, out OperationReply reply)
    {
        reply = default;
        if (!copy.IsScratch || !IsAppend(step.Kind)) return false;
        ref Item item = ref copy.Items.Cache.FindForUpdate(step.Key);
        if (Unsafe.IsNullRef(in item) || item.Length <= MostRehearsedBytes || item.Expires) return false;
        for (int i = 0; i < laterCount; i++)
        {
            later.ReadStep(out OperationView other);
            if (!IsAppend(other.Kind) && OperationTable.Of(other.Kind).UsesValue && other.Key.SequenceEqual(step.Key)) return false;
        }

        int length = item.Length + step.Value.Length;
        bool fits = step.Kind == OperationKind.Append || length <= step.Number;
        if (fits) item = Item.Head(copy.Items.Cache.NextRevision(), length, hash: 0);
        reply = new OperationReply(fits ? OperationStatus.Ok : OperationStatus.CompareFailed, item.Version);
        return true;

        static bool IsAppend(OperationKind kind) => kind is OperationKind.Append or OperationKind.AppendLimited;
    }

    private TransactionPlan SelectBranch(ReadOnlySpan<byte> body)
    {
        var reader = new TransactionReader(body);
        bool holds = true;
        int compares = reader.Count();
        for (int i = 0; i < compares; i++)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            long version = keys.Read(compare.Key, compare.Target == CompareTarget.Value, out ReadOnlySpan<byte> value);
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

    /// <summary>Creates a scratch copy with the keys of a branch.</summary>
    private KeySpace Copy(ReadOnlySpan<byte> body, in TransactionPlan plan)
    {
        KeySpace copy = keys.CreateScratch();
        var reader = new TransactionReader(body, plan.Start);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            copy.Borrow(step.Key, OperationTable.Of(step.Kind).UsesValue);
        }

        return copy;
    }

    /// <summary>
    /// Executes a step of a committed transaction. A transaction that was prepared before <see cref="ClusterFormats.Holds"/> does not hold
    /// its leases. If one has ended since, the key is set and removed, as the programs of that version do.
    /// </summary>
    private OperationReply ExecuteCommitted(in OperationView step)
    {
        OperationReply reply = keys.Execute(step, limits.MaxValueBytes);
        if (reply.Status != OperationStatus.LeaseNotFound) return reply;
        if (step.Kind != OperationKind.PutLeased) return new OperationReply(OperationStatus.Ok, 0);
        long version = keys.Set(step.Key, step.Value);
        keys.Remove(step.Key);
        return new OperationReply(OperationStatus.Ok, version);
    }
}
