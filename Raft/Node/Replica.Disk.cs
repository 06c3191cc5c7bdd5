namespace Quorleans.Raft.Node;

// A state machine with files (IDiskState): its use of the disk and of the cache.
internal sealed partial class Replica : IDiskHost
{
    private readonly IDiskState? _disk;
    private DiskUse _diskUse;
    private LogIndex _diskMeasuredAt;
    private bool _isDiskChanged = true;
    private bool _cannotEvict; // until the state changes

    /// <summary>The use of memory and files at the end of the replica's last turn; all zero for a state machine without files.</summary>
    internal ref readonly DiskUse DiskUse => ref _diskUse;

    /// <summary>The memory that evictions may free. A failed replica gives up its cache, too.</summary>
    internal long EvictableBytes => _cannotEvict ? 0 : _diskUse.CacheBytes - _diskUse.UnwrittenBytes;

    internal bool UsesFiles => _disk is { IsActive: true };

    void IDiskHost.DeleteAside(Action delete) => _node.DeleteAside(delete);

    /// <summary>Drops items from the cache.</summary>
    internal void Evict(long bytes)
    {
        // It stays set after an exception.
        _cannotEvict = true;
        if (!_disk!.Evict(bytes)) return;
        _isDiskChanged = true;
        MeasureDisk();
    }

    /// <summary>Makes the next <see cref="MeasureDisk"/> measure, even if no entry was applied.</summary>
    internal void NoteDiskChange() => _isDiskChanged = true;

    internal void MeasureDisk()
    {
        if (_disk is null || (!_isDiskChanged && _diskMeasuredAt == Core.Applied && _diskUse.IndexBytes == _disk.IndexBytes)) return;
        (_isDiskChanged, _diskMeasuredAt, _cannotEvict) = (false, Core.Applied, false);
        ReportDisk(_disk.Measure());
    }

    internal void ReportDisk(DiskUse now)
    {
        // A failed replica writes no checkpoint, so its changes must not make the node ask for one.
        if (Failure is not null) now = now with { ChangedBytes = 0 };
        _node.Memory.ChangeCache(_diskUse, now);
        _diskUse = now;
    }
}
