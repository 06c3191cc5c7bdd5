namespace Quorleans.Raft.Node;

// The replica's use of the node's memory budget. Only the admission of entries depends on it: committed entries are always applied.
internal sealed partial class Replica
{
    /// <summary>The usual upper limit of a command's growth, as a multiple of its size. Tiny keys reach it.</summary>
    internal const long MostGrowth = 8;

    // The array of an entry's payload and its slot in the log, beyond LogEntry.Overhead.
    private const long EntryBytes = 64;
    private const string MemoryRemedy = "Reads and deletions still work. Delete keys, or give the node more memory.";

    private readonly Queue<(LogIndex Index, long Bytes)> _claims = new();
    private ReplicaMemory _memory;
    private long _claimed;
    private LogIndex? _measuredAt;
    private LogIndex _recoveredTo, _trimmedAt;
    private bool _isShortOfMemory; // the node has asked for a snapshot
    private bool _withholdsEntries;

    /// <summary>The memory of the entries that a snapshot would free.</summary>
    internal long AppliedLogBytes => Failure is null ? _memory.Log - Core.PendingBytes - (Core.PendingEntries * EntryBytes) : 0;

    /// <summary>Updates the replica's part of the node's sums.</summary>
    internal void Measure()
    {
        MeasureDisk();
        if (!_node.Memory.HasBudget) return;
        while (_claims.TryPeek(out (LogIndex Index, long Bytes) claim) && (claim.Index <= Core.Applied || Core.Role != RaftRole.Leader))
            _claimed -= _claims.Dequeue().Bytes;
        bool hasChanged = _measuredAt != Core.Applied;
        if (_measuredAt is null) _recoveredTo = Core.Log.LastIndex;
        bool isRecovering = _measuredAt is null || _measuredAt.Value < _recoveredTo;
        _measuredAt = Core.Applied;
        long pinned = hasChanged || _memory.Pinned + _memory.CachePinned > 0 || _diskUse.IsPartial ? Machine.PinnedBytes : 0;
        ReplicaMemory now = new(
            hasChanged ? Machine.MemoryBytes : _memory.Data,
            Core.Log.Bytes + ((Core.Log.LastIndex - Core.Log.BaseIndex) * EntryBytes),
            UsesFiles ? 0 : pinned,
            _claimed,
            UsesFiles ? pinned : 0);
        Report(now, isRecovering);
    }

    /// <summary>Takes a removed replica out of the node's sums.</summary>
    internal void ReleaseMemory()
    {
        Report(default);
        ReportDisk(default);
    }

    private void Report(in ReplicaMemory now, bool isRecovering = false)
    {
        _node.Memory.Change(_memory, now, isRecovering);
        _memory = now;
    }

    /// <summary>Checks a proposal against the budget, and answers it if it is refused.</summary>
    /// <param name="proposal">The proposal.</param>
    /// <param name="isUrgent">Whether it only deletes, or belongs to the cluster itself.</param>
    /// <param name="claim">The bytes by which it may make the data grow.</param>
    private bool TryAdmit(Proposal proposal, bool isUrgent, out long claim)
    {
        NodeMemory memory = _node.Memory;
        claim = 0;
        if (!isUrgent && UsesFiles && (memory.AwaitsCheckpoints || HasMoreRunsThan(MostRunsOfLeader)))
        {
            RefuseAsBusy(proposal, Writes, memory.AwaitsCheckpoints ? WhyLogExceedsRoom : MergesAreSlow);
            return false;
        }

        if (!memory.HasBudget || (isUrgent && !proposal.IsUrgent)) return true;
        if (!isUrgent && LogExceedsRoom(by: 0))
        {
            RefuseAsBusy(proposal, Writes, WhyLogExceedsRoom);
            return false;
        }

        string? follower = FindFullFollower();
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
            RefuseAsBusy(proposal, Writes, $"Writes in progress may use up the memory budget: {memory.Describe()}.");
        else return true;
        return false;
    }

    /// <summary>
    /// Refuses a transaction whose stored values exceed the budget. Once committed, it would exhaust the heap again at each replay.
    /// </summary>
    /// <returns>False if the write can be proposed now. Otherwise it was answered, or waits for the lengths of its values.</returns>
    private bool TryWeigh(Proposal proposal)
    {
        NodeMemory memory = _node.Memory;
        if (!_diskUse.IsPartial || !memory.HasBudget) return false;
        (long least, long most) = _disk!.WeighValues(proposal.Payload);
        if (least > memory.DataLimitBytes)
        {
            string cause = $"a transaction needs {NodeMemory.Mebibytes(least)} of stored values at once, "
                + $"and the memory budget of node {_node.Options.Node} allows {NodeMemory.Mebibytes(memory.DataLimitBytes)}";
            RefuseAsFull(proposal, cause, "Split the transaction, or give the nodes more memory.");
            return true;
        }

        if (most <= memory.DataLimitBytes || _disk.Prefetch(proposal.Payload, FetchPurpose.Ahead) is not { } fetch) return false;
        new PendingFetch(this, fetch) { Proposal = proposal }.Start();
        return true;
    }

    /// <summary>Counts an accepted proposal until it is applied.</summary>
    private void Claim(LogIndex index, long bytes)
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
        _node.Memory.CountRefusal();
        proposal.SetResult(Answer(OutcomeStatus.DiskFull, error: $"{MemoryRefusal.Prefix}{cause}. {remedy}"));
    }

    // A group below its share continues, so that a group without a majority cannot block the others with its pending entries.
    private bool LogExceedsRoom(long by) => _node.Memory.LogExcess > by && _memory.Log + _memory.Pinned > _node.LogShare;

    private string WhyLogExceedsRoom => _snapshotFailure is not null
        ? WhyLogIsTooLong
        : $"Recent writes fill the memory budget of node {_node.Options.Node} until a snapshot or a backup in progress has ended.";

    /// <summary>Whether this follower has memory for a leader's entries. It exceeds its budget until the leader stops the writes.</summary>
    private bool HasMemoryFor(RaftMessage request)
    {
        NodeMemory memory = _node.Memory;
        if (HasMoreRunsThan(MostRunsOfFollower)) return false;
        if (!memory.HasBudget) return true;
        // Only committed entries are withheld. The group has stored them elsewhere, so deletions never wait behind them for a majority.
        _withholdsEntries = request.Entries[^1].Index <= request.Commit && ExceedsHeap(request.Entries);
        return !_withholdsEntries && !(_node.SnapshotsUnderWay > 0 && LogExceedsRoom(by: memory.LeastLogBytes));
    }

    // Entries take memory in the log, and again as data.
    private bool ExceedsHeap(LogEntry[] entries) =>
        _node.Memory.UsedBytes - _node.Memory.EvictableBytes + Core.PendingBytes + (2L * SizeOf(entries)) > _node.Memory.UsableHeapBytes
        && AddsData(entries);

    private bool AddsData(LogEntry[] entries) =>
        Array.Exists(entries, entry => entry.Kind == EntryKind.Command && Machine.GrowthOf(entry.Payload).Bytes > 0);

    /// <summary>Refuses a leader's snapshot that cannot fit beside the current data, which stays until the new one is loaded.</summary>
    private void RequireMemoryFor(long snapshotBytes)
    {
        NodeMemory memory = _node.Memory;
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
        if (Failure is not null || Core.Snapshot is not { } snapshot || snapshot.Index == _trimmedAt) return;
        LogIndex index = _trimmedAt = snapshot.Index;
        while (index > Core.Log.BaseIndex && (keptBytes -= Core.Log[index].Size + EntryBytes) >= 0) index = index.Previous;
        Core.CompactLog(index);
        Measure();
    }

    /// <summary>Takes a snapshot soon, to drop the log's entries from memory.</summary>
    /// <returns>False if one is requested or being written already.</returns>
    internal bool RequestSnapshot()
    {
        if (_snapshotBusy || _isShortOfMemory) return false;
        _isShortOfMemory = true;
        return true;
    }
}
