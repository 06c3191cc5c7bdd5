namespace Quorleans.Raft.Node;

/// <summary>Admits a replica's writes to the node's memory budget. Committed entries are always applied.</summary>
internal sealed class MemoryQuota(
    RaftCore core, IStateMachine machine, MemoryMeter usage, DiskMeter meter, SnapshotSchedule schedule, Compactor compactor,
    FollowerShortages shortages, NodeMemory memory, NodeJobs jobs)
{
    /// <summary>The usual upper limit of a command's growth, as a multiple of its size. Tiny keys reach it.</summary>
    internal const long MostGrowth = 8;

    private const string MemoryRemedy = "Reads and deletions still work. Delete keys, or give the node more memory.";

    // Followers accept more, so that usually the leader slows the clients down.
    private const int MostRunsOfLeader = 24, MostRunsOfFollower = 32;
    private const string MergesAreSlow = "The disk merges the store's files more slowly than clients write.";

    /// <summary>Whether this follower has refused the leader's last entries, because they exceed its heap.</summary>
    internal bool WithholdsEntries { get; private set; }

    private string WhyLogExceedsRoom => schedule.LastFailure is not null ? schedule.WhyLogIsTooLong : WhyMemoryIsUsedUp;

    private string WhyMemoryIsUsedUp => memory.Allowance.Shortage is { } shortage
        ? $"Node {memory.Node} is short of memory, so writes wait for its disk: {shortage}. {HeapShortage.Remedy}"
        : $"Recent writes fill the memory budget of node {memory.Node} until a snapshot or a backup in progress has ended.";

    /// <summary>Checks a write against the budget.</summary>
    /// <param name="payload">The write.</param>
    /// <param name="isUrgent">Whether it only deletes, or belongs to the cluster itself and copies no data.</param>
    /// <param name="isInternal">Whether it belongs to the cluster itself.</param>
    /// <param name="claim">The bytes by which it may make the data grow.</param>
    /// <returns>Null if it is admitted.</returns>
    internal WriteRefusal? Admit(ReadOnlyMemory<byte> payload, bool isUrgent, bool isInternal, out long claim)
    {
        claim = 0;
        if (!isUrgent && meter.UsesFiles && (memory.AwaitsCheckpoints || compactor.HasMoreRunsThan(MostRunsOfLeader)))
            return WriteRefusal.Busy(memory.AwaitsCheckpoints ? WhyLogExceedsRoom : MergesAreSlow);
        if (!memory.HasBudget || (isUrgent && !isInternal)) return null;
        if (!isUrgent && LogExceedsRoom(by: 0)) return WriteRefusal.Busy(WhyLogExceedsRoom);

        string? follower = shortages.FindFullFollower();
        claim = MostGrowth * payload.Length;
        if (follower is null && memory.IsFarFromFull(claim)) return null;
        MemoryGrowth growth = machine.GrowthOf(payload);
        claim = growth.Bytes;
        if (claim <= 0) return null;
        long limit = memory.LimitFor(growth, isInternal);
        if (!memory.Fits(claim, limit)) return RefuseAsFull(memory.Describe());
        if (follower is not null && !growth.IsBookkeeping)
            return RefuseAsFull($"node {follower}, which has a replica of {core.Group.Name}, has used up its memory budget");
        if (memory.FitsAfterClaims(claim, limit)) return null;
        return WriteRefusal.Busy($"Writes in progress may use up the memory budget: {memory.Describe()}.");
    }

    /// <summary>
    /// Refuses a transaction whose stored values exceed the budget. Once committed, it would exhaust the heap again at each replay.
    /// </summary>
    /// <param name="payload">The write.</param>
    /// <param name="fetch">The fetch that finds the lengths of its values, if the decision needs them. Ask again after it.</param>
    internal WriteRefusal? Weigh(ReadOnlyMemory<byte> payload, out IFetch? fetch)
    {
        fetch = null;
        if (!meter.Use.IsPartial || !memory.HasBudget) return null;
        IDiskState disk = machine.Disk!;
        (long least, long most) = disk.WeighValues(payload);
        if (least > memory.DataLimitBytes)
        {
            string cause = $"a transaction needs {NodeMemory.Mebibytes(least)} of stored values at once, "
                + $"and the memory budget of node {memory.Node} allows {NodeMemory.Mebibytes(memory.DataLimitBytes)}";
            return RefuseAsFull(cause, "Split the transaction, or give the nodes more memory.");
        }

        if (most > memory.DataLimitBytes) fetch = disk.Prefetch(payload, FetchPurpose.Ahead);
        return null;
    }

    /// <summary>Whether this follower has memory for a leader's entries. It exceeds its budget until the leader stops the writes.</summary>
    internal bool HasMemoryFor(RaftMessage request)
    {
        if (compactor.HasMoreRunsThan(MostRunsOfFollower)) return false;
        if (!memory.HasBudget) return true;
        // Only committed entries are withheld. The group has stored them elsewhere, so deletions never wait behind them for a majority.
        WithholdsEntries = request.Entries[^1].Index <= request.Commit && ExceedsHeap(request.Entries);
        return !WithholdsEntries && !(jobs.Snapshots > 0 && LogExceedsRoom(by: memory.LeastLogBytes));
    }

    private WriteRefusal RefuseAsFull(string cause, string remedy = MemoryRemedy)
    {
        memory.CountRefusal();
        return WriteRefusal.Full($"{MemoryRefusal.Prefix}{cause}. {remedy}");
    }

    // A group below its share continues, so that a group without a majority cannot block the others with its pending entries.
    private bool LogExceedsRoom(long by) => memory.LogExcess > by && usage.LogAndPinnedBytes > memory.LogShare;

    // Entries take memory in the log, and again as data.
    private bool ExceedsHeap(LogEntry[] entries) =>
        memory.UsedBytes - memory.EvictableBytes + core.PendingBytes + (2L * LogEntries.SizeOf(entries))
            > memory.UsableHeapBytes
        && AddsData(entries);

    private bool AddsData(LogEntry[] entries) =>
        Array.Exists(entries, entry => entry.Kind == EntryKind.Command && machine.GrowthOf(entry.Payload).Bytes > 0);
}
