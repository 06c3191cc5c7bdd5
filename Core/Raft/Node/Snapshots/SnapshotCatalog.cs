using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>A replica's snapshot files, and the log's reference to the newest one.</summary>
/// <param name="store">The node's snapshot files.</param>
/// <param name="log">The node's log.</param>
/// <param name="group">The replica's part of the log.</param>
/// <param name="io">Runs deletions.</param>
internal sealed class SnapshotCatalog(SnapshotStore store, WriteAheadLog log, LogGroup group, IBackgroundIo io)
{
    private readonly List<SnapshotFile> _snapshots = [];
    private string? _stagedFile;
    private ISnapshotFiles? _stagedFiles;

    internal GroupId Group => group.Id;

    /// <summary>The snapshots, oldest first. The log refers to the last one.</summary>
    internal IReadOnlyList<SnapshotFile> Snapshots => _snapshots;

    /// <summary>The length of the newest snapshot.</summary>
    internal long NewestBytes { get; private set; }

    /// <summary>The bytes of the log after the newest snapshot.</summary>
    internal long LogBytes => group.LiveBytes;

    /// <summary>Whether a replaced snapshot still takes space.</summary>
    internal bool HasOldFiles => _snapshots.Count > 1;

    /// <summary>The files that the newest snapshot names, or null.</summary>
    internal ISnapshotFiles? NewestFiles => _snapshots is [.., var last] ? last.Files : null;

    /// <summary>The files that the replica's snapshots name.</summary>
    internal IEnumerable<ISnapshotFiles> AllFiles => _snapshots.Select(static file => file.Files).OfType<ISnapshotFiles>();

    /// <summary>Whether a snapshot is installed, and the log does not name it yet.</summary>
    internal bool HasStaged => _stagedFile is not null;

    /// <summary>Whether such a snapshot names files.</summary>
    internal bool HasStagedFiles => _stagedFiles is not null;

    /// <summary>Creates a snapshot's file. May be called on any thread, like the next four methods.</summary>
    internal SnapshotWriter Create(SnapshotMetadata snapshot) => store.Create(Group, snapshot);

    internal SnapshotReceiver Receive(SnapshotMetadata snapshot, long bytes) => store.Receive(Group, snapshot, bytes);

    internal CheckpointReceiver ReceiveCheckpoint(IDiskState disk) => new(store, Group, disk, Delete);

    internal SnapshotReader Open(string file, bool verify) => store.Open(file, verify);

    internal void Delete(string file) => io.DeleteAside(() => store.Delete(file));

    /// <summary>Finds a snapshot of an index: the one with the given name, or else the newest.</summary>
    internal SnapshotFile? Find(LogIndex index, string? name) =>
        _snapshots.Find(known => known.Index == index && known.Name == name) ?? _snapshots.FindLast(known => known.Index == index);

    /// <summary>Records the snapshot from which the replica has started.</summary>
    internal void AddRecovered(SnapshotFile file, long bytes)
    {
        _snapshots.Add(file);
        NewestBytes = bytes;
    }

    /// <summary>Adds a snapshot that the replica has written, and lets the log refer to it.</summary>
    internal void AddTaken(SnapshotMetadata snapshot, string file, ISnapshotFiles? files, long bytes)
    {
        NewestBytes = bytes;
        Add(snapshot, file, files, replacesLog: false);
    }

    /// <summary>Keeps an installed snapshot until the core's output tells the log about it.</summary>
    internal void Stage(string file, ISnapshotFiles? files, long bytes) => (_stagedFile, _stagedFiles, NewestBytes) = (file, files, bytes);

    /// <summary>Adds the staged snapshot, and lets the log refer to it.</summary>
    internal void AddStaged(SnapshotMetadata snapshot, bool keepsLog)
    {
        string file =
            _stagedFile ?? throw new InvariantViolationException($"Snapshot {snapshot.Index} is to be installed, but has no file.");
        Add(snapshot, file, _stagedFiles, replacesLog: !keepsLog);
        (_stagedFile, _stagedFiles) = (null, null);
    }

    /// <summary>Whether the log durably refers to a newer snapshot, so that a restart does not need this one.</summary>
    internal bool IsReplacedDurably(SnapshotFile file) => file.ReplacedBy is { } batch && batch <= log.DurableSequence;

    /// <summary>Deletes one of <see cref="Snapshots"/>.</summary>
    internal void RemoveAt(int position)
    {
        SnapshotFile file = _snapshots[position];
        _snapshots.RemoveAt(position);
        Delete(file.Name);
        file.Files?.Dispose();
    }

    /// <summary>Deletes the snapshots of a removed replica.</summary>
    internal void RemoveAll()
    {
        foreach (SnapshotFile file in _snapshots) Delete(file.Name);
        foreach (SnapshotFile file in _snapshots) file.Files?.Dispose();
        _snapshots.Clear();
        _stagedFiles?.Dispose();
    }

    private void Add(SnapshotMetadata snapshot, string file, ISnapshotFiles? files, bool replacesLog)
    {
        log.SnapshotTaken(group, snapshot, file, installed: replacesLog);
        foreach (SnapshotFile old in _snapshots) old.ReplacedBy ??= log.PendingSequence;
        _snapshots.Add(new SnapshotFile(snapshot.Index, file, files));
    }
}
