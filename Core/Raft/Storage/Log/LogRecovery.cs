using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>The content of a log when it was opened.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogRecovery
{
    /// <summary>The live groups, by id. Empty if the log is corrupt, because then none of its data can be trusted.</summary>
    public required IReadOnlyList<RecoveredGroup> Groups { get; init; }

    /// <summary>The damage to durable bytes, or null.</summary>
    public LogCorruption? Corruption { get; init; }

    /// <summary>An incomplete batch that was never acknowledged, or null. It is removed, and no acknowledged write is lost.</summary>
    public TornBatch? Torn { get; init; }

    /// <summary>Whether the log has never been written to.</summary>
    public bool IsEmpty { get; init; }
}

/// <summary>A group as recovered from the log.</summary>
/// <param name="Log">Its handle in the reopened log, with its id, member, initial configuration, hard state and snapshot.</param>
/// <param name="Entries">The entries after the snapshot, without gaps.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RecoveredGroup(LogGroup Log, IReadOnlyList<LogEntry> Entries)
{
    /// <summary>The group.</summary>
    public GroupId Id => Log.Id;

    /// <summary>This node's member id in the group.</summary>
    public MemberId Self => Log.Self;

    /// <summary>The replica's initial configuration.</summary>
    public Membership Initial => Log.Initial;

    /// <summary>Its hard state.</summary>
    public HardState HardState => Log.HardState;

    /// <summary>Its snapshot, or null.</summary>
    public SnapshotMetadata? Snapshot => Log.Snapshot;

    /// <summary>The snapshot's file, or null.</summary>
    public string? SnapshotFile => Log.SnapshotFile;
}

/// <summary>Damage to durable bytes of a log.</summary>
/// <param name="File">The file's name.</param>
/// <param name="Offset">The position of the damaged batch.</param>
/// <param name="What">The error message.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LogCorruption(string File, long Offset, string What)
{
    /// <summary>The format of the file, if it is newer than this program supports; the file is then not damaged. Otherwise 0.</summary>
    public int NewerFormat { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{File} at offset {Offset}: {What}";
}

/// <summary>An incomplete batch at the end of a log, which was removed.</summary>
/// <param name="File">The file's name.</param>
/// <param name="Offset">Its position in the file.</param>
/// <param name="Sequence">Its sequence number.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TornBatch(string File, long Offset, long Sequence);

/// <summary>Reports that a batch became durable, or that the log's state changed.</summary>
/// <param name="DurableSequence">The last durable sequence number.</param>
/// <param name="Error">Null, or the reason why the log failed for good.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LogCompletion(long DurableSequence, DiskException? Error);

/// <summary>Entries that keep an old segment in use, and must be written again with <see cref="WriteAheadLog.Rewrite"/>.</summary>
/// <param name="Group">The group.</param>
/// <param name="First">The first index.</param>
/// <param name="Last">The last index.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Laggard(LogGroup Group, LogIndex First, LogIndex Last);
