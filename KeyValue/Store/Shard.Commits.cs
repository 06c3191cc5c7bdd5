namespace Quorleans.KeyValue.Store;

/// <summary>The shard's part of transactions over several shards (<see cref="CommitPhase"/>).</summary>
internal sealed partial class Shard
{
    /// <summary>The time by which the end of a key is postponed while a transaction without holds locks the key.</summary>
    private const long PostponedMs = 1000;

    /// <summary>Prepared transactions and decisions; null if there are none.</summary>
    public TransactionTable? Transactions { get; private set; }

    /// <summary>Adds a record from a snapshot or another group's copy.</summary>
    /// <returns>False if it is malformed or exists already.</returns>
    public bool TryImportTransaction(ReadOnlySpan<byte> record, ReadOnlySpan<byte> content) => (Transactions ??= new TransactionTable()).TryImport(record, content);

    /// <summary>Describes the lock for which a read of a key must wait; null if there is none.</summary>
    public byte[]? FindLock(ReadOnlySpan<byte> key) =>
        Transactions is { } table && table.FindHolder(key, writes: false) is { IsEmpty: false } holder ? table.Describe(holder, Id) : null;

    /// <summary>Describes the first lock for which a transaction must wait; null if there is none.</summary>
    /// <param name="body">The transaction.</param>
    public byte[]? FindLockOf(ReadOnlySpan<byte> body)
    {
        if (Transactions is not { } table) return null;
        foreach (OperationView access in new TransactionAccesses(body))
            if (table.FindHolder(access.Key, OperationTable.Of(access.Kind).IsWrite) is { IsEmpty: false } holder) return table.Describe(holder, Id);
        return null;
    }

    /// <summary>Executes the prepared operations of a transaction in a capture, if its primary has committed it.</summary>
    /// <param name="id">The encoded id.</param>
    /// <param name="limits">The cluster's limits.</param>
    public void CommitCaptured(ReadOnlySpan<byte> id, KeyValueLimits limits)
    {
        if (Transactions?.Find(TransactionTable.Prepared, id) is not { } content) return;
        ReadOnlySpan<byte> body = TransactionTable.BodyOf(content);
        Run(body, PlanOf(body), limits);
        Transactions.Remove(TransactionTable.Prepared, id);
    }

    private bool IsLocked(ReadOnlySpan<byte> key) => Transactions is { } table && !table.FindHolder(key, writes: true).IsEmpty;

    /// <summary>Describes the lock for which a write must wait; null if there is none.</summary>
    private byte[]? FindLock(in WriteOperationView operation, in CommitStep step)
    {
        if (Transactions is not { } table) return null;
        if (FindHold(table, operation.Operation, prepares: false) is { IsEmpty: false } granter) return table.Describe(granter, Id);
        switch (operation.Kind)
        {
            case OperationKind.CommitStep:
                return step.Body.IsEmpty ? null : FindLockOf(step.Body) ?? FindHoldOf(table, step.Body, step.IsPrepare);
            case OperationKind.Transaction:
                return FindLockOf(operation.Value) ?? FindHoldOf(table, operation.Value, prepares: false);
            case OperationKind.RevokeLease:
                // All keys of the lease end at once, so none of them may be locked.
                return table.FindUser(operation.Number, _expiry) is { IsEmpty: false } user ? table.Describe(user, Id) : null;
            case OperationKind.GrantLease or OperationKind.RenewLease:
                // Their key only selects the shard.
                return null;
            default:
                return table.FindHolder(operation.Key, writes: true) is { IsEmpty: false } holder ? table.Describe(holder, Id) : null;
        }
    }

    /// <summary>Whether the primary refuses to commit a transaction, because its deadline has passed or it was aborted.</summary>
    private bool IsAborted(in CommitStep step) =>
        TransactionId.Read(step.Id).DeadlineMs < _timeMs || Transactions?.Find(TransactionTable.Aborted, step.Id) is not null;

    /// <summary>Plans operations that were validated when they were prepared. Their keys have been locked since.</summary>
    private static TransactionPlan PlanOf(ReadOnlySpan<byte> body)
    {
        TransactionReader reader = new(body);
        int count = reader.SkipTo(1);
        return new TransactionPlan { Holds = true, Start = reader.Position, Count = count };
    }

    /// <summary>Plans a step, and computes the size of its results.</summary>
    /// <param name="step">The step.</param>
    /// <param name="body">Receives the operations that the plan belongs to.</param>
    /// <param name="limits">The cluster's limits.</param>
    private TransactionPlan Plan(in CommitStep step, ref ReadOnlySpan<byte> body, KeyValueLimits limits)
    {
        body = step.Body;
        if (step.Phase == CommitPhase.Commit && Transactions?.Find(TransactionTable.Prepared, step.Id) is { } content)
        {
            body = TransactionTable.BodyOf(content);
            TransactionPlan prepared = PlanOf(body);
            Rehearse(body, ref prepared, limits);
            prepared.Problem = OperationStatus.None;
            return prepared;
        }

        if (step.Phase == CommitPhase.Commit && Transactions?.Find(TransactionTable.Results, step.Id) is { } results)
            return new TransactionPlan { Holds = true, IsExact = true, ResultBytes = results.Length };
        TransactionPlan plan = step.Body.IsEmpty || (step.Phase == CommitPhase.Decide && IsAborted(step)) ? new TransactionPlan { Holds = true, IsExact = true } : Plan(step.Body, limits);
        if (plan.Holds) return plan;
        // The answer contains the key whose comparison is false.
        plan.ResultBytes = limits.MaxKeyBytes;
        plan.IsExact = true;
        return plan;
    }

    /// <summary>Executes a step.</summary>
    private CachedResult Take(
        in CommitStep step, ReadOnlySpan<byte> body, in TransactionPlan plan, KeyValueLimits limits, ClientId sender, int version)
    {
        CachedResult result = step.Phase switch
        {
            CommitPhase.Prepare or CommitPhase.TryPrepare => Prepare(step, plan, limits, version),
            CommitPhase.Decide => Decide(step, plan, limits),
            CommitPhase.Commit => Commit(step, body, plan, limits, sender, version),
            CommitPhase.Abort => Done(Release(step.Id) ? OperationStatus.Ok : OperationStatus.NotFound, 0),
            CommitPhase.Resolve => Resolve(step),
            _ => Done(Transactions?.Remove(TransactionTable.Committed, step.Id) == true ? OperationStatus.Ok : OperationStatus.NotFound, 0),
        };
        TellCaptures(step, result);
        if (Transactions is { IsEmpty: true }) Transactions = null;
        return result;
    }

    private CachedResult Prepare(in CommitStep step, in TransactionPlan plan, KeyValueLimits limits, int version)
    {
        if (!plan.Holds) return Unmet(step.Body);
        // A client never reuses an id.
        if (Transactions?.Find(TransactionTable.Prepared, step.Id) is not null) return Done(OperationStatus.NotFound, 0);
        byte[] results = Foresee(step.Body, plan, limits);
        RemoveOver(step.Body);
        PayloadWriter content = new(step.Body.Length + 5);
        content.Varint((long)step.Primary);
        content.Raw(step.Body);
        (Transactions ??= new TransactionTable()).Add(TransactionTable.Prepared, step.Id, content.ToArray());
        if (version >= ClusterFormats.Holds) Hold(Transactions, step.Id, step.Body);
        return Done(OperationStatus.Ok, 0) with { Body = results };
    }

    /// <summary>Removes expired keys first, because locked keys do not expire.</summary>
    private void RemoveOver(ReadOnlySpan<byte> body)
    {
        if (_expiry is null) return;
        foreach (OperationView access in new TransactionAccesses(body))
        {
            ref readonly Item item = ref Peek(access.Key);
            if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(in item)) RemoveIfOver(access.Key, item);
        }
    }

    private CachedResult Decide(in CommitStep step, in TransactionPlan plan, KeyValueLimits limits)
    {
        if (IsAborted(step) || Transactions?.Find(TransactionTable.Committed, step.Id) is not null) return Done(OperationStatus.NotFound, 0);
        if (!plan.Holds) return Unmet(step.Body);
        CachedResult result = Run(step.Body, plan, limits);
        if (step.Others is not [0]) (Transactions ??= new TransactionTable()).Add(TransactionTable.Committed, step.Id, step.Others.ToArray());
        return result;
    }

    private CachedResult Commit(
        in CommitStep step, ReadOnlySpan<byte> body, in TransactionPlan plan, KeyValueLimits limits, ClientId sender, int version)
    {
        bool isOwner = sender == TransactionId.Read(step.Id).Client;
        if (isOwner && Transactions?.Find(TransactionTable.Results, step.Id) is { } results)
        {
            Transactions.Remove(TransactionTable.Results, step.Id);
            return Done(OperationStatus.Ok, 0) with { Body = results };
        }

        if (Transactions?.Find(TransactionTable.Prepared, step.Id) is null) return Done(OperationStatus.NotFound, 0);
        // The keys stay locked during the execution, so that none of them expires.
        CachedResult result = Run(body, plan, limits);
        Release(step.Id);
        // The transaction's client may only be slow. It cannot learn the versions of its writes in another way.
        if (!isOwner && version >= ClusterFormats.Holds) Transactions.KeepResults(step.Id, result.Body!);
        return result;
    }

    private CachedResult Resolve(in CommitStep step)
    {
        if (Transactions?.Find(TransactionTable.Committed, step.Id) is not null) return Done(OperationStatus.Ok, 0);
        if (IsAborted(step)) return Done(OperationStatus.NotFound, 0);
        Transactions ??= new TransactionTable();
        Transactions.DropLate(TransactionTable.Aborted, _timeMs);
        Transactions.Add(TransactionTable.Aborted, step.Id, []);
        return Done(OperationStatus.NotFound, 0);
    }

    /// <summary>The answer if a comparison is false: the key and its version.</summary>
    private CachedResult Unmet(ReadOnlySpan<byte> body)
    {
        TransactionReader reader = new(body);
        int count = reader.Count();
        for (int i = 0; i < count; i++)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            long version = Read(compare.Key, compare.Target == CompareTarget.Value, out ReadOnlySpan<byte> value);
            if (!compare.Holds(version, value)) return Done(OperationStatus.CompareFailed, version) with { Body = compare.Key.ToArray() };
        }

        throw new InvalidOperationException("All comparisons hold.");
    }

    /// <summary>
    /// Executes a step of a committed transaction. A transaction that was prepared before <see cref="ClusterFormats.Holds"/> does not hold
    /// its leases. If one has ended since, the key is set and removed, as the programs of that version do.
    /// </summary>
    private OperationReply ExecuteCommitted(in OperationView step, KeyValueLimits limits)
    {
        OperationReply reply = ExecuteOnKey(step, limits.MaxValueBytes);
        if (reply.Status != OperationStatus.LeaseNotFound) return reply;
        if (step.Kind != OperationKind.PutLeased) return new OperationReply(OperationStatus.Ok, 0);
        long version = Set(step.Key, step.Value);
        Remove(step.Key);
        return new OperationReply(OperationStatus.Ok, version);
    }
}
