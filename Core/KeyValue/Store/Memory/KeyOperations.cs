namespace Quorleans.KeyValue.Store;

/// <summary>Reads the operations on keys in a batch of writes, including those inside its transactions.</summary>
/// <param name="payload">The batch.</param>
/// <param name="withElse">Whether to read the operations that a transaction runs if a comparison is false, too.</param>
internal ref struct KeyOperations(ReadOnlySpan<byte> payload, bool withElse)
{
    private WriteBatchReader _batch = new(payload);
    private TransactionReader _transaction;
    private int _steps, _lists;

    /// <summary>Reads the next operation.</summary>
    /// <returns>False at the end, and at malformed bytes.</returns>
    public bool TryRead(out OperationView operation)
    {
        while (_steps == 0)
        {
            if (_lists > 0)
            {
                (_steps, _lists) = (_transaction.Count(), _lists - 1);
                continue;
            }

            bool isRead = _batch.TryRead(out WriteOperationView write);
            operation = write.Operation;
            if (!isRead) return false;
            if (write.Kind == OperationKind.Transaction) Enter(write.Value);
            else if (write.Kind == OperationKind.GroupTransaction) Enter(GroupTransaction.BodyOf(write.Value));
            else if (write.Kind != OperationKind.CommitStep) return true;
            else if (CommitStep.Read(operation, out CommitStep step) is null && !step.Body.IsEmpty)
                Enter(write.Value[^step.Body.Length..]); // the body ends the step
        }

        _steps--;
        return _transaction.ReadStep(out operation) is null;
    }

    private void Enter(ReadOnlySpan<byte> body)
    {
        _transaction = new TransactionReader(body);
        (_steps, _lists) = (_transaction.SkipTo(1), withElse ? 1 : 0);
    }
}
