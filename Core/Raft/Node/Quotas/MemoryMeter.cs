namespace Quorleans.Raft.Node;

/// <summary>Measures the memory of a replica's state and log, and keeps its part of the node's sums up to date.</summary>
internal sealed class MemoryMeter(RaftCore core, IStateMachine machine, ReplicaHealth health, DiskMeter meter, NodeMemory memory)
{
    // The array of an entry's payload and its slot in the log, beyond LogEntry.Overhead.
    private const long EntryBytes = 64;

    private readonly Queue<(LogIndex Index, long Bytes)> _claims = new();
    private ReplicaMemory _use;
    private long _claimed;
    private long _allowanceAtTrim;
    private LogIndex? _measuredAt;
    private LogIndex _recoveredTo, _trimmedAt;

    /// <summary>The memory of the log, and of the old values that snapshots and captures keep.</summary>
    internal long LogAndPinnedBytes => _use.Log + _use.Pinned;

    /// <summary>The memory of the entries that a snapshot would free.</summary>
    internal long AppliedLogBytes => health.Failure is null ? _use.Log - PendingLogBytes : 0;

    /// <summary>The memory of the entries that are not applied yet.</summary>
    internal long PendingLogBytes => core.PendingBytes + (core.PendingEntries * EntryBytes);

    /// <summary>Updates the replica's part of the node's sums.</summary>
    internal void Measure()
    {
        meter.Measure();
        if (!memory.HasBudget) return;
        while (_claims.TryPeek(out (LogIndex Index, long Bytes) claim) && (claim.Index <= core.Applied || core.Role != RaftRole.Leader))
            _claimed -= _claims.Dequeue().Bytes;
        bool hasChanged = _measuredAt != core.Applied;
        if (_measuredAt is null) _recoveredTo = core.Log.LastIndex;
        bool isRecovering = _measuredAt is null || _measuredAt.Value < _recoveredTo;
        _measuredAt = core.Applied;
        long pinned = hasChanged || _use.Pinned + _use.CachePinned > 0 || meter.Use.IsPartial ? machine.PinnedBytes : 0;
        ReplicaMemory now = new(
            hasChanged ? machine.MemoryBytes : _use.Data,
            core.Log.Bytes + ((core.Log.LastIndex - core.Log.BaseIndex) * EntryBytes),
            meter.UsesFiles ? 0 : pinned,
            _claimed,
            meter.UsesFiles ? pinned : 0);
        Report(now, isRecovering);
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

    internal void DropClaims() => Report(_use with { Claimed = 0 });

    /// <summary>Takes a removed replica out of the node's sums.</summary>
    internal void Release()
    {
        Report(default);
        meter.Report(default);
    }

    /// <summary>Drops entries before the last snapshot that were kept for followers.</summary>
    /// <param name="keptBytes">The memory that they may keep.</param>
    internal void TrimLog(long keptBytes)
    {
        if (health.Failure is not null || core.Snapshot is not { } snapshot) return;
        // A smaller share of the heap is a reason to trim the same entries again.
        if (snapshot.Index == _trimmedAt && memory.Allowance.Bytes >= _allowanceAtTrim) return;
        _allowanceAtTrim = memory.Allowance.Bytes;
        LogIndex index = _trimmedAt = snapshot.Index;
        while (index > core.Log.BaseIndex && (keptBytes -= core.Log[index].Size + EntryBytes) >= 0) index = index.Previous;
        core.CompactLog(index);
        Measure();
    }

    private void Report(in ReplicaMemory now, bool isRecovering = false)
    {
        memory.Change(_use, now, isRecovering);
        _use = now;
    }
}
