namespace Quorleans.Chaos;

/// <summary>The kinds of faults.</summary>
internal enum FaultKind
{
    /// <summary><c>kill -9</c> of a process, and its start a while later.</summary>
    Kill,

    /// <summary><c>kill -9</c> of all processes that nothing else is done to, and their start.</summary>
    KillAll,

    /// <summary>SIGSTOP of a process for 3 to 20 s, and SIGCONT.</summary>
    Pause,

    /// <summary>SIGTERM of a process, and its start.</summary>
    Restart,

    /// <summary>The file system of a node's data is filled to its last byte, and emptied.</summary>
    DiskFull,

    /// <summary>Nothing passes between two nodes, a node and all others, or a node and the clients, for a while.</summary>
    Cut,

    /// <summary>The same in one direction only.</summary>
    CutOneWay,

    /// <summary>A group's leadership is handed to another node.</summary>
    Transfer,

    /// <summary>A group joins, leaves, or gets a shard.</summary>
    Shards,

    /// <summary>A group's replica is added, removed or replaced.</summary>
    Members,

    /// <summary>A MapReduce job.</summary>
    Job,

    /// <summary>SIGTERM of all processes of the application at once, and their start.</summary>
    StopAll,

    /// <summary><c>kill -9</c> of a process of the application, and its start with an empty data directory.</summary>
    LostDisk,

    /// <summary>The wall clock of a process of the application jumps forwards or backwards, and is corrected later.</summary>
    ClockJump,

    /// <summary>The reads and writes of a process of the application wait, for a while.</summary>
    DiskHang,

    /// <summary>The S3 server of the archive is paused, or killed and started again.</summary>
    Archive,

    /// <summary>The application gets more calls than it can handle, from clients that retry.</summary>
    Peak,
}
