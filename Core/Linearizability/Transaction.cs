namespace Quorleans.Linearizability;

/// <summary>
/// The comparisons and operations of a transaction. Histories contain no versions. A client that compares a version records the value with that version, which is
/// equivalent as long as every value is written once.
/// </summary>
/// <param name="Compares">Comparisons with the state before the transaction. If all are true, <paramref name="Then"/> runs.</param>
/// <param name="Then">The operations that run if all comparisons are true, in order.</param>
/// <param name="Else">The operations that run otherwise.</param>
public sealed record Transaction(IReadOnlyList<TransactionCompare> Compares, IReadOnlyList<TransactionStep> Then, IReadOnlyList<TransactionStep> Else)
{
    /// <summary>The keys that it uses, each once.</summary>
    public IEnumerable<string> Keys
    {
        get
        {
            HashSet<string> keys = new(StringComparer.Ordinal);
            foreach (TransactionCompare compare in Compares)
                if (keys.Add(compare.Key)) yield return compare.Key;
            foreach (TransactionStep step in Then)
                if (keys.Add(step.Key)) yield return step.Key;
            foreach (TransactionStep step in Else)
                if (keys.Add(step.Key)) yield return step.Key;
        }
    }

    internal static bool OnlyReads(IReadOnlyList<TransactionStep> steps)
    {
        foreach (TransactionStep step in steps)
            if (step.Kind != OperationKind.Get) return false;
        return true;
    }
}

/// <summary>A comparison of a key's value.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The expected value; null: no value.</param>
public sealed record TransactionCompare(string Key, string? Value);

/// <summary>An operation of a transaction's branch.</summary>
/// <param name="Kind">Any kind but <see cref="OperationKind.Cas"/> and <see cref="OperationKind.Txn"/>.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value that it writes or appends; otherwise empty.</param>
/// <param name="Output">
/// The value that it returned, if its branch ran; null: no value. Kinds after <see cref="OperationKind.Txn"/> that return no value have the empty text if they were executed, and null if a
/// condition was not met.
/// </param>
public sealed record TransactionStep(OperationKind Kind, string Key, string Value, string? Output)
{
    /// <summary>The operation's number, such as the amount of an increment; 0 if it has none.</summary>
    public long Number { get; init; }
}
