namespace Quorleans.KeyValue.Store;

/// <summary>
/// Keeps a shard's <see cref="TransactionTable"/> while it has records, and finds the transaction for which an operation must wait. Use it
/// only by reference; see <see cref="Shard"/>.
/// </summary>
/// <remarks>
/// Keys and leases do not end while a prepared transaction uses them (<see cref="ClusterFormats.Holds"/>). The transaction takes effect
/// when its primary decides, at a time that this shard does not know. What it has checked must stay true until then.
/// A key or lease whose time is over meanwhile is <see cref="ExpiryTable.Overdue"/>. It lives on for all operations, a lease with all its
/// keys, and ends with the last transaction that holds it. Further preparations wait for that, or they could keep it forever.
/// </remarks>
/// <param name="id">The shard.</param>
internal struct LockManager(ShardId id)
{
    /// <summary>The time by which the end of a key is postponed while a transaction without holds locks the key.</summary>
    private const long PostponedMs = 1000;

    private readonly ShardId _id = id;

    /// <summary>Prepared transactions and decisions; null if there are none.</summary>
    public TransactionTable? Table { get; private set; }

    /// <summary>Copies the table for reading, in constant time.</summary>
    public readonly LockManager Clone() => new(_id) { Table = Table?.Clone() };

    /// <summary>Returns the table to add a record, and creates it if there is none.</summary>
    public TransactionTable OpenTable() => Table ??= new TransactionTable();

    /// <summary>Drops the table if it has no records.</summary>
    public void DropEmptyTable()
    {
        if (Table is { IsEmpty: true }) Table = null;
    }

    /// <summary>Removes the aborts and results that no retry can need.</summary>
    /// <param name="cutoffMs">Log time minus the retention.</param>
    public void Sweep(long cutoffMs)
    {
        Table?.DropLate(TransactionTable.Aborted, cutoffMs);
        Table?.DropLate(TransactionTable.Results, cutoffMs);
        DropEmptyTable();
    }

    /// <summary>Whether a prepared transaction reads or writes a key.</summary>
    public readonly bool IsLocked(ReadOnlySpan<byte> key) => Table is { } table && !table.FindHolder(key, writes: true).IsEmpty;

    /// <summary>Describes the lock for which a read of a key must wait; null if there is none.</summary>
    public readonly byte[]? FindLock(ReadOnlySpan<byte> key) =>
        Table is { } table && table.FindHolder(key, writes: false) is { IsEmpty: false } holder ? table.Describe(holder, _id) : null;

    /// <summary>Describes the first lock for which a transaction must wait; null if there is none.</summary>
    /// <param name="body">The transaction.</param>
    public readonly byte[]? FindLockOf(ReadOnlySpan<byte> body)
    {
        if (Table is not { } table) return null;
        foreach (OperationView access in new TransactionAccesses(body))
            if (table.FindHolder(access.Key, OperationTable.Of(access.Kind).IsWrite) is { IsEmpty: false } holder)
                return table.Describe(holder, _id);
        return null;
    }

    /// <summary>Like <see cref="FindLockOf(ReadOnlySpan{byte})"/>, for a transaction that may also use leases.</summary>
    public readonly byte[]? FindLockOf(ReadOnlySpan<byte> body, ExpiryTable? ends) =>
        Table is { } table ? FindLockOf(body) ?? FindHoldOf(table, ends, body, prepares: false) : null;

    /// <summary>Describes the lock for which a write must wait; null if there is none.</summary>
    public readonly byte[]? FindLock(in WriteOperationView operation, in CommitStep step, ExpiryTable? ends)
    {
        if (Table is not { } table) return null;
        if (FindHold(table, ends, operation.Operation, prepares: false) is { IsEmpty: false } granter) return table.Describe(granter, _id);
        switch (operation.Kind)
        {
            case OperationKind.CommitStep:
                return step.Body.IsEmpty ? null : FindLockOf(step.Body) ?? FindHoldOf(table, ends, step.Body, step.IsPrepare);
            case OperationKind.Transaction:
                return FindLockOf(operation.Value, ends);
            case OperationKind.GroupTransaction:
                // It is declined instead of waiting.
                return null;
            case OperationKind.RevokeLease:
                // All keys of the lease end at once, so none of them may be locked.
                return table.FindUser(operation.Number, ends) is { IsEmpty: false } user ? table.Describe(user, _id) : null;
            case OperationKind.GrantLease or OperationKind.RenewLease:
                // Their key only selects the shard.
                return null;
            default:
                return table.FindHolder(operation.Key, writes: true) is { IsEmpty: false } holder ? table.Describe(holder, _id) : null;
        }
    }

    /// <summary>Lets a transaction that is being prepared hold the leases that it names, and the ends of its keys.</summary>
    public readonly void Hold(ExpiryTable? ends, ReadOnlySpan<byte> id, ReadOnlySpan<byte> body)
    {
        SortedList<long, bool>? leases = null;
        foreach (OperationView access in new TransactionAccesses(body))
        {
            if (access.Kind == OperationKind.GrantLease) (leases ??= [])[access.Number] = true;
            else if (access.Kind == OperationKind.PutLeased) (leases ??= []).TryAdd(access.Number, false);
            if (ends?.Left(access.Key) is null) continue;
            leases ??= [];
            long lease = ends.LeaseOf(access.Key);
            if (ends.HasLease(lease)) leases.TryAdd(lease, false);
        }

        if (leases is not null) Table!.AddHolds(id, leases);
    }

    /// <summary>Keeps the held leases whose time has just passed.</summary>
    public readonly void KeepHeldLeases(ExpiryTable ends)
    {
        if (Table is not { } table) return;
        foreach (long lease in table.HeldLeases()) ends.KeepIfOver(lease);
    }

    /// <summary>Keeps a locked key whose time is over.</summary>
    public readonly void KeepLocked(ExpiryTable ends, ReadOnlySpan<byte> key)
    {
        TransactionTable table = Table!;
        if (table.Find(TransactionTable.Holds, table.FindHolder(key, writes: true)) is null) ends.Postpone(key, PostponedMs);
        else ends.Keep(key);
    }

    /// <summary>Describes the first transaction for which a transaction must wait because of a lease or an end; null if none.</summary>
    private readonly byte[]? FindHoldOf(TransactionTable table, ExpiryTable? ends, ReadOnlySpan<byte> body, bool prepares)
    {
        foreach (OperationView access in new TransactionAccesses(body))
            if (FindHold(table, ends, access, prepares) is { IsEmpty: false } holder) return table.Describe(holder, _id);
        return null;
    }

    /// <returns>The encoded id of the transaction for which an operation must wait; empty if there is none.</returns>
    private static ReadOnlySpan<byte> FindHold(TransactionTable table, ExpiryTable? ends, in OperationView access, bool prepares)
    {
        bool namesLease = access.Kind
            is OperationKind.PutLeased or OperationKind.GrantLease or OperationKind.RenewLease or OperationKind.RevokeLease;
        // The grant may be committed already, like the write of a locked key.
        if (namesLease && table.FindGranter(access.Number) is { IsEmpty: false } granter) return granter;
        if (!prepares || ends is null) return default;
        if (namesLease && ends.IsOverdue(access.Number)) return table.FindLeaseHolder(access.Number);
        long lease = ends.LeaseOf(access.Key);
        if (lease != 0) return ends.IsOverdue(lease) ? table.FindLeaseHolder(lease) : default;
        return ends.IsOverdue(access.Key) ? table.FindHolder(access.Key, writes: true) : default;
    }
}
