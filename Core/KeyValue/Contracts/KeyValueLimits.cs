namespace Quorleans.KeyValue;

/// <summary>
/// The limits of a store. Recorded when a cluster is created, so that all replicas agree: if one replica accepted an append and another
/// refused it, their data would differ.
/// </summary>
public sealed record KeyValueLimits
{
    /// <summary>The defaults.</summary>
    public static KeyValueLimits Default { get; } = new();

    /// <summary>The maximum length of a key in bytes, 1 to 65,536. Default: 4,096.</summary>
    public int MaxKeyBytes { get; init; } = 4096;

    /// <summary>The maximum length of a value in bytes, also after an append; up to 64 MiB. Default: 1 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of operations in a batch, which limits the time to apply one log entry. Default: 1,024.</summary>
    public int MaxBatchOperations { get; init; } = 1024;

    /// <summary>
    /// The maximum length of an encoded batch in bytes. Default: 4 MiB. It must have room for an operation with the longest key and value.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 4 << 20;

    /// <summary>The maximum number of keys on a page of a scan. Default: 10,000.</summary>
    public int MaxScanItems { get; init; } = 10_000;

    /// <summary>The bytes of keys and values after which a page of a scan ends. The first item always fits. Default: 1 MiB.</summary>
    public int MaxScanBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The bytes of a read batch's reply after which its other reads get <see cref="OperationStatus.Busy"/>. Default: 4 MiB.
    /// </summary>
    public int MaxReplyBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The maximum number of results in a session: a client's completed operations on one shard that it has not acknowledged. Default:
    /// 65,536. Further ones are <see cref="OperationStatus.Busy"/>.
    /// </summary>
    public int MaxSessionResults { get; init; } = 65_536;

    /// <summary>
    /// The maximum number of sessions of a shard. Default: 262,144. Operations of further clients are <see cref="OperationStatus.Busy"/>.
    /// </summary>
    public int MaxSessionsPerShard { get; init; } = 262_144;

    /// <summary>The maximum number of comparisons and operations of a transaction, in both branches together. Default: 128.</summary>
    public int MaxTransactionOperations { get; init; } = 128;

    /// <summary>
    /// The maximum length of an encoded transaction in bytes. Default: 2 MiB, or what <see cref="MaxBatchBytes"/> leaves if that is less.
    /// Its single keys and values have their own limits besides.
    /// </summary>
    public int MaxTransactionBytes { get; init; } = 2 << 20;

    /// <summary>
    /// The maximum bytes of all values that one transaction may read. More is <see cref="OperationStatus.ResultTooLarge"/>, because the values are kept
    /// for retries, in memory and in snapshots. Default: 256 KiB.
    /// </summary>
    public int MaxTransactionResultBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The maximum bytes of transactions' results that a session keeps for retries. Default: 4 MiB. Further transactions that may be larger
    /// than what is left are <see cref="OperationStatus.Busy"/>.
    /// </summary>
    public int MaxSessionResultBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The log time in milliseconds for which an unacknowledged result is kept after its operation's deadline. During this time a late
    /// retry gets a definite answer; afterwards the answer is <see cref="OperationStatus.Stale"/>. Default: 60,000.
    /// </summary>
    public int ResultRetentionMs { get; init; } = 60_000;

    /// <summary>The maximum size of an operation's result within a transaction's, without the value.</summary>
    internal const int TransactionResultOverhead = 2 + 10 + 5;

    /// <summary>The maximum length of a transaction's encoded results.</summary>
    internal int MaxTransactionResultBodyBytes =>
        ResultBatchBuilder.MaxHeaderBytes + MaxTransactionResultBytes + MaxTransactionOperations * TransactionResultOverhead;

    /// <summary>The bytes that remain for a transaction beside the longest key.</summary>
    internal int TransactionRoom =>
        Math.Min(MaxTransactionBytes, MaxBatchBytes - MaxKeyBytes - KeyValueCodec.MaxOperationOverhead - KeyValueCodec.MaxHeaderBytes);

    /// <summary>Checks that the limits are consistent.</summary>
    /// <returns>Null, or the error message.</returns>
    public string? Problem()
    {
        if (MaxKeyBytes is < 1 or > 1 << 16) return $"MaxKeyBytes is {MaxKeyBytes}; it must be 1 to {1 << 16}.";
        if (MaxValueBytes is < 0 or > 1 << 26) return $"MaxValueBytes is {MaxValueBytes}; it must be 0 to {1 << 26}.";
        if (MaxBatchOperations is < 1 or > 1 << 16) return $"MaxBatchOperations is {MaxBatchOperations}; it must be 1 to {1 << 16}.";
        if (MaxBatchBytes < MaxKeyBytes + MaxValueBytes + KeyValueCodec.MaxOperationOverhead + KeyValueCodec.MaxHeaderBytes)
            return $"MaxBatchBytes is {MaxBatchBytes}, too small for one operation with a key of {MaxKeyBytes} and a value of {MaxValueBytes} bytes.";
        if (MaxBatchBytes > 1 << 28) return $"MaxBatchBytes is {MaxBatchBytes}; it must be at most {1 << 28}.";
        if (MaxScanItems is < 1 or > 1 << 20) return $"MaxScanItems is {MaxScanItems}; it must be 1 to {1 << 20}.";
        if (MaxScanBytes is < 1 or > 1 << 28) return $"MaxScanBytes is {MaxScanBytes}; it must be 1 to {1 << 28}.";
        if (MaxReplyBytes is < 1 or > 1 << 28) return $"MaxReplyBytes is {MaxReplyBytes}; it must be 1 to {1 << 28}.";
        if (MaxSessionResults is < 1 or > 1 << 20) return $"MaxSessionResults is {MaxSessionResults}; it must be 1 to {1 << 20}.";
        if (MaxTransactionOperations is < 1 or > 1024) return $"MaxTransactionOperations is {MaxTransactionOperations}; it must be 1 to 1024.";
        if (MaxTransactionBytes is < 0 or > 1 << 26) return $"MaxTransactionBytes is {MaxTransactionBytes}; it must be 0 to {1 << 26}.";
        if (MaxTransactionResultBytes is < 0 or > 1 << 22) return $"MaxTransactionResultBytes is {MaxTransactionResultBytes}; it must be 0 to {1 << 22}.";
        if (MaxSessionResultBytes < MaxTransactionResultBodyBytes)
            return $"MaxSessionResultBytes is {MaxSessionResultBytes}, too small for one transaction's results of {MaxTransactionResultBodyBytes} bytes.";
        if (MaxSessionsPerShard < 1) return $"MaxSessionsPerShard is {MaxSessionsPerShard}; it must be at least 1.";
        return ResultRetentionMs < 0 ? $"ResultRetentionMs is {ResultRetentionMs}; it must not be negative." : null;
    }
}
