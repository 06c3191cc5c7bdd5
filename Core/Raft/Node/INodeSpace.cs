namespace Quorleans.Raft.Node;

/// <summary>The space on a node's disk, which its log and the files of all its replicas share.</summary>
internal interface INodeSpace
{
    /// <summary>The free bytes at the last check.</summary>
    long AvailableBytes { get; }

    /// <summary>The reserve: the bytes that must stay free for the next snapshot and for merges.</summary>
    long ReservedBytes { get; }

    /// <summary>Whether the log has no space for another segment.</summary>
    bool IsLogFull { get; }

    /// <summary>Whether the free space is only a few times the reserve.</summary>
    bool HasLittleSpace { get; }

    /// <summary>Whether the log is full or the reserve is gone. Transfers, repairs and the scrub then must not hold disk space.</summary>
    bool IsShortOfSpace { get; }

    /// <summary>Whether checkpoints and merges should free whatever space they can. True whenever the node reports a full disk.</summary>
    bool WantsSpace { get; }

    /// <summary>Whether a snapshot, or a deletion of files, may soon free space on a full disk. Clients should then retry.</summary>
    bool MakesSpace { get; }

    /// <summary>The error for a client whose write has no space.</summary>
    string DiskFullMessage { get; }

    /// <summary>Asks the disk for its free bytes.</summary>
    long Measure();

    /// <summary>Updates the free space and the reserve, because files have changed.</summary>
    void UpdateReserve();

    /// <summary>
    /// Whether the node has files to merge, and the disk has less than the reserve. If so, it asks the disk again once in a tick, because
    /// other programs free space, too.
    /// </summary>
    bool StillLacksReserve();

    /// <summary>The space for the largest next checkpoint of a replica with files.</summary>
    long LargestCheckpoint();
}
