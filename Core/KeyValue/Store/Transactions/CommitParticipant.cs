using static Quorleans.KeyValue.Store.CachedResult;

namespace Quorleans.KeyValue.Store;

/// <summary>A shard's part in the two-phase commit of transactions over several shards (<see cref="CommitPhase"/>).</summary>
/// <param name="keys">The shard's keys.</param>
/// <param name="limits">The cluster's limits.</param>
internal readonly struct CommitParticipant(KeySpace keys, KeyValueLimits limits)
{
    private TransactionTable? Table => keys.Locks.Table;

    private TransactionExecutor Executor => new(keys, limits);

    /// <summary>Whether the primary refuses to commit a transaction, because its deadline has passed or it was aborted.</summary>
    public bool IsAborted(in CommitStep step) =>
        TransactionId.Read(step.Id).DeadlineMs < keys.TimeMs || Table?.Find(TransactionTable.Aborted, step.Id) is not null;

    /// <summary>Plans a step, and computes the size of its results.</summary>
    /// <param name="step">The step.</param>
    /// <param name="body">Receives the operations that the plan belongs to.</param>
    public TransactionPlan Plan(in CommitStep step, ref ReadOnlySpan<byte> body)
    {
        body = step.Body;
        if (step.Phase == CommitPhase.Commit && Table?.Find(TransactionTable.Prepared, step.Id) is { } content)
        {
            body = TransactionTable.BodyOf(content);
            TransactionPlan prepared = PlanOf(body);
            Executor.Rehearse(body, ref prepared);
            prepared.Problem = OperationStatus.None;
            return prepared;
        }

        if (step.Phase == CommitPhase.Commit && Table?.Find(TransactionTable.Results, step.Id) is { } results)
            return new TransactionPlan { Holds = true, IsExact = true, ResultBytes = results.Length };
        TransactionPlan plan = step.Body.IsEmpty || (step.Phase == CommitPhase.Decide && IsAborted(step))
            ? new TransactionPlan { Holds = true, IsExact = true }
            : Executor.Plan(step.Body);
        if (plan.Holds) return plan;
        // The answer contains the key whose comparison is false.
        plan.ResultBytes = limits.MaxKeyBytes;
        plan.IsExact = true;
        return plan;
    }

    /// <summary>Executes a step.</summary>
    /// <param name="step">The step.</param>
    /// <param name="body">The operations that the plan belongs to.</param>
    /// <param name="plan">Its plan.</param>
    /// <param name="sender">The client that has sent it.</param>
    /// <param name="version">The cluster version of the group that logged it.</param>
    public CachedResult Take(in CommitStep step, ReadOnlySpan<byte> body, in TransactionPlan plan, ClientId sender, int version)
    {
        CachedResult result = step.Phase switch
        {
            CommitPhase.Prepare or CommitPhase.TryPrepare => Prepare(step, plan, version),
            CommitPhase.Decide => Decide(step, plan),
            CommitPhase.Commit => Commit(step, body, plan, sender, version),
            CommitPhase.Abort => Done(Release(step.Id) ? OperationStatus.Ok : OperationStatus.NotFound, 0),
            CommitPhase.Resolve => Resolve(step),
            _ => Done(Table?.Remove(TransactionTable.Committed, step.Id) == true ? OperationStatus.Ok : OperationStatus.NotFound, 0),
        };
        keys.Locks.DropEmptyTable();
        return result;
    }

    /// <summary>Executes the prepared operations of a transaction in a capture, if its primary has committed it.</summary>
    /// <param name="id">The encoded id.</param>
    public void CommitCaptured(ReadOnlySpan<byte> id)
    {
        if (Table?.Find(TransactionTable.Prepared, id) is not { } content) return;
        ReadOnlySpan<byte> body = TransactionTable.BodyOf(content);
        Executor.Run(body, PlanOf(body));
        Table.Remove(TransactionTable.Prepared, id);
    }

    /// <summary>Executes a prepared transaction in a capture, and gives its keys the versions that they have in the live shard.</summary>
    /// <param name="id">The encoded id.</param>
    /// <param name="results">The results of the live shard.</param>
    public void CommitCaptured(ReadOnlySpan<byte> id, byte[] results)
    {
        if (Table?.Find(TransactionTable.Prepared, id) is not { } content) return;
        CommitCaptured(id);
        TransactionReader steps = new(TransactionTable.BodyOf(content));
        ResultBatchReader live = new(results);
        for (int left = steps.SkipTo(1); left > 0 && live.TryRead(out OperationResult result); left--)
        {
            steps.ReadStep(out OperationView step);
            keys.Items.AdoptVersion(step.Key, result.Version);
        }
    }

    /// <summary>Plans operations that were validated when they were prepared. Their keys have been locked since.</summary>
    private static TransactionPlan PlanOf(ReadOnlySpan<byte> body)
    {
        TransactionReader reader = new(body);
        int count = reader.SkipTo(1);
        return new TransactionPlan { Holds = true, Start = reader.Position, Count = count };
    }

    private CachedResult Prepare(in CommitStep step, in TransactionPlan plan, int version)
    {
        if (!plan.Holds) return Executor.Unmet(step.Body);
        // A client never reuses an id.
        if (Table?.Find(TransactionTable.Prepared, step.Id) is not null) return Done(OperationStatus.NotFound, 0);
        byte[] results = Executor.Foresee(step.Body, plan);
        RemoveOver(step.Body);
        PayloadWriter content = new(step.Body.Length + 5);
        content.Varint((long)step.Primary);
        content.Raw(step.Body);
        keys.Locks.OpenTable().Add(TransactionTable.Prepared, step.Id, content.ToArray());
        if (version >= ClusterFormats.Holds) keys.Locks.Hold(keys.Expiry, step.Id, step.Body);
        return Done(OperationStatus.Ok, 0) with { Body = results };
    }

    /// <summary>Removes expired keys first, because locked keys do not expire.</summary>
    private void RemoveOver(ReadOnlySpan<byte> body)
    {
        if (keys.Expiry is null) return;
        foreach (OperationView access in new TransactionAccesses(body)) keys.RemoveIfOver(access.Key);
    }

    private CachedResult Decide(in CommitStep step, in TransactionPlan plan)
    {
        if (IsAborted(step) || Table?.Find(TransactionTable.Committed, step.Id) is not null) return Done(OperationStatus.NotFound, 0);
        if (!plan.Holds) return Executor.Unmet(step.Body);
        CachedResult result = Executor.Run(step.Body, plan);
        if (step.Others is not [0]) keys.Locks.OpenTable().Add(TransactionTable.Committed, step.Id, step.Others.ToArray());
        return result;
    }

    private CachedResult Commit(in CommitStep step, ReadOnlySpan<byte> body, in TransactionPlan plan, ClientId sender, int version)
    {
        bool isOwner = sender == TransactionId.Read(step.Id).Client;
        if (isOwner && Table?.Find(TransactionTable.Results, step.Id) is { } results)
        {
            Table.Remove(TransactionTable.Results, step.Id);
            return Done(OperationStatus.Ok, 0) with { Body = results };
        }

        if (Table?.Find(TransactionTable.Prepared, step.Id) is null) return Done(OperationStatus.NotFound, 0);
        // The keys stay locked during the execution, so that none of them expires.
        CachedResult result = Executor.Run(body, plan);
        Release(step.Id);
        // The transaction's client may only be slow. It cannot learn the versions of its writes in another way.
        if (!isOwner && version >= ClusterFormats.Holds) Table.KeepResults(step.Id, result.Body!);
        return result;
    }

    private CachedResult Resolve(in CommitStep step)
    {
        if (Table?.Find(TransactionTable.Committed, step.Id) is not null) return Done(OperationStatus.Ok, 0);
        if (IsAborted(step)) return Done(OperationStatus.NotFound, 0);
        TransactionTable table = keys.Locks.OpenTable();
        table.DropLate(TransactionTable.Aborted, keys.TimeMs);
        table.Add(TransactionTable.Aborted, step.Id, []);
        return Done(OperationStatus.NotFound, 0);
    }

    /// <summary>Removes a prepared transaction with its locks, and ends what only this transaction has kept.</summary>
    /// <returns>Whether it was prepared.</returns>
    private bool Release(ReadOnlySpan<byte> id)
    {
        if (Table is not { } table || table.Find(TransactionTable.Prepared, id) is not { } content) return false;
        List<long>? leases = keys.Expiry is null ? null : table.LeasesOf(id);
        table.Remove(TransactionTable.Prepared, id);
        if (leases is null) return true;
        foreach (OperationView access in new TransactionAccesses(TransactionTable.BodyOf(content)))
            if (keys.Expiry?.IsOverdue(access.Key) == true && !keys.Locks.IsLocked(access.Key)) keys.Remove(access.Key);
        foreach (long lease in leases)
            if (keys.Expiry?.IsOverdue(lease) == true && table.FindLeaseHolder(lease).IsEmpty) keys.TryEndLease(lease);
        return true;
    }
}
