namespace Quorleans.Raft.Node;

// The budget is a ceiling: caches and logs get less while the rest of the process needs the heap. The limit of the data stays as it is,
// so a tight heap delays writes, but refuses none as full.
public sealed partial class NodeMemory
{
    private volatile HeapAllowance _allowance = HeapAllowance.Unlimited;

    /// <summary>The node's part of the heap. Only the node's loop sets it.</summary>
    internal HeapAllowance Allowance
    {
        get => _allowance;
        set => _allowance = value;
    }

    /// <summary>The part of the budget that the node may use at present.</summary>
    internal long AllowedBytes => DataBytes + Math.Min(Allowance.Bytes, BudgetBytes - DataBytes);

    // Logs shrink after the cache. An evicted item costs one read, but a short log costs checkpoints, and snapshots for slow followers.
    private long AllowedLogBytes => Math.Min(BudgetBytes / 4, Allowance.Bytes / 2);

    private long AllowedCacheBytes => Allowance.Bytes - AllowedLogBytes;
}
