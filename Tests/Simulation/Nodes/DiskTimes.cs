namespace Quorleans.Simulation;

/// <summary>How long a node's disk takes. May be changed while the node runs: slow and hung disks.</summary>
public sealed class DiskTimes
{
    /// <summary>The duration of a write to the log's end, in microseconds.</summary>
    public long WriteUs { get; set; } = 20;

    /// <summary>The duration of a sync, in microseconds.</summary>
    public long SyncUs { get; set; } = 100;

    /// <summary>The duration of work with snapshots and whole segments, in microseconds.</summary>
    public long AsideUs { get; set; } = 500;

    /// <summary>The longest duration of a read of items, in microseconds. Reads take random times, so they overtake each other.</summary>
    public long ReadUs { get; set; } = 300;

    /// <summary>The time that each read of items takes in addition, in microseconds.</summary>
    public long LeastReadUs { get; set; }

    /// <summary>Until when no read of items ends, in microseconds of the world's time. The log works.</summary>
    public long ReadsHangUntilUs { get; set; }

    /// <summary>Until when no checkpoint, snapshot or merge ends, in microseconds of the world's time. The log works.</summary>
    public long FilesHangUntilUs { get; set; }

    /// <summary>The time that a merge takes in addition to other work with files, in microseconds.</summary>
    public long MergeUs { get; set; }

    /// <summary>Until when nothing ends, in microseconds of the world's time: the disk hangs.</summary>
    public long HangsUntilUs { get; set; }
}
