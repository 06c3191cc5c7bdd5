namespace Quorleans.KeyValue.Store;

/// <summary>The answer to a completed operation, kept for retries.</summary>
/// <param name="Sequence">The operation's sequence number.</param>
/// <param name="Version">The version in the answer.</param>
/// <param name="DeadlineMs">The operation's deadline; <see cref="Session.NoDeadline"/> if it has none.</param>
/// <param name="Status">The status in the answer.</param>
/// <param name="Body">The returned value, or a transaction's batch of results; null if there is none. Never changed.</param>
internal readonly record struct CachedResult(long Sequence, long Version, long DeadlineMs, OperationStatus Status, byte[]? Body = null)
{
    /// <summary>Added to the encoded status if a body follows.</summary>
    public const byte BodyFlag = 0x80;

    /// <summary>Limits the memory for a damaged length. The cluster's limits are lower.</summary>
    public const int MaxBodyBytes = 1 << 23;

    /// <summary>The number of bytes in the body; 0 without one.</summary>
    public int BodyBytes => Body?.Length ?? 0;

    /// <summary>The maximum size of its encoding.</summary>
    public int MaxEncodedBytes => 32 + (Body is null ? 0 : 5 + Body.Length);

    /// <summary>The status with the flag, as it is encoded.</summary>
    public byte EncodedStatus => (byte)((byte)Status | (Body is null ? 0 : BodyFlag));

    /// <summary>Creates an answer that belongs to no session yet.</summary>
    public static CachedResult Done(OperationStatus status, long version) => new(0, version, 0, status);

    /// <summary>Whether a completed operation can have this status.</summary>
    public static bool IsOfDone(OperationStatus status) =>
        status is OperationStatus.Ok or OperationStatus.NotFound or OperationStatus.CompareFailed || IsFailure(status);

    /// <summary>Whether an operation with this status did nothing because it is impossible. A transaction that contains it does nothing, either.</summary>
    public static bool IsFailure(OperationStatus status) =>
        status is OperationStatus.ValueTooLarge or OperationStatus.ResultTooLarge or OperationStatus.NotANumber or OperationStatus.Overflow
            or OperationStatus.LeaseNotFound or OperationStatus.PatchRefused;

    /// <summary>Whether an encoded status is valid.</summary>
    public static bool IsEncodedStatus(byte encoded)
    {
        var status = (OperationStatus)(encoded & ~BodyFlag);
        return IsOfDone(status) && (encoded < BodyFlag || status is OperationStatus.Ok or OperationStatus.CompareFailed);
    }
}
