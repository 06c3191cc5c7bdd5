namespace Quorleans.Raft.Node;

/// <summary>Measures the files and the cache of a state machine, and keeps the replica's part of the node's cache up to date.</summary>
/// <param name="core">The replica's core.</param>
/// <param name="disk">The state machine's files; null if it has none.</param>
/// <param name="health">The replica's health.</param>
/// <param name="memory">The node's memory.</param>
internal sealed class DiskMeter(RaftCore core, IDiskState? disk, ReplicaHealth health, NodeMemory memory)
{
    private DiskUse _use;
    private LogIndex _measuredAt;
    private bool _isChanged = true;
    private bool _cannotEvict; // until the state changes

    /// <summary>The use of memory and files at the end of the replica's last turn; all zero for a state machine without files.</summary>
    internal ref readonly DiskUse Use => ref _use;

    /// <summary>The memory that evictions may free. A failed replica gives up its cache, too.</summary>
    internal long EvictableBytes => _cannotEvict ? 0 : _use.CacheBytes - _use.UnwrittenBytes;

    internal bool UsesFiles => disk is { IsActive: true };

    /// <summary>Drops items from the cache.</summary>
    internal void Evict(long bytes)
    {
        // It stays set after an exception.
        _cannotEvict = true;
        if (!disk!.Evict(bytes)) return;
        _isChanged = true;
        Measure();
    }

    /// <summary>Makes the next <see cref="Measure"/> measure, even if no entry was applied.</summary>
    internal void NoteChange() => _isChanged = true;

    internal void Measure()
    {
        if (disk is null || (!_isChanged && _measuredAt == core.Applied && _use.IndexBytes == disk.IndexBytes)) return;
        (_isChanged, _measuredAt, _cannotEvict) = (false, core.Applied, false);
        Report(disk.Measure());
    }

    /// <summary>Replaces the replica's part of the node's sums.</summary>
    internal void Report(DiskUse now)
    {
        // A failed replica writes no checkpoint, so its changes must not make the node ask for one.
        if (health.Failure is not null) now = now with { ChangedBytes = 0 };
        memory.ChangeCache(_use, now);
        _use = now;
    }
}
