namespace Quorleans.KeyValue;

/// <summary>One operation of a transaction's branch, as the Clerk sends it.</summary>
/// <param name="Kind">The kind: one that transactions may contain (<see cref="OperationInfo.IsStep"/>).</param>
/// <param name="Value">The operation's bytes, such as the value to set.</param>
public readonly record struct TransactionStep(OperationKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The operation's number, if it takes one.</summary>
    public long Number { get; init; }

    /// <summary>For a put in the first list: an encoded <see cref="QueueRoute"/>, or null. Only a one-phase commit uses it.</summary>
    internal byte[]? Route { get; init; }
}
