namespace Quorleans.KeyValue.Store;

/// <summary>Executes a <see cref="GroupTransaction"/> for its home shard, which keeps the result and knows no other shard.</summary>
internal interface IGroupCommit
{
    /// <summary>The answer of a home shard that moves, at its source and at its destination.</summary>
    static CachedResult Decline(ShardId home) => CachedResult.Done(OperationStatus.NotFound, GroupTransaction.Unavailable + home.Value);

    /// <summary>Finds the outcome of a transaction, and changes no key.</summary>
    TransactionPlan Plan(ClientId client, ReadOnlySpan<byte> value);

    /// <summary>Executes the transaction that was planned last, or declines it.</summary>
    CachedResult Run(ClientId client, ReadOnlySpan<byte> value, in TransactionPlan plan);
}
