using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The arguments of <see cref="OperationKind.CommitStep"/>. The number is the <see cref="CommitPhase"/>, and the bytes are (<c>u</c> as in <see cref="KeyValueCodec"/>):
/// <code>
/// step = id(32 bytes)                                      Commit, Abort, Resolve, Forget
///      | id(32 bytes)  u primary-shard  transaction        Prepare, TryPrepare
///      | id(32 bytes)  u count  (u shard)*  transaction    Decide: the other shards
/// </code>
/// The transaction (<see cref="TransactionCodec"/>) has the comparisons and operations of one shard, and no second list. The operation's key only selects the shard.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct CommitStep
{
    /// <summary>The step.</summary>
    public CommitPhase Phase { get; private set; }

    /// <summary>The encoded <see cref="TransactionId"/>.</summary>
    public ReadOnlySpan<byte> Id { get; private set; }

    /// <summary>Prepare: the primary shard.</summary>
    public int Primary { get; private set; }

    /// <summary>Decide: the encoded list of the other shards.</summary>
    public ReadOnlySpan<byte> Others { get; private set; }

    /// <summary>Prepare and Decide: the encoded transaction of this shard.</summary>
    public ReadOnlySpan<byte> Body { get; private set; }

    /// <summary>The first format of a batch that may contain the operations of <see cref="Body"/>.</summary>
    public byte Format { get; private set; }

    /// <summary>Whether the step locks keys.</summary>
    public readonly bool IsPrepare => Phase is CommitPhase.Prepare or CommitPhase.TryPrepare;

    /// <summary>Encodes a step without a transaction.</summary>
    /// <param name="id">The transaction.</param>
    public static byte[] Encode(TransactionId id)
    {
        byte[] step = new byte[TransactionId.Size];
        id.Write(step);
        return step;
    }

    /// <summary>Encodes Prepare.</summary>
    /// <param name="id">The transaction.</param>
    /// <param name="primary">The primary shard.</param>
    /// <param name="body">The encoded transaction of this shard.</param>
    public static byte[] Encode(TransactionId id, ShardId primary, ReadOnlySpan<byte> body)
    {
        PayloadWriter writer = new(TransactionId.Size + 5 + body.Length);
        id.Write(writer.Reserve(TransactionId.Size));
        writer.Varint((long)primary.Value);
        writer.Raw(body);
        return writer.ToArray();
    }

    /// <summary>Encodes Decide.</summary>
    /// <param name="id">The transaction.</param>
    /// <param name="others">The other shards.</param>
    /// <param name="body">The encoded transaction of the primary.</param>
    public static byte[] Encode(TransactionId id, ReadOnlySpan<ShardId> others, ReadOnlySpan<byte> body)
    {
        PayloadWriter writer = new(TransactionId.Size + 5 + (2 * others.Length) + body.Length);
        id.Write(writer.Reserve(TransactionId.Size));
        writer.Varint((long)others.Length);
        foreach (ShardId shard in others) writer.Varint((long)shard.Value);
        writer.Raw(body);
        return writer.ToArray();
    }

    /// <summary>Reads a step.</summary>
    /// <param name="operation">An operation of kind <see cref="OperationKind.CommitStep"/>.</param>
    /// <param name="step">The step; its bytes are slices of the operation.</param>
    /// <returns>Null, or what is wrong with its shape.</returns>
    public static string? Read(scoped in OperationView operation, out CommitStep step)
    {
        step = new CommitStep { Phase = (CommitPhase)operation.Number };
        if (operation.Number is < (long)CommitPhase.Prepare or > (long)CommitPhase.Forget) return $"{operation.Number} is not a step of a commit";
        PayloadReader reader = new(operation.Value);
        step.Id = reader.Raw(TransactionId.Size);
        bool hasBody = step.Phase <= CommitPhase.Decide;
        if (step.IsPrepare) step.Primary = (int)reader.Varint(ShardFunction.MaxShards - 1);
        int start = reader.Position;
        if (step.Phase == CommitPhase.Decide)
        {
            long count = reader.Varint(ShardFunction.MaxShards);
            for (long i = 0; i < count; i++) reader.Varint(ShardFunction.MaxShards - 1);
        }

        if (reader.Failed || (!hasBody && !reader.AtEnd)) return "the step of a commit ends too early or too late, or a number is out of range";
        if (!hasBody) return null;
        step.Others = operation.Value[start..reader.Position];
        step.Body = operation.Value[reader.Position..];
        if (TransactionCodec.Check(step.Body, out _, out byte format) is { } problem) return problem;
        step.Format = format;
        TransactionReader transaction = new(step.Body);
        return transaction.SkipTo(TransactionReader.Parts - 1) == 0 ? null : "the step of a commit has a second list of operations";
    }
}
