using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The result of a transaction.</summary>
/// <param name="Succeeded">Whether all comparisons were true, so that <see cref="Txn.ThenSteps"/> ran; otherwise <see cref="Txn.ElseSteps"/> ran.</param>
/// <param name="Steps">The results of the operations that ran, in order.</param>
public sealed record TxnResult(bool Succeeded, IReadOnlyList<TxnStepResult> Steps)
{
    /// <summary>Decodes the result of a transaction.</summary>
    /// <param name="succeeded">Whether all comparisons were true.</param>
    /// <param name="body">The encoded results; values are slices of it.</param>
    /// <returns>Null if the results do not match the transaction.</returns>
    public static TxnResult? Read(Txn transaction, bool succeeded, ReadOnlyMemory<byte> body)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ReadOnlySpan<TransactionStep> steps = succeeded ? transaction.ThenSteps : transaction.ElseSteps;
        ResultBatchReader reader = new(body);
        if (reader.Error.IsError || reader.Count != steps.Length) return null;
        var results = new TxnStepResult[steps.Length];
        for (int i = 0; i < results.Length; i++)
        {
            if (!reader.TryRead(out OperationResult result)) return null;
            results[i] = new TxnStepResult(steps[i].Kind, steps[i].Key, result.Status == OperationStatus.Ok, result.Version, result.Value);
        }

        return new TxnResult(succeeded, results);
    }
}

/// <summary>The result of one operation of a transaction.</summary>
/// <param name="Found">Whether the key had a value (get, delete), or the operation's condition was met. True for operations without a condition.</param>
/// <param name="Version">The key's new version, or the version of the value that was read. After a delete 0.</param>
/// <param name="Value">The value that the operation returns; empty if there is none.</param>
public readonly record struct TxnStepResult(OperationKind Kind, ReadOnlyMemory<byte> Key, bool Found, long Version, ReadOnlyMemory<byte> Value)
{
    /// <summary>The value that the operation returns as text, or null if there is none.</summary>
    /// <exception cref="ClerkException">The value is not UTF-8.</exception>
    public string? Text => Found && OperationTable.Of(Kind).ReturnsValue ? ClerkText.Decode(Value.Span) : null;
}
