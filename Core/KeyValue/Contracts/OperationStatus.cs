using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The outcome of one operation. The numbers are part of messages and snapshots (as cached results). After <see cref="Ok"/>,
/// <see cref="NotFound"/>, <see cref="CompareFailed"/>, <see cref="ValueTooLarge"/> and those from <see cref="ResultTooLarge"/> on the operation is complete, and every retry with the same
/// sequence number gets the same answer. After the others the operation had no effect, and the sequence number is not consumed.
/// <see cref="Stale"/> says nothing about earlier attempts.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum OperationStatus : byte
{
    /// <summary>No answer; never encoded.</summary>
    None = 0,

    /// <summary>
    /// Done. The version is the key's version after it (a write) or that of the value read; 0 after a delete. A transaction: all comparisons were true, and the
    /// value is the batch of its operations' results.
    /// </summary>
    Ok = 1,

    /// <summary>A read or a delete of a key that has no value. Version 0.</summary>
    NotFound = 2,

    /// <summary>
    /// The condition of an operation was not met, such as the version that a compare-and-set expects. Nothing changed. The result has the key's version (0: it is missing). A transaction: a comparison was false, and
    /// the value is the batch of results of the other branch.
    /// </summary>
    CompareFailed = 3,

    /// <summary>An append's sum would be longer than a value may be; nothing was appended, and its transaction had no effect. The version is the value's.</summary>
    ValueTooLarge = 4,

    /// <summary>
    /// The operation's deadline was over, in log time, when its entry was applied, and no attempt was applied before. It was not executed and never will be.
    /// </summary>
    DeadlinePassed = 5,

    /// <summary>
    /// The sequence number is already acknowledged (at or below the session's floor), or its deadline passed so long ago that its result may be deleted.
    /// This attempt had no effect, and no later one will have. Whether an earlier one was executed is unknown.
    /// </summary>
    Stale = 6,

    /// <summary>This group does not serve the key's shard. The owner hint may name the one that does. This attempt had no effect.</summary>
    WrongShard = 7,

    /// <summary>The key's shard is moving to another group. The owner hint names it, and the time of the next attempt. This attempt had no effect.</summary>
    Moving = 8,

    /// <summary>
    /// Try again later: a reply's bytes, the client's unacknowledged operations or the shard's sessions are at their limit. This attempt had no effect.
    /// </summary>
    Busy = 9,

    /// <summary>A transaction, or an operation that returns a value, would read more than <see cref="KeyValueLimits.MaxTransactionResultBytes"/>. It had no effect.</summary>
    ResultTooLarge = 10,

    /// <summary>An increment found a value that is not a whole number of 64 bits in decimal digits. Neither it nor the rest of its transaction was executed.</summary>
    NotANumber = 11,

    /// <summary>An increment's sum does not fit into 64 bits. Neither it nor the rest of its transaction was executed.</summary>
    Overflow = 12,

    /// <summary>The lease of the operation is over, or was never granted in the key's shard. Neither it nor the rest of its transaction was executed.</summary>
    LeaseNotFound = 13,

    /// <summary>
    /// The client belongs to an evicted silo (<see cref="OperationKind.Fence"/>). No attempt of the operation was executed, or will be.
    /// </summary>
    Evicted = 14,

    /// <summary>A patch does not give the value that it describes. Neither it nor the rest of its transaction was executed.</summary>
    PatchRefused = 15,
}
