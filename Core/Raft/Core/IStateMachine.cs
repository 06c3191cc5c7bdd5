namespace Quorleans.Raft;

/// <summary>
/// A replicated state machine (paper §2). It must be deterministic: no clock, task, thread, I/O or unordered iteration. The driver calls one method at a time,
/// except for methods that say otherwise.
/// </summary>
public interface IStateMachine
{
    /// <summary>Applies a committed command. Called once for each <see cref="EntryKind.Command"/> entry, in log order.</summary>
    /// <param name="entry">The entry. The leader that accepted it has checked its payload with <see cref="Validate"/>.</param>
    /// <param name="wantResult">False on replicas without a waiting caller, which need no result.</param>
    /// <returns>The encoded result, or empty if none is wanted.</returns>
    ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult);

    /// <summary>Answers a read from the current state, without changing it.</summary>
    /// <param name="request">The encoded request, already checked with <see cref="Validate"/>.</param>
    /// <returns>The encoded answer.</returns>
    ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request);

    /// <summary>
    /// Prepares a long read, such as a scan, to run on another thread. Without an implementation, <see cref="Query"/> answers every read, which
    /// blocks all groups of the node meanwhile.
    /// </summary>
    /// <param name="request">The encoded request, already checked by <see cref="Validate"/>.</param>
    /// <returns>A function that reads the state of this moment, on any thread, whatever is applied before it runs; or null to use
    /// <see cref="Query"/>.</returns>
    Func<ReadOnlyMemory<byte>>? Detach(ReadOnlyMemory<byte> request) => null;

    /// <summary>
    /// The log time at which the state machine next needs an entry, because a part of its state depends on time. The leader then proposes
    /// <see cref="PassTime"/>, even in an idle group. Null if nothing depends on time.
    /// </summary>
    LogTime? Alarm => null;

    /// <summary>Creates the command that tells the state machine how much time has passed.</summary>
    /// <param name="since">The log time at which the leader began to measure: its last such command, or its election.</param>
    /// <param name="elapsedMs">The time that its clock has measured since then. Log time may have advanced further, because it can be set forward.</param>
    ReadOnlyMemory<byte> PassTime(LogTime since, long elapsedMs) => throw new NotSupportedException();

    /// <summary>
    /// Whether a command only deletes. A full disk still accepts such commands, because they free space. May be called on any thread.
    /// </summary>
    /// <param name="payload">A command that <see cref="Validate"/> has checked.</param>
    bool FreesSpace(ReadOnlyMemory<byte> payload) => false;

    /// <summary>
    /// Whether replicas store a command even if their disks are almost full. The leader accepts such commands then, and later ones wait until a majority has stored them.
    /// </summary>
    /// <param name="payload">A command that <see cref="Validate"/> has checked.</param>
    bool IsUrgent(ReadOnlyMemory<byte> payload) => FreesSpace(payload);

    /// <summary>
    /// An estimate of the state's memory in bytes, for the node's memory budget. It is read often and may differ between replicas.
    /// </summary>
    long MemoryBytes => 0;

    /// <summary>An estimate of the memory that only undisposed views of earlier states keep in use, in bytes.</summary>
    long PinnedBytes => 0;

    /// <summary>Estimates what a command would add to <see cref="MemoryBytes"/>. A full node refuses commands that add something.</summary>
    /// <param name="payload">A command that <see cref="Validate"/> has checked.</param>
    MemoryGrowth GrowthOf(ReadOnlyMemory<byte> payload) => default;

    /// <summary>Estimates the most that a log adds to <see cref="MemoryBytes"/>. A node whose heap is too small does not start.</summary>
    /// <param name="entries">The entries after the current state, in order.</param>
    long GrowthOfLog(IReadOnlyList<LogEntry> entries) => 0;

    /// <summary>The part of the state that is in files beside the snapshots; null if there is none.</summary>
    internal IDiskState? Disk => null;

    /// <summary>Checks a client's request before it is logged. May be called on any thread, concurrently with all other methods.</summary>
    /// <param name="payload">A command for <see cref="Apply"/>, or a request for <see cref="Query"/>.</param>
    /// <param name="isQuery">Whether it is a request for <see cref="Query"/>.</param>
    /// <returns>Null if the payload is well-formed and within the limits; otherwise the error message.</returns>
    string? Validate(ReadOnlyMemory<byte> payload, bool isQuery);

    /// <summary>Captures the current state in constant time. Later changes do not affect the view.</summary>
    /// <returns>The view, which another thread may write out while this state machine continues.</returns>
    ISnapshotView Capture();

    /// <summary>Reads a snapshot into memory without changing this state machine. May run on another thread, concurrently with all other methods.</summary>
    /// <param name="source">The output of <see cref="ISnapshotView.WriteTo"/>.</param>
    /// <returns>The state, for <see cref="Install"/>.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a snapshot of this state machine, or have a newer format.</exception>
    object Load(Stream source, CancellationToken cancellationToken);

    /// <summary>Replaces the whole state in constant time.</summary>
    /// <param name="loaded">The result of <see cref="Load"/>.</param>
    void Install(object loaded);
}

/// <summary>An immutable view of a state machine, from which a snapshot is written.</summary>
public interface ISnapshotView : IDisposable
{
    /// <summary>Writes the snapshot. Called once, on any thread.</summary>
    /// <param name="destination">The destination. The caller buffers, adds checksums and syncs.</param>
    /// <param name="cancellationToken">Cancels the write; the caller then deletes the incomplete snapshot.</param>
    void WriteTo(Stream destination, CancellationToken cancellationToken);
}
