using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Checks batches and single operations against the limits: the Clerk before it sends, a replica before it logs. Pure and thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BatchValidator
{
    private static ValidationError OfTheTail => KeyValueCodec.Malformed("Only the store writes the keys below $archive/tail/.");

    /// <summary>Checks a batch of writes as a client sent it.</summary>
    /// <param name="payload">The encoded batch.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="shards">The cluster's shard function. All keys of a transaction must be in one shard.</param>
    public static ValidationError CheckWrites(ReadOnlySpan<byte> payload, KeyValueLimits limits, ShardFunction shards)
    {
        if (payload.Length > limits.MaxBatchBytes) return BatchTooLarge(payload.Length, limits);
        var reader = new WriteBatchReader(payload);
        if (reader.Count > limits.MaxBatchOperations) return TooManyOperations(reader.Count, limits);
        while (reader.TryRead(out WriteOperationView operation))
        {
            if (ArchivedKeys.IsChunk(operation.Key)) return OfTheTail;
            ValidationError error = operation.Kind == OperationKind.Transaction ? CheckTransaction(operation, limits, shards)
                : operation.Kind == OperationKind.GroupTransaction ? CheckGroupTransaction(operation.Key, operation.Value, limits)
                : operation.Kind == OperationKind.CommitStep ? CheckCommitStep(operation.Operation, limits, shards, out _)
                : CheckOperation(operation.Kind, operation.Key.Length, operation.Number, operation.Value.Length, limits);
            if (!error.IsError && operation.Kind == OperationKind.CompareAndPatch) error = CheckSources(operation, limits, shards);
            if (error.IsError) return error;
        }

        return reader.Error;
    }

    /// <summary>Checks a batch of reads as a client sent it.</summary>
    /// <param name="payload">The encoded batch.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="shards">The cluster's shard function. All keys of a transaction must be in one shard.</param>
    public static ValidationError CheckReads(ReadOnlySpan<byte> payload, KeyValueLimits limits, ShardFunction shards)
    {
        if (payload.Length > limits.MaxBatchBytes) return BatchTooLarge(payload.Length, limits);
        var reader = new ReadBatchReader(payload);
        if (reader.Count > limits.MaxBatchOperations) return TooManyOperations(reader.Count, limits);
        while (reader.TryRead(out ReadOperationView operation))
        {
            ValidationError error = operation.Kind switch
            {
                OperationKind.Get => CheckKey(operation.Key.Length, limits),
                OperationKind.ReadTransaction => CheckTransaction(operation.Body, limits, shards),
                _ => CheckScan(
                    operation.Key.Length, operation.From.Length, operation.To.Length, operation.After.Length, operation.Limit, operation.Shards.Length, limits),
            };
            if (error.IsError) return error;
        }

        return reader.Error;
    }

    /// <summary>Checks one write before it is encoded.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError Check(in WriteOperation operation, KeyValueLimits limits) => Check(operation, limits, out _);

    /// <summary>Checks one write before it is encoded.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="format">The first format of a batch that may contain it.</param>
    internal static ValidationError Check(in WriteOperation operation, KeyValueLimits limits, out byte format)
    {
        format = 0;
        if (OperationTable.Find(operation.Kind) is not { IsWrite: true } info) return KeyValueCodec.Malformed($"{operation.Kind} is not a write.");
        if (operation.Sequence < 1) return KeyValueCodec.Malformed($"The sequence is {operation.Sequence}; sequences start with 1.");
        if (operation.Floor < 0 || operation.Floor >= operation.Sequence)
            return KeyValueCodec.Malformed($"The acknowledged floor {operation.Floor} is not from 0 to below the sequence {operation.Sequence}.");
        if (operation.DeadlineMs < 0) return KeyValueCodec.Malformed($"The deadline is {operation.DeadlineMs} ms; it must not be negative.");
        format = info.Format;
        if (operation.Kind == OperationKind.GroupTransaction)
            return CheckGroupTransaction(operation.Key.Span, operation.Value.Span, limits);
        if (operation.Kind == OperationKind.CommitStep)
        {
            ValidationError misstep = CheckCommitStep(new() { Kind = operation.Kind, Number = operation.Number, Key = operation.Key.Span, Value = operation.Value.Span }, limits, null, out byte needed);
            format = Math.Max(format, needed);
            return misstep;
        }

        if (operation.Kind != OperationKind.Transaction) return CheckOperation(operation.Kind, operation.Key.Length, operation.Number, operation.Value.Length, limits);
        ValidationError error = CheckKey(operation.Key.Length, limits);
        return error.IsError ? error : CheckTransaction(operation.Value.Span, limits, null, out format);
    }

    /// <summary>Checks the key and the arguments of an operation on one key, alone or in a transaction.</summary>
    /// <param name="kind">The kind of operation.</param>
    /// <param name="key">The key's length.</param>
    /// <param name="number">The operation's number.</param>
    /// <param name="value">The length of the operation's bytes.</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError CheckOperation(OperationKind kind, int key, long number, int value, KeyValueLimits limits)
    {
        OperationInfo info = OperationTable.Of(kind);
        if (info.Number is not null && (info.CheckNumber is { } check ? check(number) : number < 0 ? $"{info.Number} is {number}; it must not be negative." : null) is { } problem)
            return KeyValueCodec.Malformed(problem);
        if (info.IsInternal) return KeyValueCodec.Malformed($"{kind} is sent between groups only.");
        if (info.ValueBytes is { } exact && value != exact) return KeyValueCodec.Malformed($"{info.Value} has {value} bytes, not {exact}.");
        ValidationError error = CheckKey(key, limits);
        return error.IsError ? error : CheckValue(value, limits);
    }

    /// <summary>Checks one read before it is encoded.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError Check(in ReadOperation operation, KeyValueLimits limits) => operation.Kind switch
    {
        OperationKind.Get => CheckKey(operation.Key.Length, limits),
        OperationKind.ReadTransaction => CheckTransaction(operation.Body.Span, limits),
        OperationKind.Scan => CheckScan(
            operation.Key.Length, operation.From.Length, operation.To.Length, operation.After.Length, operation.Limit, operation.Shards.Length, limits),
        _ => KeyValueCodec.Malformed($"{operation.Kind} is not a read."),
    };

    /// <summary>Checks a key's length.</summary>
    /// <param name="length">Bytes.</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError CheckKey(int length, KeyValueLimits limits)
    {
        if (length == 0) return new ValidationError(ValidationReason.KeyEmpty, "The key is empty; a key has at least 1 byte.");
        return length > limits.MaxKeyBytes ? KeyTooLong("The key", length, limits) : default;
    }

    /// <summary>Checks a value's length.</summary>
    /// <param name="length">Bytes.</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError CheckValue(int length, KeyValueLimits limits) => length <= limits.MaxValueBytes
        ? default
        : new ValidationError(
            ValidationReason.ValueTooLarge, $"The value has {length} bytes; the limit is {limits.MaxValueBytes}. Split it over several keys.");

    /// <summary>Checks a transaction: its shape, its size, and that its keys share a shard.</summary>
    /// <param name="body">The encoded transaction (<see cref="TransactionCodec"/>).</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="shards">The cluster's shard function; null where the shards were checked already.</param>
    public static ValidationError CheckTransaction(ReadOnlySpan<byte> body, KeyValueLimits limits, ShardFunction? shards = null) => CheckTransaction(body, limits, shards, out _);

    /// <summary>Checks a transaction over several shards: its shape and its size.</summary>
    /// <param name="body">The encoded transaction (<see cref="TransactionCodec"/>).</param>
    /// <param name="limits">The cluster's limits.</param>
    public static ValidationError CheckSharedTransaction(ReadOnlySpan<byte> body, KeyValueLimits limits)
    {
        ArgumentNullException.ThrowIfNull(limits);
        int room = SharedRoom(limits);
        return body.Length > room
            ? new(ValidationReason.TransactionTooLarge, $"The transaction has {body.Length} bytes; the limit is {room} for several shards. Split it.")
            : CheckTransaction(body, limits);
    }

    /// <summary>Checks a <see cref="GroupTransaction"/>. If it is declined, it must also fit into a two-phase commit.</summary>
    internal static ValidationError CheckGroupTransaction(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, KeyValueLimits limits)
    {
        if (value.Length > SharedRoom(limits))
            return new(ValidationReason.TransactionTooLarge, $"The transaction has over {SharedRoom(limits)} bytes, the limit. Split it.");
        ReadOnlySpan<byte> body = GroupTransaction.BodyOf(value);
        if (CheckTransaction(body, limits) is { IsError: true } error) return error;
        if (!key.SequenceEqual(TransactionCodec.FirstKey(body))) return KeyValueCodec.Malformed("Its key is not the transaction's first.");
        RoutedSteps routed = new(value);
        bool isValid = true;
        while (isValid && routed.MoveNext()) isValid = QueueRoute.IsValid(routed.Route, routed.Step, limits);
        return isValid && !routed.IsMalformed ? default : KeyValueCodec.Malformed("A route to a queue is malformed, or exceeds a limit.");
    }

    // The part of one shard is sent with the id and the numbers of the other shards.
    private static int SharedRoom(KeyValueLimits limits) =>
        limits.TransactionRoom - TransactionId.Size - 5 - (2 * limits.MaxTransactionOperations);

    private static ValidationError CheckTransaction(in WriteOperationView operation, KeyValueLimits limits, ShardFunction shards)
    {
        ValidationError error = CheckKey(operation.Key.Length, limits);
        return error.IsError ? error : CheckTransaction(operation.Value, limits, shards);
    }

    private static ValidationError CheckTransaction(ReadOnlySpan<byte> body, KeyValueLimits limits, ShardFunction? shards, out byte format)
    {
        format = 0;
        if (body.Length > limits.TransactionRoom)
            return new(ValidationReason.TransactionTooLarge, $"The transaction has {body.Length} bytes; the limit is {limits.TransactionRoom}. Split it.");
        if (TransactionCodec.Check(body, out _, out format) is { } problem) return KeyValueCodec.Malformed($"The transaction is malformed: {problem}.");
        var reader = new TransactionReader(body);
        int operations = 0;
        long patched = 0;
        for (int part = 0; part < TransactionReader.Parts; part++)
        {
            int count = reader.Count();
            operations += count;
            if (operations > limits.MaxTransactionOperations)
                return new(ValidationReason.TransactionTooLarge,
                    $"The transaction has more than {limits.MaxTransactionOperations} comparisons and operations, the limit. Split it.");
            for (int i = 0; i < count; i++)
            {
                ValidationError error = part == 0 ? CheckCompare(ref reader, limits) : CheckStep(ref reader, limits, ref patched);
                if (error.IsError) return error with { Message = $"{TransactionReader.PartName(part)} {i + 1}: {error.Message}" };
            }
        }

        return shards is null ? default : TransactionShards.Check(body, shards);
    }

    private static ValidationError CheckCommitStep(in OperationView operation, KeyValueLimits limits, ShardFunction? shards, out byte format)
    {
        format = 0;
        ValidationError error = CheckKey(operation.Key.Length, limits);
        if (error.IsError) return error;
        if (operation.Value.Length > limits.TransactionRoom)
            return new(ValidationReason.TransactionTooLarge, $"The transaction has {operation.Value.Length} bytes; the limit is {limits.TransactionRoom}. Split it.");
        if (CommitStep.Read(operation, out CommitStep step) is { } problem) return KeyValueCodec.Malformed($"The transaction is malformed: {problem}.");
        format = step.Format;
        if (step.Body.IsEmpty) return default;
        error = CheckTransaction(step.Body, limits, shards);
        return error.IsError || shards is null || shards.Of(TransactionCodec.FirstKey(step.Body)) == shards.Of(operation.Key)
            ? error
            : KeyValueCodec.Malformed("The transaction's keys are not in the shard of its key.");
    }

    private static ValidationError CheckCompare(ref TransactionReader reader, KeyValueLimits limits)
    {
        reader.ReadCompare(out TransactionCompareView compare);
        ValidationError error = CheckKey(compare.Key.Length, limits);
        return error.IsError ? error : CheckValue(compare.Value.Length, limits);
    }

    private static ValidationError CheckSources(in WriteOperationView operation, KeyValueLimits limits, ShardFunction shards)
    {
        ValuePatch patch = new(operation.Value);
        for (int i = 0; i < patch.SourceCount; i++)
        {
            if (CheckKey(patch.Source(i).Length, limits) is { IsError: true } error) return error;
            if (shards.Of(patch.Source(i)) != shards.Of(operation.Key))
                return KeyValueCodec.Malformed("The patch copies from a key of another shard.");
        }

        return default;
    }

    private static ValidationError CheckStep(ref TransactionReader reader, KeyValueLimits limits, ref long patched)
    {
        reader.ReadStep(out OperationView step);
        if (ArchivedKeys.IsChunk(step.Key)) return OfTheTail;
        if ((patched += ValuePatch.LengthOf(step)) > limits.TransactionRoom)
            return new(ValidationReason.TransactionTooLarge, $"The patches make {patched} bytes; the limit is {limits.TransactionRoom}.");
        return CheckOperation(step.Kind, step.Key.Length, step.Number, step.Value.Length, limits);
    }

    private static ValidationError CheckScan(int prefix, int from, int to, int after, int limit, int shards, KeyValueLimits limits)
    {
        if (shards > ShardBits.MaxBytes)
            return KeyValueCodec.Malformed($"The scan's set of shards has {shards} bytes; the limit is {ShardBits.MaxBytes}.");
        if (prefix > limits.MaxKeyBytes) return KeyTooLong("The scan's prefix", prefix, limits);
        if (from > limits.MaxKeyBytes) return KeyTooLong("The scan's first key", from, limits);
        if (to > limits.MaxKeyBytes) return KeyTooLong("The scan's end key", to, limits);
        if (after > limits.MaxKeyBytes) return KeyTooLong("The scan's continuation", after, limits);
        return limit >= 1 && limit <= limits.MaxScanItems
            ? default
            : new ValidationError(ValidationReason.ScanLimit, $"The scan's limit is {limit}; it must be 1 to {limits.MaxScanItems}.");
    }

    private static ValidationError KeyTooLong(string what, int length, KeyValueLimits limits) =>
        new(ValidationReason.KeyTooLong, $"{what} has {length} bytes; the limit is {limits.MaxKeyBytes}.");

    private static ValidationError TooManyOperations(int count, KeyValueLimits limits) => new(
        ValidationReason.TooManyOperations, $"The batch has {count} operations; the limit is {limits.MaxBatchOperations}. Send several batches.");

    private static ValidationError BatchTooLarge(int length, KeyValueLimits limits) => new(
        ValidationReason.BatchTooLarge, $"The batch has {length} bytes; the limit is {limits.MaxBatchBytes}. Send several batches.");
}
