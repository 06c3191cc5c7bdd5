using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>A record as a writer expects it.</summary>
/// <param name="Version">Its version; 0 if it is missing.</param>
/// <param name="Sections">Its entries; null if it is missing or has format 1.</param>
internal readonly record struct RecordBasis(long Version, IndexSections? Sections);

/// <summary>The conditions and the operations that accompany one change of a record.</summary>
/// <param name="Version">The version that the record must have.</param>
/// <param name="Sections">The record's entries afterwards; null if it belongs to no index.</param>
/// <param name="Compares">Further conditions.</param>
/// <param name="Steps">Further operations.</param>
internal readonly record struct WritePlan(long Version, IndexSections? Sections, TransactionCompare[] Compares, TransactionStep[] Steps)
{
    /// <summary>Whether a compare-and-set of the record is enough.</summary>
    public bool IsPlain => Compares.Length == 0 && Steps.Length == 0;

    /// <summary>The flag for the new record.</summary>
    public StateFlags Flags => Sections is null ? StateFlags.None : StateFlags.Indexed;

    /// <summary>Changes the record.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="key">The state's key.</param>
    /// <param name="record">The new record; null deletes it.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The record's new version, which is 0 after a deletion; null if a condition is false.</returns>
    public async Task<long?> ExecuteAsync(IClerk clerk, StateKey key, byte[]? record, CancellationToken cancellationToken)
    {
        if (IsPlain && record is not null)
        {
            CompareAndSetResult set = await clerk.CompareAndSetAsync(key.Record, Version, record, cancellationToken).ConfigureAwait(false);
            return set.Succeeded ? set.Version : null;
        }

        TransactionStep step = record is null ? Do.Delete(key.Record) : Owned.Put(key.Record, record);
        return await TransactAsync(clerk, step, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Changes the record as <see cref="ExecuteAsync"/> does, by a patch.</summary>
    public async Task<long?> PatchAsync(IClerk clerk, StateKey key, byte[] patch, CancellationToken cancellationToken)
    {
        if (!IsPlain)
            return await TransactAsync(clerk, new(OperationKind.Patch, key.Record, patch), cancellationToken).ConfigureAwait(false);
        TransactionStep step = new(OperationKind.CompareAndPatch, key.Record, patch) { Number = Version };
        TxnStepResult set = await clerk.ExecuteAsync(step, cancellationToken).ConfigureAwait(false);
        return set.Found ? set.Version : null;
    }

    private async Task<long?> TransactAsync(IClerk clerk, TransactionStep record, CancellationToken cancellationToken)
    {
        Txn change = Txn.If([When.Version(record.Key, CompareOperator.Equal, Version), .. Compares]).Then([record, .. Steps]);
        TxnResult result = await clerk.TransactAsync(change, cancellationToken).ConfigureAwait(false);
        if (!result.Succeeded) return null;
        if (record.Kind == OperationKind.Delete) return 0;
        return result.Steps[0].Version > 0
            ? result.Steps[0].Version
            : throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.Unknown, "The result of the transaction was lost.");
    }
}
