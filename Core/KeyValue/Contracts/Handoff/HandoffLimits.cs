using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The size of a hand-off's steps, and the condition for the freeze. They do not affect results, so replicas and groups may use different ones.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HandoffLimits
{
    /// <summary>The defaults.</summary>
    public static HandoffLimits Default { get; } = new();

    /// <summary>
    /// The maximum bytes of one chunk of the copy, plus one key and one transaction's results. A shard of over 2,048 chunks gets larger
    /// ones, up to 1 MiB. Default: 64 KiB.
    /// </summary>
    public int ChunkBytes { get; init; } = 64 << 10;

    /// <summary>
    /// The bytes after which a delta is complete. A lag of over 128 deltas gets larger ones, up to 1 MiB. Default: 64 KiB.
    /// </summary>
    public int DeltaBytes { get; init; } = 64 << 10;

    /// <summary>The maximum bytes of operations in an activation. Further operations are sent before it as deltas. Default: 256 KiB.</summary>
    public int FinalBytes { get; init; } = 256 << 10;

    /// <summary>The maximum number of operations that the destination has not received yet when the source freezes. Default: 64.</summary>
    public int FreezeLagOperations { get; init; } = 64;

    /// <summary>The maximum bytes of those operations. Default: 256 KiB.</summary>
    public int FreezeLagBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The memory for operations that a replica keeps for one export until the destination has them; 64 MiB. From cluster version 4 on,
    /// further ones go to disk, up to 16 times this size plus 4 times the shard's. Beyond that, the copy starts again.
    /// </summary>
    public long BufferBytes { get; init; } = 64 << 20;

    /// <summary>The pause that a client should make before it asks again for a shard between freeze and activation, in milliseconds. Default: 3.</summary>
    public int MovingRetryMs { get; init; } = 3;
}
