namespace Quorleans.Linearizability;

/// <summary>One operation of a history, as its client saw it.</summary>
/// <param name="Client">The client. It runs one operation at a time, and none after an unknown outcome.</param>
/// <param name="Kind">The kind of operation.</param>
/// <param name="Key">The key; for a transaction, one of its keys.</param>
/// <param name="Value">The value that a put, append or compare-and-set writes; otherwise empty.</param>
/// <param name="Expected">The expected value of a compare-and-set; null: no value.</param>
/// <param name="Output">The value that a get read, or that a failed compare-and-set found; null: no value.</param>
/// <param name="Ok">
/// Whether it happened; for a compare-and-set, whether the value matched; for a transaction, whether all comparisons were true; null: unknown. If false, only these two reveal something about the state.
/// </param>
/// <param name="Call">The time of the call, in nanoseconds of the history's one monotonic clock.</param>
/// <param name="Return">The time of the return. It has no meaning if <paramref name="Ok"/> is null, because the operation may still happen later.</param>
public sealed record Operation(
    int Client, OperationKind Kind, string Key, string Value, string? Expected, string? Output, bool? Ok, long Call, long Return)
{
    /// <summary>
    /// Whether <see cref="Output"/> of a failed compare-and-set is the value that it found. If false, the operation only reveals that the value was not
    /// the expected one.
    /// </summary>
    public bool OutputReported { get; init; } = true;

    /// <summary>The transaction; null for other operations.</summary>
    public Transaction? Transaction { get; init; }

    /// <summary>The line in the file, from 1; 0: none.</summary>
    public int Line { get; init; }

    /// <summary>Whether it reveals something about the state without changing it.</summary>
    internal bool IsRead => Kind == OperationKind.Get || (Kind == OperationKind.Cas && Ok == false) || (Transaction is { } transaction
        && (Ok == false || Transaction.OnlyReads(transaction.Then)) && (Ok == true || Transaction.OnlyReads(transaction.Else)));

    /// <summary>Whether it had no effect and reveals nothing.</summary>
    internal bool SaysNothing => Ok switch
    {
        null => Kind == OperationKind.Get || (Transaction is not null && IsRead),
        false => Kind is not (OperationKind.Cas or OperationKind.Txn),
        true => false,
    };
}
