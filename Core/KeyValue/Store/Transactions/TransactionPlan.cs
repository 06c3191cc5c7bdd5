namespace Quorleans.KeyValue.Store;

/// <summary>The planned execution of a transaction.</summary>
internal struct TransactionPlan
{
    /// <summary>Whether all comparisons hold.</summary>
    public bool Holds;

    /// <summary>The position of the branch's first step in the transaction.</summary>
    public int Start;

    /// <summary>The number of steps in the branch.</summary>
    public int Count;

    /// <summary>The maximum size of the results in bytes.</summary>
    public long ResultBytes;

    /// <summary>Whether <see cref="ResultBytes"/> is exact, and so the same on all replicas. Otherwise it is an upper limit.</summary>
    public bool IsExact;

    /// <summary>The reason why the transaction cannot be executed; None if it can.</summary>
    public OperationStatus Problem;
}
