using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Validates operations before they are accepted.</summary>
public sealed partial class ClerkCore
{
    // The values that a batch's patches make stay well below the store's limit, at which it would refuse the last ones again and again.
    private const int PatchedBytesForAByte = 8;

    private bool Accept(ClerkOperation operation)
    {
        if (operation.Kind == OperationKind.Scan) return AcceptScan(operation, operation.Scan!) && AcceptSize(operation);
        if (operation.Transaction is not null)
        {
            operation.IsShared = !TransactionShards.IsOne(operation.Value.Span, _options.Shards);
            return AcceptChecked(operation, operation.IsShared ? BatchValidator.CheckSharedTransaction(operation.Value.Span, _limits) : BatchValidator.CheckTransaction(operation.Value.Span, _limits))
                && AcceptSize(operation);
        }

        return AcceptChecked(operation, BatchValidator.CheckOperation(operation.Kind, operation.Key.Length, operation.Number, operation.Value.Length, _limits)) && AcceptSize(operation);
    }

    private bool AcceptScan(ClerkOperation operation, ScanRequest request)
    {
        ReadOnlyMemory<byte> after = default;
        if (request.Continuation is not null && ScanToken.Read(request, request.Continuation, out after) is { } problem)
            return Refuse(operation, ClerkError.Invalid, problem);
        operation.ScanAfter = after;
        ReadOperation scan = ReadOperation.Scan(request.Prefix, request.From, request.To, after, request.Limit);
        return AcceptChecked(operation, BatchValidator.Check(scan, _limits));
    }

    private bool AcceptSize(ClerkOperation operation)
    {
        operation.Bytes = operation.Key.Length + operation.Value.Length + operation.ScanAfter.Length;
        if (operation.Scan is { } scan) operation.Bytes += scan.Prefix.Length + scan.From.Length + scan.To.Length;
        operation.Bytes += (int)(PatchedBytesOf(operation) / PatchedBytesForAByte);
        // The outstanding operations may be waiting for the evicted silo's node.
        if (operation.Kind == OperationKind.Fence) return true;
        if (Outstanding >= _options.MaxOutstandingOperations)
            return Refuse(
                operation, ClerkError.Busy, $"{Outstanding} operations are outstanding in this Clerk, its limit. Wait for some to end, or raise {nameof(ClerkOptions.MaxOutstandingOperations)}.");
        if (Outstanding > 0 && OutstandingBytes + operation.Bytes > _options.MaxOutstandingBytes)
            return Refuse(
                operation, ClerkError.Busy, $"{OutstandingBytes} bytes are outstanding in this Clerk, and {operation.Bytes} more are over its limit of {_options.MaxOutstandingBytes}. Wait for some operations to end, or raise {nameof(ClerkOptions.MaxOutstandingBytes)}.");
        return true;
    }

    private long PatchedBytesOf(ClerkOperation operation)
    {
        long bytes = ValuePatch.Is(operation.Kind) ? Math.Min(new ValuePatch(operation.Value.Span).Length, _limits.MaxValueBytes) : 0;
        foreach (ref readonly TransactionStep step in operation.Transaction is { } transaction ? transaction.ThenSteps : [])
            if (step.Kind == OperationKind.Patch) bytes += new ValuePatch(step.Value.Span).Length;
        return bytes;
    }

    private bool AcceptChecked(ClerkOperation operation, in ValidationError error)
    {
        if (!error.IsError) return true;
        ClerkError reason = error.Reason switch
        {
            ValidationReason.KeyEmpty => ClerkError.KeyEmpty,
            ValidationReason.KeyTooLong => ClerkError.KeyTooLong,
            ValidationReason.ValueTooLarge => ClerkError.ValueTooLarge,
            ValidationReason.ManyShards => ClerkError.ManyShards,
            ValidationReason.TransactionTooLarge => ClerkError.TransactionTooLarge,
            _ => ClerkError.Invalid,
        };
        return Refuse(operation, reason, error.Message!);
    }

    private bool Refuse(ClerkOperation operation, ClerkError error, string message)
    {
        operation.Error = error;
        operation.Outcome = OperationOutcome.DidNotHappen;
        operation.ErrorMessage = message;
        operation.State = OperationState.Done;
        Effects.Completions.Add(operation);
        return false;
    }
}
