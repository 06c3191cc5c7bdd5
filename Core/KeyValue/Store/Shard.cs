using System.Runtime.CompilerServices;
using static Quorleans.KeyValue.Store.CachedResult;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// One shard: its keys and its clients' sessions. It applies each write exactly once. Snapshots contain shards, and hand-offs move them
/// between groups.
/// </summary>
/// <remarks>
/// Each part uses only those below it:
/// <code>
/// Shard                ClientSessions, CommitWaiters
/// ShardWrite           checks, plans and runs one write of any kind
/// CommitParticipant    the steps of transactions over several shards
/// TransactionExecutor  plans and runs a transaction
/// KeySpace             operations on keys, expiry and leases
/// ItemStore            versions and sums                  LockManager  the locks of prepared transactions
/// ItemCache            the tree and the disk, with CheckpointProgress    ShardTail  the changes that wait for the archive
/// </code>
/// Every write passes through the parts, and a scan clones all shards. So most parts are structs inside of their owners, which costs
/// neither an allocation nor a pointer. Use them by reference: a change of a copy is lost.
/// </remarks>
/// <param name="keys">The keys.</param>
/// <param name="sessions">The sessions.</param>
internal sealed class Shard(KeySpace keys, ClientSessions sessions)
{
    private ClientSessions _sessions = sessions;
    private CommitWaiters? _waiters;

    /// <summary>Creates an empty shard.</summary>
    /// <param name="id">The shard.</param>
    /// <param name="revision">For another group's copy: its revision, from which later operations continue.</param>
    public Shard(ShardId id, long revision = 0)
        : this(new KeySpace(new ItemStore(id, new ItemCache(revision))), new ClientSessions())
    {
    }

    /// <summary>The keys as operations see them.</summary>
    public KeySpace KeySpace { get; } = keys;

    /// <summary>The items, including those that have expired.</summary>
    public ref ItemStore Items => ref KeySpace.Items;

    /// <summary>The items in memory and on disk.</summary>
    public ItemCache Cache => Items.Cache;

    /// <summary>The clients' sessions, and the fences.</summary>
    public ref ClientSessions Sessions => ref _sessions;

    /// <summary>The keys that expire; null if there are none.</summary>
    public ExpiryTable? Expiry => KeySpace.Expiry;

    /// <summary>Prepared transactions and decisions; null if there are none.</summary>
    public TransactionTable? Transactions => KeySpace.Locks.Table;

    /// <summary>The shard's number.</summary>
    public ShardId Id => Items.Id;

    /// <inheritdoc cref="ItemCache.Revision"/>
    public long Revision => Cache.Revision;

    /// <inheritdoc cref="ItemStore.Keys"/>
    public int Keys => Items.Keys;

    /// <inheritdoc cref="ItemStore.Bytes"/>
    public long Bytes => Items.Bytes;

    /// <inheritdoc cref="ItemStore.Tail"/>
    public ShardTail? Tail => Items.Tail;

    /// <summary>The number of keys without the tail's chunks.</summary>
    public int VisibleKeys => Keys - (Tail?.Count ?? 0);

    /// <summary>The bytes of these keys and their values.</summary>
    public long VisibleBytes => Bytes - (Tail?.ItemBytes ?? 0);

    /// <summary>A hash of the shard's number, its revision and its content. Equal shards have equal seals.</summary>
    public UInt128 Seal => StrongHash.OfShard(
        Id.Value, Revision, Items.Digest + _sessions.Digest + (Expiry?.Digest ?? 0) + (Transactions?.Digest ?? 0) + (Tail?.Seal ?? 0));

    /// <summary>
    /// Whether a snapshot may omit the shard. A shard that ever had a key must be included, because its versions must not be reused.
    /// </summary>
    public bool IsUntouched => Revision == 0 && Keys == 0 && _sessions.Count == 0 && Expiry is null && Transactions is null;

    /// <summary>An estimate of the shard's memory in bytes, in constant time. It is not replicated, and no result depends on it.</summary>
    public long MemoryBytes => Cache.MemoryBytes + TableBytes;

    /// <summary>The part of <see cref="MemoryBytes"/> that stays in memory when the items are on disk.</summary>
    public long ResidentBytes => TableBytes + (Expiry?.HeadBytes ?? 0);

    /// <summary>The part of <see cref="MemoryBytes"/> that checkpoints and evictions can free.</summary>
    public long CacheBytes => Math.Max(0, Cache.MemoryBytes - (Expiry?.HeadBytes ?? 0));

    private long TableBytes =>
        _sessions.MemoryBytes + (Expiry?.MemoryBytes ?? 0) + (Transactions?.MemoryBytes ?? 0) + (Tail?.MemoryBytes ?? 0);

    /// <summary>Copies the shard for reading, in constant time. Later changes do not affect the copy.</summary>
    public Shard Clone() => new(KeySpace.Clone(), _sessions.Clone());

    /// <summary>
    /// Applies a write exactly once (dissertation §6.3, with a session for each client and shard). A completed write is not repeated: its
    /// answer is returned again. An acknowledged write, one past its deadline, or one over a limit is refused.
    /// </summary>
    /// <param name="client">The sender.</param>
    /// <param name="operation">The write.</param>
    /// <param name="nowMs">The entry's log time.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="version">The cluster version of the group that logged the write.</param>
    /// <param name="group">Executes a <see cref="GroupTransaction"/>; null to decline it.</param>
    /// <returns>Its status and version, and the results of a completed transaction.</returns>
    public CachedResult Apply(
        ClientId client, in WriteOperationView operation, long nowMs, KeyValueLimits limits, int version, IGroupCommit? group = null)
    {
        KeySpace.TimeMs = nowMs;
        if (operation.Kind == OperationKind.PassTime) return PassTime(operation, nowMs);
        if (operation.Kind == OperationKind.Fence) return Fence(operation);

        // A retry gets its first result, even if the deadline has passed or the client was fenced since.
        ref Session session = ref _sessions.FindForUpdate(client);
        bool isNew = Unsafe.IsNullRef(in session);
        if (!isNew)
        {
            if (operation.Sequence <= session.Floor) return Done(OperationStatus.Stale, 0);
            if (operation.Floor > session.Floor) _sessions.RaiseFloor(client, ref session, operation.Floor);
            if (session.TryGet(operation.Sequence, out CachedResult before)) return before;
        }

        // The session does not keep the following refusals, so a retry is checked again.
        long deadline = operation.DeadlineMs == 0 ? Session.NoDeadline : operation.DeadlineMs;
        if (nowMs > deadline) return RefuseLate(deadline, nowMs, limits);

        ShardWrite write = new(KeySpace, limits, client, operation, group);
        if (!write.FollowsDecision && _sessions.IsFenced(client)) return Done(OperationStatus.Evicted, 0);
        if (write.CheckLocks() is { } holder) return Done(OperationStatus.Busy, 0) with { Body = holder };

        write.Plan();
        if (!write.FitsTransactionTable) return Done(OperationStatus.Busy, 0);
        bool hasRoomForResult = isNew ? HasRoomForSession(limits) : write.FitsSession(session);
        if (!hasRoomForResult) return Done(OperationStatus.Busy, 0);

        // The write is accepted. Its result is final, also if that is an error or a declined transaction.
        if (isNew) session = ref _sessions.Add(client, operation.Floor);
        CachedResult done = write.Run(version);
        if (write.TakesStep) TellWaiters(write.Step, done);

        CachedResult result = done with { Sequence = operation.Sequence, DeadlineMs = deadline };
        _sessions.AddResult(client, ref session, result);
        Items.SealTail();
        return result;
    }

    /// <inheritdoc cref="ClientSessions.Sweep"/>
    public bool Sweep(ref ClientId after, long cutoffMs, ref int budget)
    {
        KeySpace.Locks.Sweep(cutoffMs);
        return _sessions.Sweep(ref after, cutoffMs, ref budget);
    }

    /// <inheritdoc cref="CommitWaiters.Add"/>
    public AwaitedCommit AwaitCommit(ReadOnlySpan<byte> id) => (_waiters ??= new CommitWaiters(Id)).Add(id);

    /// <summary>Whether this shard can still deliver the results. A shard from a snapshot or from another group cannot.</summary>
    public bool Delivers(AwaitedCommit commit) => _waiters?.Contains(commit) == true;

    private CachedResult PassTime(in WriteOperationView operation, long nowMs)
    {
        var reader = new PayloadReader(operation.Value);
        KeySpace.PassTime(nowMs, TimePassed.Read(ref reader), (int)operation.Number);
        return default;
    }

    // The operation is idempotent, so it needs no session of its sender, and no limit can refuse it.
    private CachedResult Fence(in WriteOperationView operation)
    {
        _sessions.Fence(operation.Value);
        return Done(OperationStatus.Ok, 0);
    }

    private static CachedResult RefuseLate(long deadlineMs, long nowMs, KeyValueLimits limits)
    {
        // If a result would still be stored, its absence proves that the operation was not executed.
        bool wouldBeHere = deadlineMs >= nowMs - limits.ResultRetentionMs;
        return Done(wouldBeHere ? OperationStatus.DeadlinePassed : OperationStatus.Stale, 0);
    }

    private bool HasRoomForSession(KeyValueLimits limits) => _sessions.Count - _sessions.Fences < limits.MaxSessionsPerShard;

    private void TellWaiters(in CommitStep step, CachedResult result)
    {
        _waiters?.OnStep(step, result, Transactions);
        if (_waiters is { IsEmpty: true }) _waiters = null;
    }
}
