namespace Quorleans.Raft;

/// <summary>
/// The part of a state machine that lives in files beside its snapshots. The state in memory is a cache of these files and of the changes
/// since the last checkpoint. A snapshot is then a small manifest that names the files. The node's loop calls all members, except those
/// that say otherwise, and none of these calls reads or writes a file.
/// </summary>
internal interface IDiskState
{
    /// <summary>Whether the state machine uses files. Until then it keeps everything in memory and writes whole snapshots.</summary>
    bool IsActive { get; }

    /// <summary>The current <see cref="DiskUse.IndexBytes"/>, which reads on other threads change.</summary>
    long IndexBytes { get; }

    /// <summary>Its damaged parts.</summary>
    IDiskRepairs Repairs { get; }

    /// <summary>Connects the state to its replica. Called once, before the first entry is applied.</summary>
    void Start(IDiskHost host);

    /// <summary>Measures the use of memory and files. The time depends on the number of shards.</summary>
    DiskUse Measure();

    /// <summary>Whether a command copies data from another group.</summary>
    bool IsCopy(ReadOnlyMemory<byte> payload);

    /// <summary>Finds out what must be read before a command can be applied, or a read can be answered.</summary>
    /// <returns>Null if everything is in memory. Otherwise ask again after the fetch, and dispose it only afterwards.</returns>
    IFetch? Prefetch(ReadOnlyMemory<byte> payload, FetchPurpose purpose);

    /// <summary>Estimates the stored values that must be in memory at once for the largest transaction of a command.</summary>
    /// <returns>Bounds in bytes. They are equal after a fetch for <see cref="FetchPurpose.Ahead"/>, until it is disposed.</returns>
    (long Least, long Most) WeighValues(ReadOnlyMemory<byte> payload);

    /// <summary>Returns the next part of the state to load, if all of the state fits into memory.</summary>
    /// <param name="roomBytes">The free memory.</param>
    IFetch? Preload(long roomBytes);

    /// <summary>Drops some items from memory that the files contain. One call takes a fraction of a millisecond.</summary>
    /// <param name="bytes">The memory to free at most.</param>
    /// <returns>False if another call would free nothing.</returns>
    bool Evict(long bytes);

    /// <summary>Captures the changes since the last checkpoint. The previous checkpoint must have ended.</summary>
    /// <param name="index">The last applied entry.</param>
    /// <param name="mayRewrite">Whether it may write up to twice the changes, if that saves merges.</param>
    ICheckpoint BeginCheckpoint(LogIndex index, bool mayRewrite = false);

    /// <summary>Chooses the most urgent merge of files; null if none is due or possible.</summary>
    /// <param name="roomBytes">The disk space that it may use.</param>
    /// <param name="isSending">Whether a follower is catching up. It must receive again whatever is merged with older data.</param>
    /// <param name="isShortOfSpace">Whether to merge for small gains of space, too.</param>
    IMerge? BeginMerge(long roomBytes, bool isSending, bool isShortOfSpace = false);

    /// <summary>Returns to the files of the last checkpoint, which frees the outputs of later merges. No checkpoint may be open.</summary>
    /// <returns>False if there were no such merges.</returns>
    bool UndoMerges(ISnapshotFiles last);

    /// <summary>The number of parts that are scrubbed separately; at least 1.</summary>
    int ScrubParts { get; }

    /// <summary>Begins to check a part of the files; null if it has none.</summary>
    IScrub? BeginScrub(int part);

    /// <summary>Adds a reference to the files of the current state; null if it has none.</summary>
    ISnapshotFiles? RetainFiles();

    /// <summary>Reads a leader's manifest, and plans which of its files' bytes this replica needs. Called on another thread.</summary>
    /// <param name="manifest">The body of the leader's snapshot.</param>
    /// <param name="own">Files that this replica has, or null. They must stay referenced during the call.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    IIncomingFiles Receive(Stream manifest, ISnapshotFiles? own, CancellationToken cancellationToken);

    /// <summary>Releases the files of a loaded state that will not be installed. May be called on any thread.</summary>
    void Discard(object loaded);

    /// <summary>Releases the files of the current state, because the replica was removed.</summary>
    void Close();
}

/// <summary>The replica of an <see cref="IDiskState"/>. Thread-safe.</summary>
internal interface IDiskHost
{
    /// <summary>Runs a deletion of files on another thread.</summary>
    void DeleteAside(Action delete);

    /// <summary>Reports that a block of the replica's files cannot be read. Call it before the read throws.</summary>
    void OnDamaged(Exception reason);
}

/// <summary>The reason for a fetch.</summary>
internal enum FetchPurpose
{
    /// <summary>The command is the next one to apply.</summary>
    Apply,

    /// <summary>The command will probably be applied soon. The fetch leaves long values on disk.</summary>
    Ahead,

    /// <summary>The payload is a read.</summary>
    Query,

    /// <summary>The command is not logged yet. Cached keys of damaged parts are read, too, because a replay would need them.</summary>
    Verify,

    /// <summary>Like <see cref="Apply"/>, while a loss is accepted. A lost key gets the version that the command expects.</summary>
    Assume,
}

/// <summary>The memory and the files of an <see cref="IDiskState"/>.</summary>
/// <param name="CacheBytes">The memory of all items that are in memory. <see cref="IStateMachine.MemoryBytes"/> excludes it.</param>
/// <param name="UnwrittenBytes">The part of it that no file contains yet, and that cannot be evicted.</param>
/// <param name="ChangedBytes">The part of that which was changed since the last checkpoint began.</param>
/// <param name="ChangedKeys">The number of changed keys that no checkpoint has begun to write.</param>
/// <param name="IndexBytes">The memory of the files' cached indexes and blocks, which all replicas of the node share.</param>
/// <param name="FileBytes">The bytes of the current state in files.</param>
/// <param name="ObsoleteBytes">An estimate of the disk space that a checkpoint, and the merges after it, would free.</param>
/// <param name="MostRuns">The highest number of runs that a read of one key may have to examine.</param>
/// <param name="IsPartial">Whether some items are only in files.</param>
internal readonly record struct DiskUse(
    long CacheBytes, long UnwrittenBytes, long ChangedBytes, long ChangedKeys, long IndexBytes, long FileBytes, long ObsoleteBytes,
    int MostRuns, bool IsPartial)
{
    /// <summary>The used share of the fullest buffer that a checkpoint empties, apart from the cache. It may exceed 1.</summary>
    public double BufferFill { get; init; }

    /// <summary>The bytes of values that a replay would make from short entries, since the last checkpoint began.</summary>
    public long PatchedBytes { get; init; }

    /// <summary>The free disk space in bytes that merges need to free the space of any deleted items.</summary>
    public long MergeReserve { get; init; }
}
