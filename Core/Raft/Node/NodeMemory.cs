using System.ComponentModel;
using System.Globalization;

namespace Quorleans.Raft.Node;

/// <summary>
/// A node's memory budget, and its use by all replicas. The figures are counted, not read from the garbage collector, so they include
/// neither garbage nor the application's objects. Public members are thread-safe.
/// </summary>
/// <remarks>
/// The state machines' data may take three quarters of the budget. Logs, and old values that snapshots and captures pin, take the rest.
/// They keep their quarter if the data exceeds its limit, because deletions need a log, too. A store with files counts only
/// what must stay in memory as data, and caches its items in the rest of the three quarters.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class NodeMemory
{
    private long _data, _logs, _pinned, _claimed, _refused;

    // The data that the node found at its start, or less after deletions. It may exceed the limit, and must not use up the reserve.
    private long _recovered;

    internal NodeMemory(RaftNodeOptions options)
    {
        (Node, BudgetBytes, HeapBytes) = (options.Node, options.MemoryBudgetBytes, options.HeapBytes);
        _fixedCacheLimit = options.CacheBytes;
        UsableHeapBytes = HeapBytes - RuntimeBytes(HeapBytes);
    }

    /// <summary>The budget in bytes: <see cref="RaftNodeOptions.MemoryBudgetBytes"/>.</summary>
    public long BudgetBytes { get; }

    /// <summary>The value of <see cref="DataBytes"/> from which the node refuses writes that add data.</summary>
    public long DataLimitBytes => BudgetBytes / 4 * 3;

    /// <summary>The memory of the state machines' data in bytes, without items that can be evicted to disk.</summary>
    public long DataBytes => Volatile.Read(ref _data);

    /// <summary>The memory of data, cached items, logs and pinned values in bytes.</summary>
    public long UsedBytes =>
        DataBytes + CacheBytes + Volatile.Read(ref _logs) + Volatile.Read(ref _pinned) + Volatile.Read(ref _cachePinned);

    /// <summary>Whether the node refuses writes that add data.</summary>
    public bool IsFull => DataBytes >= DataLimitBytes;

    /// <summary>The number of batches that were refused since the start, because this node's memory or a follower's was full.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>The node's name, for messages.</summary>
    internal string Node { get; }

    /// <summary>The number of replicas that share the budget. Only the node's loop uses it.</summary>
    internal int Replicas { get; set; }

    /// <summary>The memory that each replica's log may use in any case.</summary>
    internal long LogShare => LeastLogBytes / Math.Max(1, Replicas);

    internal bool HasBudget => BudgetBytes != long.MaxValue;

    internal long HeapBytes { get; }

    /// <summary>The part of the heap that the runtime and the garbage collector leave.</summary>
    internal long UsableHeapBytes { get; }

    /// <summary>The room that logs have however large the data is. It shrinks only if the heap is nearly full.</summary>
    internal long LeastLogBytes => Math.Min(AllowedLogBytes, Math.Max((UsableHeapBytes - _data - CacheBytes) / 2, BudgetBytes / 32));

    /// <summary>Whether snapshots are due to free memory. Writes can continue for a while in the remaining room.</summary>
    internal bool WantsShorterLogs => _logs > LogRoom - (LeastLogBytes / 2);

    /// <summary>The bytes by which logs and pinned values exceed their room; negative if they do not.</summary>
    internal long LogExcess => _logs + _pinned - LogRoom;

    private long LogRoom => Math.Max(LeastLogBytes, RoomBesideData - CacheBytes - _cachePinned);

    private long RoomBesideData => Math.Min(Allowance.Bytes, BudgetBytes - _data - (_cache > 0 ? UnusedBudget : 0));

    /// <summary>Whether the data may grow by this much without a closer look at the command.</summary>
    internal bool IsFarFromFull(long growth) => _data + _claimed + growth < DataLimitBytes / 4 * 3;

    /// <summary>The limit of the data for a command that adds some.</summary>
    /// <param name="growth">The command's growth.</param>
    /// <param name="isInternal">Whether the cluster itself copies the data. It stops early, so that clients can still write.</param>
    internal long LimitFor(MemoryGrowth growth, bool isInternal) =>
        isInternal ? DataLimitBytes / 10 * 9
        : growth.IsBookkeeping ? Math.Max(DataLimitBytes, _recovered) + (BudgetBytes / 16)
        : DataLimitBytes;

    /// <summary>Whether a command fits. The last one may cross the limit slightly, so that a node that refuses is also full.</summary>
    internal bool Fits(long growth, long limit) => _data < limit && _data + growth <= limit + (BudgetBytes / 32);

    /// <summary>Whether a command also fits after all accepted commands that are not applied yet.</summary>
    internal bool FitsAfterClaims(long growth, long limit) => Fits(_claimed + growth, limit) && _data + _claimed < limit;

    /// <summary>Replaces a replica's part of the sums. Only the node's loop calls it.</summary>
    internal void Change(in ReplicaMemory before, in ReplicaMemory now, bool isRecovering)
    {
        Volatile.Write(ref _data, _data + now.Data - before.Data);
        Volatile.Write(ref _logs, _logs + now.Log - before.Log);
        Volatile.Write(ref _pinned, _pinned + now.Pinned - before.Pinned);
        Volatile.Write(ref _cachePinned, _cachePinned + now.CachePinned - before.CachePinned);
        _claimed += now.Claimed - before.Claimed;
        _recovered = Math.Min(_data, _recovered + (isRecovering ? now.Data - before.Data : 0));
    }

    internal void CountRefusal() => Interlocked.Increment(ref _refused);

    /// <summary>The use of the budget, for messages.</summary>
    internal string Describe() =>
        $"node {Node} holds {Mebibytes(DataBytes)} of data, "
        + $"and its memory budget of {Mebibytes(BudgetBytes)} allows {Mebibytes(DataLimitBytes)}";

    /// <summary>The part of a heap that the runtime and the garbage collector need.</summary>
    internal static long RuntimeBytes(long heapBytes) => Math.Max(heapBytes / 10, Math.Min(64 << 20, heapBytes / 4));

    internal static string Mebibytes(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0.#} MiB");
}

/// <summary>A replica's part of <see cref="NodeMemory"/>, in bytes.</summary>
/// <param name="Data">The state machine's data.</param>
/// <param name="Log">The entries in memory.</param>
/// <param name="Pinned">Old values that snapshots and captures keep.</param>
/// <param name="Claimed">The growth of the commands that this leader has accepted and not yet applied.</param>
/// <param name="CachePinned">The pinned values of a state machine with files, which take room from the cache.</param>
internal readonly record struct ReplicaMemory(long Data, long Log, long Pinned, long Claimed, long CachePinned);
