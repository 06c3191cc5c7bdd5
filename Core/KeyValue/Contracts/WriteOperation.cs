using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>One write as the Clerk sends it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct WriteOperation
{
    /// <summary>The kind: one that writes (<see cref="OperationTable"/>).</summary>
    public required OperationKind Kind { get; init; }

    /// <summary>
    /// The client's number for the operation, from 1 on, increasing over all shards, never used for another operation. It is the same in every retry.
    /// </summary>
    public required long Sequence { get; init; }

    /// <summary>
    /// All operations of this client on this key's <b>shard</b> up to this sequence number are acknowledged: answered or given up.
    /// When this operation is applied, their results are deleted, and late copies of them are refused as long as
    /// the session exists. Below <see cref="Sequence"/>.
    /// </summary>
    public long Floor { get; init; }

    /// <summary>
    /// The last log time, in milliseconds, at which it may be applied, the same in every retry. 0: none. The session is then kept forever,
    /// because a copy may arrive at any time.
    /// </summary>
    public long DeadlineMs { get; init; }

    /// <summary>The key; of a transaction the first that it names.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The operation's bytes, such as the value to set, or the encoded transaction.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The operation's number, such as the version that a CompareAndSet expects; 0 if it takes none.</summary>
    public long Number { get; init; }

    /// <summary>The earlier name of <see cref="Number"/>.</summary>
    [Obsolete($"Use {nameof(Number)}."), EditorBrowsable(EditorBrowsableState.Never)]
    public long ExpectedVersion
    {
        get => Number;
        init => Number = value;
    }
}

/// <summary>One write as it is read from a batch; key and value are slices of the batch.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct WriteOperationView
{
    internal OperationView Read;

    /// <summary>The operation without the client's session: its kind, key and arguments.</summary>
    public readonly OperationView Operation => Read;

    /// <summary>See <see cref="WriteOperation.Kind"/>.</summary>
    public readonly OperationKind Kind => Read.Kind;

    /// <summary>See <see cref="WriteOperation.Sequence"/>.</summary>
    public long Sequence { get; internal set; }

    /// <summary>See <see cref="WriteOperation.Floor"/>.</summary>
    public long Floor { get; internal set; }

    /// <summary>See <see cref="WriteOperation.DeadlineMs"/>.</summary>
    public long DeadlineMs { get; internal set; }

    /// <summary>See <see cref="WriteOperation.Number"/>.</summary>
    public readonly long Number => Read.Number;

    /// <summary>The earlier name of <see cref="Number"/>.</summary>
    [Obsolete($"Use {nameof(Number)}."), EditorBrowsable(EditorBrowsableState.Never)]
    public readonly long ExpectedVersion => Number;

    /// <summary>The key.</summary>
    public readonly ReadOnlySpan<byte> Key => Read.Key;

    /// <summary>See <see cref="WriteOperation.Value"/>.</summary>
    public readonly ReadOnlySpan<byte> Value => Read.Value;

    /// <summary>The first format of a batch that may contain it.</summary>
    internal byte Format { get; set; }
}
