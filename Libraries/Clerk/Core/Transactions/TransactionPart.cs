using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A request of a transaction over several shards to one of them. It is an internal operation.</summary>
internal sealed class TransactionPart : ClerkOperation
{
    /// <summary>Creates a step of the commit.</summary>
    public TransactionPart(CommitPhase phase, byte[] key, byte[] step)
        : base(OperationKind.CommitStep, key, step, (long)phase) => Phase = phase;

    /// <summary>Creates a <see cref="GroupTransaction"/>.</summary>
    public TransactionPart(ReadOnlyMemory<byte> key, byte[] transaction)
        : base(OperationKind.GroupTransaction, key, transaction)
    {
    }

    /// <summary>Creates a read of one shard's keys.</summary>
    public TransactionPart(Txn reads)
        : base(reads)
    {
    }

    /// <summary>Creates a read of a compared key.</summary>
    public TransactionPart(TransactionCompare compare)
        : base(OperationKind.Get, compare.Key) => Compare = compare;

    /// <summary>For a read of a compared key: the comparison.</summary>
    public TransactionCompare? Compare { get; }

    /// <summary>The step; <see cref="CommitPhase.None"/> for a read and for a one-phase commit.</summary>
    public CommitPhase Phase { get; }

    /// <summary>The transaction that waits for the answer, or null.</summary>
    public TransactionRun? Whole { get; init; }

    /// <summary>The keys of its shard.</summary>
    public ShardWork? Work { get; init; }

    /// <summary>For the resolution of another client's transaction: the lock that the step removes.</summary>
    public HeldKey? Held { get; init; }
}

/// <summary>The part of a transaction that belongs to one shard.</summary>
internal sealed class ShardWork(ShardState shard)
{
    /// <summary>The shard.</summary>
    public ShardState Shard => shard;

    /// <summary>The comparisons of its keys.</summary>
    public List<TransactionCompare> Compares { get; } = [];

    /// <summary>The operations on its keys.</summary>
    public List<TransactionStep> Steps { get; } = [];

    /// <summary>The position of each operation in the transaction.</summary>
    public List<int> Positions { get; } = [];

    /// <summary>Only reads: the comparisons that show that nothing has changed since the first read.</summary>
    public List<TransactionCompare> Checks { get; } = [];

    /// <summary>Whether a key may have been set and removed, or removed and set, although <see cref="Checks"/> are true.</summary>
    public bool NeedsNoRemoval => !Checks.TrueForAll(static check => check is { Operator: CompareOperator.Equal, Version: > 0 });

    /// <summary>Whether a key may have changed since the first read.</summary>
    public bool HasChanged { get; set; }

    /// <summary>The shard's last removal of a key, as reported by the first read.</summary>
    public long RemovedAt { get; set; }

    /// <summary>Whether a request to prepare was sent to it.</summary>
    public bool IsAsked { get; set; }
}

/// <summary>The state of a transaction over several shards.</summary>
internal enum RunStage
{
    /// <summary>Waits for the next round, or for the log time of the primary's group.</summary>
    Waiting,

    /// <summary>Only reads: reads all shards but the pivot.</summary>
    Reading,

    /// <summary>Only reads: reads the pivot.</summary>
    Pivoting,

    /// <summary>Only reads: checks that no version has changed.</summary>
    Checking,

    /// <summary>The group of all shards executes it in one step, or declines.</summary>
    OnePhase,

    /// <summary>The other shards check and lock their keys.</summary>
    Preparing,

    /// <summary>An operation is impossible. The other shards unlock their keys, and confirm that they were locked until then.</summary>
    Releasing,

    /// <summary>The primary decides.</summary>
    Deciding,

    /// <summary>The transaction is abandoned, and the primary is asked for its decision.</summary>
    Resolving,

    /// <summary>The other shards execute their operations.</summary>
    Committing,

    /// <summary>Nothing is left to do.</summary>
    Ended,
}

/// <summary>A transaction over several shards in progress. <see cref="ClerkCore"/> contains the rules.</summary>
internal sealed class TransactionRun(ClerkOperation whole)
{
    /// <summary>The caller's operation.</summary>
    public ClerkOperation Whole => whole;

    /// <summary>The transaction.</summary>
    public Txn Transaction => whole.Transaction!;

    public RunStage Stage { get; set; }

    /// <summary>The id of this round.</summary>
    public TransactionId Id { get; set; }

    /// <summary>The shards of this round by number, except that a hot shard or the suspect is last. The last one is the primary.</summary>
    public List<ShardWork> Works { get; } = [];

    /// <summary>The unanswered requests.</summary>
    public List<TransactionPart> Parts { get; } = [];

    /// <summary>The number of shards that were asked to prepare.</summary>
    public int Asked { get; set; }

    /// <summary>
    /// The opposite of a comparison that was false in an earlier round. The second list runs if it is true. Null: the transaction's own
    /// comparisons decide, and the first list runs.
    /// </summary>
    public TransactionCompare? Unmet { get; set; }

    /// <summary>The shard in which an operation was impossible. This round executes nothing, and only checks whether it still is.</summary>
    public ShardState? Suspect { get; set; }

    /// <summary>The last request for a one-phase commit, or null.</summary>
    public TransactionPart? OnePhase { get; set; }

    /// <summary>Whether a group has declined to commit it in one phase.</summary>
    public bool NeedsTwoPhases { get; set; }

    /// <summary>The number of rounds that failed because of other transactions.</summary>
    public int Conflicts { get; set; }

    /// <summary>Whether another transaction has locked a key.</summary>
    public bool IsBlocked { get; set; }

    /// <summary>The request that ended this round, because it failed or a comparison was false.</summary>
    public TransactionPart? Stopper { get; set; }

    /// <summary>Whether a shard may not have executed its operations.</summary>
    public bool IsUnfinished { get; set; }

    /// <summary>The results of the operations that run.</summary>
    public TxnStepResult[] Results { get; set; } = [];

    /// <summary>Only reads: the shard that is read once, between the two reads of the others; null if there is none.</summary>
    public ShardState? Pivot { get; set; }

    /// <summary>Only reads: whether a comparison of the pivot was false, so that this round reads the second list.</summary>
    public bool ReadsElse { get; set; }

    /// <summary>Only reads: whether it locks its keys, like a transaction that writes.</summary>
    public bool Locks { get; set; }

    /// <summary>Only reads: whether the cluster has refused to lock its keys.</summary>
    public bool CannotLock { get; set; }
}
