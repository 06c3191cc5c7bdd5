namespace Quorleans.KeyValue.Store;

/// <summary>
/// Keys and leases that do not end while a prepared transaction uses them (<see cref="ClusterFormats.Holds"/>). The transaction takes
/// effect when its primary decides, at a time that this shard does not know. What it has checked must stay true until then.
/// </summary>
/// <remarks>
/// A key or lease whose time is over meanwhile is <see cref="ExpiryTable.Overdue"/>. It lives on for all operations, a lease with all its
/// keys, and ends with the last transaction that holds it. Further preparations wait for that, or they could keep it forever.
/// </remarks>
internal sealed partial class Shard
{
    /// <summary>Lets a transaction that is being prepared hold the leases that it names, and the ends of its keys.</summary>
    private void Hold(TransactionTable table, ReadOnlySpan<byte> id, ReadOnlySpan<byte> body)
    {
        SortedList<long, bool>? leases = null;
        foreach (OperationView access in new TransactionAccesses(body))
        {
            if (access.Kind == OperationKind.GrantLease) (leases ??= [])[access.Number] = true;
            else if (access.Kind == OperationKind.PutLeased) (leases ??= []).TryAdd(access.Number, false);
            if (_expiry?.Left(access.Key) is null) continue;
            leases ??= [];
            long lease = _expiry.LeaseOf(access.Key);
            if (_expiry.HasLease(lease)) leases.TryAdd(lease, false);
        }

        if (leases is not null) table.AddHolds(id, leases);
    }

    /// <summary>Describes the first transaction for which a transaction must wait because of a lease or an end; null if none.</summary>
    private byte[]? FindHoldOf(TransactionTable table, ReadOnlySpan<byte> body, bool prepares)
    {
        foreach (OperationView access in new TransactionAccesses(body))
            if (FindHold(table, access, prepares) is { IsEmpty: false } holder) return table.Describe(holder, Id);
        return null;
    }

    /// <returns>The encoded id of the transaction for which an operation must wait; empty if there is none.</returns>
    private ReadOnlySpan<byte> FindHold(TransactionTable table, in OperationView access, bool prepares)
    {
        bool namesLease = access.Kind
            is OperationKind.PutLeased or OperationKind.GrantLease or OperationKind.RenewLease or OperationKind.RevokeLease;
        // The grant may be committed already, like the write of a locked key.
        if (namesLease && table.FindGranter(access.Number) is { IsEmpty: false } granter) return granter;
        if (!prepares || _expiry is not { } ends) return default;
        if (namesLease && ends.IsOverdue(access.Number)) return table.FindLeaseHolder(access.Number);
        long lease = ends.LeaseOf(access.Key);
        if (lease != 0) return ends.IsOverdue(lease) ? table.FindLeaseHolder(lease) : default;
        return ends.IsOverdue(access.Key) ? table.FindHolder(access.Key, writes: true) : default;
    }

    /// <summary>Keeps the held leases whose time has just passed.</summary>
    private void KeepHeldLeases(ExpiryTable ends)
    {
        if (Transactions is not { } table) return;
        foreach (long lease in table.HeldLeases()) ends.KeepIfOver(lease);
    }

    /// <summary>Keeps a locked key whose time is over.</summary>
    private void KeepLocked(ExpiryTable ends, ReadOnlySpan<byte> key)
    {
        TransactionTable table = Transactions!;
        if (table.Find(TransactionTable.Holds, table.FindHolder(key, writes: true)) is null) ends.Postpone(key, PostponedMs);
        else ends.Keep(key);
    }

    /// <summary>Removes a prepared transaction with its locks, and ends what only this transaction has kept.</summary>
    /// <returns>Whether it was prepared.</returns>
    private bool Release(ReadOnlySpan<byte> id)
    {
        if (Transactions is not { } table || table.Find(TransactionTable.Prepared, id) is not { } content) return false;
        List<long>? leases = _expiry is null ? null : table.LeasesOf(id);
        table.Remove(TransactionTable.Prepared, id);
        if (leases is null) return true;
        foreach (OperationView access in new TransactionAccesses(TransactionTable.BodyOf(content)))
            if (_expiry?.IsOverdue(access.Key) == true && !IsLocked(access.Key)) Remove(access.Key);
        foreach (long lease in leases)
            if (_expiry?.IsOverdue(lease) == true && table.FindLeaseHolder(lease).IsEmpty) TryEndLease(lease);
        return true;
    }
}
