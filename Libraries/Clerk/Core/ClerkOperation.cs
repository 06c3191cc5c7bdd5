using System.ComponentModel;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// An operation of a caller, from its submission to its completion. The adapter derives from this class to signal the completion. The <c>internal</c>
/// members belong to <see cref="ClerkCore"/>. Not reusable.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public class ClerkOperation
{
    /// <summary>Creates an operation on one key.</summary>
    /// <param name="kind">The kind; not a scan.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, or empty. Must not change until the operation is complete.</param>
    /// <param name="expectedVersion">For <see cref="OperationKind.CompareAndSet"/>.</param>
    public ClerkOperation(OperationKind kind, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value = default, long expectedVersion = 0)
    {
        Kind = kind;
        Key = key;
        Value = value;
        Number = expectedVersion;
    }

    /// <summary>Creates an operation on one key.</summary>
    /// <param name="operation">The operation, created with <see cref="Do"/>. Its key and value must not change until the operation is complete.</param>
    public ClerkOperation(TransactionStep operation)
        : this(operation.Kind, operation.Key, operation.Value, operation.Number)
    {
    }

    /// <summary>Creates a scan.</summary>
    /// <param name="request">The keys to read.</param>
    public ClerkOperation(ScanRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        Kind = OperationKind.Scan;
        Scan = request;
    }

    /// <summary>Creates a transaction.</summary>
    /// <param name="transaction">The transaction. Its keys and values must not change until the operation is complete.</param>
    public ClerkOperation(Txn transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        byte[] body = transaction.Encode();
        Kind = transaction.IsReadOnly ? OperationKind.ReadTransaction : OperationKind.Transaction;
        Transaction = transaction;
        Value = body;
        Key = TransactionCodec.FirstKey(body).ToArray();
    }

    /// <summary>The kind of operation.</summary>
    public OperationKind Kind { get; }

    /// <summary>The key; empty for a scan.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>The value to write, or the encoded transaction.</summary>
    public ReadOnlyMemory<byte> Value { get; }

    /// <summary>The operation's number, such as the version that a compare-and-set expects; 0 if it has none.</summary>
    public long Number { get; }

    /// <summary>The version that a compare-and-set expects.</summary>
    public long ExpectedVersion => Number;

    /// <summary>The scan, or null.</summary>
    public ScanRequest? Scan { get; }

    /// <summary>The transaction, or null.</summary>
    public Txn? Transaction { get; }

    /// <summary>Whether the operation only reads. Reads need no session, and can be repeated freely.</summary>
    public bool IsRead => Kind is OperationKind.Get or OperationKind.Scan or OperationKind.ReadTransaction;

    /// <summary>Whether it is complete, with a result or an error.</summary>
    public bool IsDone => State == OperationState.Done;

    /// <summary>The reason for its failure; null if it succeeded.</summary>
    public ClerkError? Error { get; internal set; }

    /// <summary>Whether a failed operation may have happened.</summary>
    public OperationOutcome Outcome { get; internal set; }

    /// <summary>The error message; null if it succeeded.</summary>
    public string? ErrorMessage { get; internal set; }

    /// <summary>Whether the key was found (get, delete), the version matched (compare-and-set), or all comparisons were true (transaction).</summary>
    public bool ResultFlag { get; internal set; }

    /// <summary>The key's current version.</summary>
    public long ResultVersion { get; internal set; }

    /// <summary>The value read.</summary>
    public ReadOnlyMemory<byte> ResultValue { get; internal set; }

    /// <summary>The result of a transaction.</summary>
    public TxnResult? ResultTransaction { get; internal set; }

    /// <summary>The page read by a scan.</summary>
    public ScanPage? ResultPage { get; internal set; }

    /// <summary>The number of attempts sent.</summary>
    public int Attempts { get; internal set; }

    /// <summary>Its sequence number in the client's session, the same in every attempt; 0 for reads.</summary>
    public long Sequence { get; internal set; }

    /// <summary>Its deadline in log time, the same for all attempts that may still take effect; 0 before the first.</summary>
    public long LogDeadlineMs { get; internal set; }

    /// <summary>
    /// The time of the first answer that the operation's shard is moving, by the driver's clock in milliseconds; null if there was none.
    /// </summary>
    public long? MovingSinceMs { get; internal set; }

    // The deadline by the local clock, and the time at which a parked operation continues.
    internal long DeadlineMs;
    internal long NotBeforeMs;

    // The time from its submission to its deadline.
    internal int TimeoutMs;

    internal OperationState State;
    // Null for scans and their parts, and for transactions over several shards.
    internal ShardState? Shard;

    // The lane in whose queue it waits.
    internal Lane? Lane;

    // The results of a scan so far.
    internal ScanGather? Gather;

    // The state of a transaction over several shards.
    internal TransactionRun? Run;
    internal bool IsShared;
    internal byte[]? InOnePhase;
    internal OperationStatus ResultStatus;
    internal int Bytes;

    // It belongs to a write whose first operation has ended, so an overload does not refuse it.
    internal bool ContinuesWrite;

    // For a scan that continues: the last key of the previous page.
    internal ReadOnlyMemory<byte> ScanAfter;

    // Attempts that may have taken effect. While there is one, the outcome of the operation is unknown.
    internal int OpenAttempts;

    // The attempt for whose answer the Clerk waits. Answers to earlier ones, which were given up, still count.
    internal ClerkAttempt? Current;

    // A replica with lower limits refused it together with others. It is sent alone from now on, to find the one that exceeds a limit.
    internal bool Alone;
    internal int Refusals;
    internal ClerkError? LastRefusal;
    internal string? LastProblem;

    internal ClerkOperation? QueueNext;
    internal ClerkOperation? QueuePrevious;
    internal ClerkOperation? SessionNext;
    internal ClerkOperation? SessionPrevious;
    internal int DeadlineSlot = -1;
    internal int ParkSlot = -1;
}

/// <summary>The state of an operation.</summary>
internal enum OperationState
{
    /// <summary>Not submitted yet.</summary>
    New,

    /// <summary>Waits in its lane for the next batch.</summary>
    Queued,

    /// <summary>Waits for a certain time, outside of the lane's queue.</summary>
    Parked,

    /// <summary>A scan, or a transaction over several shards, whose parts were sent.</summary>
    Split,

    /// <summary>Its current attempt is in flight.</summary>
    InFlight,

    /// <summary>Complete.</summary>
    Done,
}
