namespace Quorleans.Clerk;

/// <summary>Whether a failed operation may have taken effect.</summary>
public enum OperationOutcome
{
    /// <summary>The operation did not take effect and never will.</summary>
    DidNotHappen,

    /// <summary>The operation may have taken effect, or may still.</summary>
    Unknown,
}

/// <summary>The reason why an operation failed.</summary>
public enum ClerkError
{
    /// <summary>The deadline passed.</summary>
    DeadlineExceeded,

    /// <summary>The key is empty.</summary>
    KeyEmpty,

    /// <summary>The key is longer than the limit.</summary>
    KeyTooLong,

    /// <summary>The value, or an append's sum, is longer than the limit.</summary>
    ValueTooLarge,

    /// <summary>The request is malformed, for example because of an invalid continuation token.</summary>
    Invalid,

    /// <summary>This Clerk gets more operations than the cluster answers, or the cluster refused for the whole deadline.</summary>
    Busy,

    /// <summary>The leader's disk has no space left.</summary>
    DiskFull,

    /// <summary>The Clerk was disposed.</summary>
    Disposed,

    /// <summary>A node of an earlier version refused a transaction because its keys are in several shards.</summary>
    ManyShards,

    /// <summary>A transaction has too many comparisons and operations, or too many bytes.</summary>
    TransactionTooLarge,

    /// <summary>A transaction would read more bytes than the limit. None of its operations was executed.</summary>
    ResultTooLarge,

    /// <summary>A write to a key that is reserved for the product; see <see cref="SystemKeys"/>.</summary>
    KeyReserved,

    /// <summary>
    /// A watch has missed changes: the cluster keeps only recent ones, or it was rebuilt from a backup or recovered. Begin the watch again
    /// with the current keys.
    /// </summary>
    WatchFellBehind,

    /// <summary>The key's value is not an integer in decimal digits, so it cannot be incremented.</summary>
    NotANumber,

    /// <summary>The result of an increment does not fit into 64 bits.</summary>
    Overflow,

    /// <summary>The lease has ended, or was never granted in the key's shard.</summary>
    LeaseNotFound,

    /// <summary>
    /// A node of the key's group has used up its memory budget, and the write would add data. Reads, deletions and overwrites that are not
    /// larger still work.
    /// </summary>
    MemoryFull,

    /// <summary>
    /// The operation needs a key whose block is damaged on all replicas. Other keys still work. <c>doctor</c> names the way out.
    /// </summary>
    DataLost,

    /// <summary>Orleans has declared this silo dead, so the store refuses its writes. The process must restart.</summary>
    Evicted,

    /// <summary>A patch does not fit the stored value. Only grain storage sends patches, and it then sends the whole state.</summary>
    PatchRefused,
}

/// <summary>An operation failed. <see cref="Outcome"/> tells whether it may have taken effect.</summary>
public sealed class ClerkException : Exception
{
    /// <summary>Creates the exception.</summary>
    public ClerkException() { }

    /// <summary>Creates the exception.</summary>
    public ClerkException(string message) : base(message) { }

    /// <summary>Creates the exception.</summary>
    public ClerkException(string message, Exception innerException) : base(message, innerException) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="error">The reason for the failure.</param>
    /// <param name="outcome">Whether the operation may have taken effect.</param>
    /// <param name="message">The error message: names the cause and the remedy.</param>
    public ClerkException(ClerkError error, OperationOutcome outcome, string message) : base(message)
    {
        Error = error;
        Outcome = outcome;
    }

    internal ClerkException(ClerkError error, OperationOutcome outcome, string message, Exception innerException) : base(message, innerException) => (Error, Outcome) = (error, outcome);

    /// <summary>The reason for the failure.</summary>
    public ClerkError Error { get; } = ClerkError.DeadlineExceeded;

    /// <summary>Whether the operation may have taken effect.</summary>
    public OperationOutcome Outcome { get; } = OperationOutcome.Unknown;
}
