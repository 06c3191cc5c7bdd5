namespace Quorleans.Raft.Node;

/// <summary>A replica's use of the node's memory budget. It only limits admission: committed entries are always applied.</summary>
internal sealed class MemoryQuota(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    /// <summary>The usual upper limit of a command's growth, as a multiple of its size. Tiny keys reach it.</summary>
    internal const long MostGrowth = 8;

    // The array of an entry's payload and its slot in the log, beyond LogEntry.Overhead.
    private const long EntryBytes = 64;
    private const string MemoryRemedy = "Reads and deletions still work. Delete keys, or give the node more memory.";

    // Followers accept more, so that usually the leader slows the clients down.
    private const int MostRunsOfLeader = 24, MostRunsOfFollower = 32;
    private const string MergesAreSlow = "The disk merges the store's files more slowly than clients write.";

    private readonly Queue<(LogIndex Index, long Bytes)> _claims = new();
    private ReplicaMemory _memory;
    private long _claimed;
    private LogIndex? _measuredAt;
    private LogIndex _recoveredTo, _trimmedAt;

    internal bool WithholdsEntries { get; private set; }

    /// <summary>The memory of the entries that a snapshot would free.</summary>
    internal long AppliedLogBytes => Replica.Failure is null ? _memory.Log - PendingLogBytes : 0;

    /// <summary>The memory of the entries that are not applied yet.</summary>
    internal long PendingLogBytes => Core.PendingBytes + (Core.PendingEntries * EntryBytes);

    private string WhyLogExceedsRoom => Replica.Snapshots.LastFailure is not null
        ? Replica.Snapshots.WhyLogIsTooLong
        : $"Recent writes fill the memory budget of node {Node.Options.Node} until a snapshot or a backup in progress has ended.";

    /// <summary>Updates the replica's part of the node's sums.</summary>
    internal void Measure()
    {
        Replica.MeasureDisk();
        if (!Node.Memory.HasBudget) return;
        while (_claims.TryPeek(out (LogIndex Index, long Bytes) claim) && (claim.Index <= Core.Applied || Core.Role != RaftRole.Leader))
            _claimed -= _claims.Dequeue().Bytes;
        bool hasChanged = _measuredAt != Core.Applied;
        if (_measuredAt is null) _recoveredTo = Core.Log.LastIndex;
        bool isRecovering = _measuredAt is null || _measuredAt.Value < _recoveredTo;
        _measuredAt = Core.Applied;
        long pinned = hasChanged || _memory.Pinned + _memory.CachePinned > 0 || DiskUse.IsPartial ? Machine.PinnedBytes : 0;
        ReplicaMemory now = new(
            hasChanged ? Machine.MemoryBytes : _memory.Data,
            Core.Log.Bytes + ((Core.Log.LastIndex - Core.Log.BaseIndex) * EntryBytes),
            Replica.UsesFiles ? 0 : pinned,
            _claimed,
            Replica.UsesFiles ? pinned : 0);
        Report(now, isRecovering);
    }

    /// <summary>Takes a removed replica out of the node's sums.</summary>
    internal void ReleaseMemory()
    {
        Report(default);
        Replica.ReportDisk(default);
    }

    internal void DropClaims() => Report(_memory with { Claimed = 0 });

    private void Report(in ReplicaMemory now, bool isRecovering = false)
    {
        Node.Memory.Change(_memory, now, isRecovering);
        _memory = now;
    }

    /// <summary>Checks a proposal against the budget, and answers it if it is refused.</summary>
    /// <param name="proposal">The proposal.</param>
    /// <param name="isUrgent">Whether it only deletes, or belongs to the cluster itself.</param>
    /// <param name="claim">The bytes by which it may make the data grow.</param>
    internal bool TryAdmit(Proposal proposal, bool isUrgent, out long claim)
    {
        NodeMemory memory = Node.Memory;
        claim = 0;
        if (!isUrgent && Replica.UsesFiles && (memory.AwaitsCheckpoints || Replica.Maintenance.HasMoreRunsThan(MostRunsOfLeader)))
        {
            Replica.RefuseAsBusy(proposal, Replica.Writes, memory.AwaitsCheckpoints ? WhyLogExceedsRoom : MergesAreSlow);
            return false;
        }

        if (!memory.HasBudget || (isUrgent && !proposal.IsUrgent)) return true;
        if (!isUrgent && LogExceedsRoom(by: 0))
        {
            Replica.RefuseAsBusy(proposal, Replica.Writes, WhyLogExceedsRoom);
            return false;
        }

        string? follower = Replica.FindFullFollower();
        claim = MostGrowth * proposal.Payload.Length;
        if (follower is null && memory.IsFarFromFull(claim)) return true;
        MemoryGrowth growth = Machine.GrowthOf(proposal.Payload);
        claim = growth.Bytes;
        if (claim <= 0) return true;
        long limit = memory.LimitFor(growth, proposal.IsUrgent);
        if (!memory.Fits(claim, limit)) RefuseAsFull(proposal, memory.Describe());
        else if (follower is not null && !growth.IsBookkeeping)
            RefuseAsFull(proposal, $"node {follower}, which has a replica of {Group.Name}, has used up its memory budget");
        else if (!memory.FitsAfterClaims(claim, limit))
            Replica.RefuseAsBusy(proposal, Replica.Writes, $"Writes in progress may use up the memory budget: {memory.Describe()}.");
        else return true;
        return false;
    }

    /// <summary>
    /// Refuses a transaction whose stored values exceed the budget. Once committed, it would exhaust the heap again at each replay.
    /// </summary>
    /// <returns>False if the write can be proposed now. Otherwise it was answered, or waits for the lengths of its values.</returns>
    internal bool TryWeigh(Proposal proposal)
    {
        NodeMemory memory = Node.Memory;
        if (!DiskUse.IsPartial || !memory.HasBudget) return false;
        (long least, long most) = Disk!.WeighValues(proposal.Payload);
        if (least > memory.DataLimitBytes)
        {
            string cause = $"a transaction needs {NodeMemory.Mebibytes(least)} of stored values at once, "
                + $"and the memory budget of node {Node.Options.Node} allows {NodeMemory.Mebibytes(memory.DataLimitBytes)}";
            RefuseAsFull(proposal, cause, "Split the transaction, or give the nodes more memory.");
            return true;
        }

        if (most <= memory.DataLimitBytes || Disk.Prefetch(proposal.Payload, FetchPurpose.Ahead) is not { } fetch) return false;
        Replica.Fetcher.FetchFor(proposal, fetch);
        return true;
    }

    /// <summary>Counts an accepted proposal until it is applied.</summary>
    internal void Claim(LogIndex index, long bytes)
    {
        if (bytes > 0)
        {
            _claims.Enqueue((index, bytes));
            _claimed += bytes;
        }

        Measure();
    }

    private void RefuseAsFull(Proposal proposal, string cause, string remedy = MemoryRemedy)
    {
        Node.Memory.CountRefusal();
        proposal.SetResult(Replica.Answer(OutcomeStatus.DiskFull, error: $"{MemoryRefusal.Prefix}{cause}. {remedy}"));
    }

    // A group below its share continues, so that a group without a majority cannot block the others with its pending entries.
    private bool LogExceedsRoom(long by) => Node.Memory.LogExcess > by && _memory.Log + _memory.Pinned > Node.LogShare;

    /// <summary>Whether this follower has memory for a leader's entries. It exceeds its budget until the leader stops the writes.</summary>
    internal bool HasMemoryFor(RaftMessage request)
    {
        NodeMemory memory = Node.Memory;
        if (Replica.Maintenance.HasMoreRunsThan(MostRunsOfFollower)) return false;
        if (!memory.HasBudget) return true;
        // Only committed entries are withheld. The group has stored them elsewhere, so deletions never wait behind them for a majority.
        WithholdsEntries = request.Entries[^1].Index <= request.Commit && ExceedsHeap(request.Entries);
        return !WithholdsEntries && !(Node.SnapshotsUnderWay > 0 && LogExceedsRoom(by: memory.LeastLogBytes));
    }

    // Entries take memory in the log, and again as data.
    private bool ExceedsHeap(LogEntry[] entries) =>
        Node.Memory.UsedBytes - Node.Memory.EvictableBytes + Core.PendingBytes + (2L * Replica.SizeOf(entries))
            > Node.Memory.UsableHeapBytes
        && AddsData(entries);

    private bool AddsData(LogEntry[] entries) =>
        Array.Exists(entries, entry => entry.Kind == EntryKind.Command && Machine.GrowthOf(entry.Payload).Bytes > 0);

    /// <summary>Refuses a leader's snapshot that cannot fit beside the current data, which stays until the new one is loaded.</summary>
    internal void RequireMemoryFor(long snapshotBytes)
    {
        NodeMemory memory = Node.Memory;
        if (memory.UsedBytes + snapshotBytes <= memory.HeapBytes) return;
        throw new InsufficientMemoryException(
            $"The leader's snapshot of {NodeMemory.Mebibytes(snapshotBytes)} does not fit beside the node's "
            + $"{NodeMemory.Mebibytes(memory.UsedBytes)} into a heap of {NodeMemory.Mebibytes(memory.HeapBytes)}. "
            + "Give the node more memory, or remove this replica.");
    }

    /// <summary>Drops entries before the last snapshot that were kept for followers.</summary>
    /// <param name="keptBytes">The memory that they may keep.</param>
    internal void TrimLog(long keptBytes)
    {
        if (Replica.Failure is not null || Core.Snapshot is not { } snapshot || snapshot.Index == _trimmedAt) return;
        LogIndex index = _trimmedAt = snapshot.Index;
        while (index > Core.Log.BaseIndex && (keptBytes -= Core.Log[index].Size + EntryBytes) >= 0) index = index.Previous;
        Core.CompactLog(index);
        Measure();
    }
}
