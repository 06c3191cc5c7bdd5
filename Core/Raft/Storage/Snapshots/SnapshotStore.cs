using System.ComponentModel;
using System.Globalization;

namespace Quorleans.Raft.Storage;

/// <summary>
/// A node's snapshot files. A file gets its name when it is complete and durable. Only then the log refers to it
/// (<see cref="WriteAheadLog.SnapshotTaken"/>), so the log never refers to a missing snapshot. Thread-safe, except that a writer, reader or receiver
/// is for one thread at a time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotStore
{
    /// <summary>The newest snapshot format that this program supports, and the one that it writes.</summary>
    public const int Format = SnapshotFormat.Format;

    private const string Prefix = "snapshot-", Suffix = ".snap", TemporarySuffix = ".tmp";
    private readonly IDisk _disk;
    private long _ordinal;

    /// <summary>Opens the snapshots in a node's directory.</summary>
    /// <param name="disk">The directory.</param>
    /// <exception cref="DiskException">It cannot be listed.</exception>
    public SnapshotStore(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        _disk = disk;
        foreach (string name in disk.List()) _ordinal = Math.Max(_ordinal, OrdinalOf(name));
    }

    /// <summary>The maximum size of a chunk of <see cref="SnapshotReader.ReadChunk"/> in bytes.</summary>
    public const int MaximumChunkBytes = 1 << 20;

    /// <summary>Begins a snapshot of this node's own state.</summary>
    /// <param name="group">The group.</param>
    /// <param name="metadata">The snapshot's metadata.</param>
    /// <exception cref="DiskException">The file cannot be written.</exception>
    public SnapshotWriter Create(GroupId group, SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        string name = Name(group, metadata);
        return new SnapshotWriter(_disk, _disk.Create(name + TemporarySuffix), name, group, metadata);
    }

    /// <summary>Begins to receive a snapshot from another node.</summary>
    /// <param name="group">The group.</param>
    /// <param name="metadata">The snapshot's metadata, as announced by the leader.</param>
    /// <exception cref="DiskException">The file cannot be written.</exception>
    public SnapshotReceiver Receive(GroupId group, SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        string name = Name(group, metadata);
        return new SnapshotReceiver(_disk, _disk.Create(name + TemporarySuffix), name, group, metadata);
    }

    /// <summary>Begins to receive a snapshot of a known size.</summary>
    /// <exception cref="DiskFullException">The disk has not enough space for it. No file was created.</exception>
    internal SnapshotReceiver Receive(GroupId group, SnapshotMetadata metadata, long bytes)
    {
        long available = _disk.AvailableBytes;
        return bytes <= available
            ? Receive(group, metadata)
            : throw new DiskFullException($"'{_disk.Path}' has {available:N0} bytes left, and the leader's snapshot of {group} has {bytes:N0} bytes.");
    }

    /// <summary>Opens a snapshot.</summary>
    /// <param name="file">Its name in the log's record.</param>
    /// <param name="verify">Whether to read and check the whole file now; otherwise blocks are checked when they are read.</param>
    /// <exception cref="SnapshotCorruptException">The file is damaged.</exception>
    /// <exception cref="DiskException">The file does not exist or cannot be read.</exception>
    public SnapshotReader Open(string file, bool verify = true)
    {
        SnapshotReader reader = new(_disk.Open(file));
        try
        {
            if (verify) reader.Verify();
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Deletes a snapshot, if it exists. The log must durably refer to another one. Open readers remain usable.</summary>
    /// <param name="file">Its name.</param>
    public void Delete(string file) => _disk.Delete(file);

    /// <summary>Whether a file is a complete snapshot, by its name.</summary>
    internal static bool IsSnapshot(string file) =>
        file.StartsWith(Prefix, StringComparison.Ordinal) && file.EndsWith(Suffix, StringComparison.Ordinal);

    /// <summary>Deletes all snapshots and incomplete files to which the log does not refer. Call it before a snapshot is written.</summary>
    /// <param name="referenced">The names in <see cref="LogRecovery.Groups"/>.</param>
    public void DeleteUnreferenced(IEnumerable<string> referenced)
    {
        HashSet<string> kept = new(referenced, StringComparer.Ordinal);
        foreach (string name in _disk.List())
        {
            if (!name.StartsWith(Prefix, StringComparison.Ordinal) || kept.Contains(name)) continue;
            if (name.EndsWith(Suffix, StringComparison.Ordinal) || name.EndsWith(TemporarySuffix, StringComparison.Ordinal)) _disk.Delete(name);
        }
    }

    /// <summary>
    /// Returns a unique name, also for an own and a received snapshot of the same index. Otherwise the deletion of an old snapshot could delete
    /// another one.
    /// </summary>
    private string Name(GroupId group, SnapshotMetadata metadata) => string.Create(CultureInfo.InvariantCulture,
        $"{Prefix}{group.Name}-{group.Incarnation}-{metadata.Index.Value}-{metadata.Term.Value}-{Interlocked.Increment(ref _ordinal)}{Suffix}");

    private static long OrdinalOf(string name)
    {
        int end = name.IndexOf(Suffix, StringComparison.Ordinal);
        if (end < 0 || !name.StartsWith(Prefix, StringComparison.Ordinal)) return 0;
        int begin = name.LastIndexOf('-', end) + 1;
        return long.TryParse(name.AsSpan(begin, end - begin), NumberStyles.None, CultureInfo.InvariantCulture, out long ordinal) ? ordinal : 0;
    }
}
