using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>
/// A node's write-ahead log, which all its groups share. While one batch is written and synced, new records are added to the next one. The speed of the
/// disk therefore determines the size of the batches (group commit). One batch is in flight at a time. Only the owner's loop may use the log, except
/// <see cref="DurableSequence"/>, <see cref="State"/>, <see cref="Failure"/> and <see cref="Statistics"/>, which any thread may read.
/// <para>
/// The owner appends records, remembers <see cref="PendingSequence"/> for everything that waits for them, and calls <see cref="TryFlush"/>. After
/// <see cref="Completed"/> it releases everything up to <see cref="DurableSequence"/> and calls <see cref="TryFlush"/> again.
/// </para>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class WriteAheadLog : IDisposable
{
    /// <summary>The directory, for error messages.</summary>
    public string Path => _disk.Path;

    /// <summary>The newest log format that this program supports, and the one that it writes.</summary>
    public const int Format = BatchHeader.Format;

    private const int MaximumFileName = 200;
    private const int UrgentReserve = 2 * BatchBuffer.PageBytes; // a vote takes a page
    private readonly IDisk _disk;
    private readonly WalOptions _options;
    private readonly LogSalt _salt;
    private readonly ILogExecutor _executor;
    private readonly Dictionary<GroupId, LogGroup> _groups = [];
    private readonly List<LogGroup> _closedGroups = [];
    private readonly List<LogGroup> _touched = [];
    private BatchBuffer _building = new();
    private long _buildingLiveBytes;
    private int _nextGroup = 1;
    private bool _disposed;
    private volatile DiskException? _failure;
    private volatile LogCorruption? _corruption;

    private WriteAheadLog(IDisk disk, WalOptions options, ILogExecutor executor)
    {
        _disk = disk;
        _options = options;
        _salt = LogSalt.From(options.NodeId);
        _executor = executor;
        _work = new BatchWork(this);
        Statistics = new LogStatistics(options.Time);
    }

    /// <summary>
    /// Called when a batch is durable, when the log failed, and when space was prepared. The owner should then release everything that became
    /// durable, and call <see cref="TryFlush"/>. The executor's threads call it, possibly concurrently, so it should only wake the owner. Set it
    /// before the first record.
    /// </summary>
    public Action<LogCompletion>? Completed { get; set; }

    /// <summary>Counters and latencies.</summary>
    public LogStatistics Statistics { get; }

    /// <summary>The log's state.</summary>
    public LogState State =>
        _corruption is not null ? LogState.Corrupt
        : _failure is not null ? LogState.Failed
        : _disposed ? LogState.Closed
        : _isFull ? LogState.Full
        : LogState.Open;

    /// <summary>The reason why the log failed, or null.</summary>
    public DiskException? Failure => _failure;

    /// <summary>The damage that recovery found, or null.</summary>
    public LogCorruption? Corruption => _corruption;

    /// <summary>The sequence number of the batch being built. Its records are durable when <see cref="DurableSequence"/> reaches it.</summary>
    public long PendingSequence { get; private set; } = 1;

    /// <summary>Whether the batch being built has records.</summary>
    public bool HasPending => !_building.IsEmpty;

    /// <summary>The encoded bytes of the batch being built.</summary>
    public int PendingBytes => _building.Position - BatchHeader.Bytes;

    /// <summary>The sequence number of the last durable batch.</summary>
    public long DurableSequence => Volatile.Read(ref _durable);

    /// <summary>The groups in the log.</summary>
    public IReadOnlyCollection<LogGroup> Groups => _groups.Values;

    /// <summary>
    /// Whether entries may be accepted now: the log is usable, the pending batch is not too large, and the disk has space. Votes and terms may be
    /// written even if this returns false, because space is reserved for them.
    /// </summary>
    /// <param name="bytes">The entries' encoded size; about <see cref="LogEntry.Size"/> each.</param>
    /// <param name="isUrgent">Whether the entries may use the space that is reserved for deletions and for changes of the configuration.</param>
    /// <param name="claimed">The size of entries that were accepted, but not appended yet.</param>
    public bool CanAppend(int bytes, bool isUrgent = false, int claimed = 0) => MayGrow(bytes, claimed) && HasRoom(claimed + bytes, isUrgent);

    /// <summary>
    /// Like <see cref="CanAppend"/>, for entries that a leader has accepted on its own disk. They may use half of the space that clients' writes leave free. Otherwise a leader
    /// whose followers have slightly less space would hold entries that are never committed, and later deletions would wait for them.
    /// </summary>
    internal bool CanFollow(int bytes, int claimed) =>
        MayGrow(bytes, claimed) && HasRoom(claimed + bytes, usesLastSegment: true, Math.Max(UrgentReserve, _options.ReservedBytes / 2));

    private bool MayGrow(int bytes, int claimed) =>
        _corruption is null && _failure is null && !_disposed && (long)_building.Position + claimed + bytes <= _options.MaximumBatchBytes;

    /// <summary>
    /// Whether there is space for entries, in addition to the space reserved for votes and terms. Ignores the size of the pending batch.
    /// </summary>
    /// <param name="bytes">The entries' encoded size.</param>
    /// <param name="isUrgent">Like the parameter of <see cref="CanAppend"/>.</param>
    public bool HasRoom(int bytes, bool isUrgent = false) => HasRoom(bytes, isUrgent, isUrgent ? UrgentReserve : _options.ReservedBytes);

    private bool HasRoom(int bytes, bool usesLastSegment, int reserve)
    {
        if (_corruption is not null || _disposed) ThrowUnlessUsable();
        // Not an exception: a log that its caller believes to be open may fail at any time, on another thread.
        if (_failure is not null) return false;
        Harvest();
        long needed = BatchBuffer.Pad((long)_building.Position + bytes) + reserve;
        if (needed <= RoomLeft(usesLastSegment)) return true;
        // Votes follow the entries in the same batch, so entries are accepted only if the whole batch has space: in a free segment, or in a new one
        // of its size.
        return !_isFull && needed + OpeningRoom() <= LookAtSpace() - KeptFree - (_preparing ? _options.SegmentBytes : 0);
    }

    /// <summary>Adds a group to the log.</summary>
    /// <param name="id">The group, in an incarnation that is not in the log.</param>
    /// <param name="self">This node's member id in the group.</param>
    /// <param name="initial">The replica's initial configuration. It may be empty for a learner.</param>
    public LogGroup OpenGroup(GroupId id, MemberId self, Membership initial)
    {
        ThrowUnlessUsable();
        ArgumentNullException.ThrowIfNull(initial);
        if (string.IsNullOrEmpty(id.Name) || id.Name.Length > 32) throw new ArgumentException($"'{id.Name}' is not a valid group name.", nameof(id));
        if (_groups.ContainsKey(id)) throw new InvalidOperationException($"The log already contains group {id}.");
        LogGroup group = new(this, _nextGroup++, id, self, initial);
        LogRecords.WriteOpen(_building, group.Number, id, self, initial);
        _groups.Add(id, group);
        Touch(group);
        return group;
    }

    /// <summary>Removes a group: its entries, hard state and reference to a snapshot. Delete its snapshots when this is durable.</summary>
    /// <param name="group">The group.</param>
    public void RemoveGroup(LogGroup group)
    {
        ThrowUnlessUsable(group);
        LogRecords.WriteRemove(_building, group.Number);
        while (group.Count > 0) Drop(group.PopLast());
        group.IsRemoved = true;
        _groups.Remove(group.Id);
        Touch(group);
    }

    /// <summary>Appends entries. They replace all entries from the first one's index on.</summary>
    /// <param name="group">The group.</param>
    /// <param name="entries">Consecutive entries after the snapshot, without a gap to the last entry in the log.</param>
    public void AppendEntries(LogGroup group, ReadOnlySpan<LogEntry> entries)
    {
        ThrowUnlessUsable(group);
        if (entries.IsEmpty) return;
        LogIndex first = entries[0].Index;
        Invariant.Check(first >= group.FirstIndex && first <= group.LastIndex.Next, $"Entries from {first} appended to {group}.");
        CheckConsecutive(group, entries);
        while (group.LastIndex >= first) Drop(group.PopLast());
        LogRecords.WriteEntries(_building, RecordType.Entries, group.Number, entries);
        foreach (ref readonly LogEntry entry in entries)
        {
            int bytes = LogRecords.EntryBytes + entry.Payload.Length;
            group.Push(PendingSequence, bytes);
            _buildingLiveBytes += bytes;
        }
    }

    /// <summary>Writes entries again that are already in the log, so that their old segment can be freed.</summary>
    /// <param name="group">The group.</param>
    /// <param name="entries">Consecutive entries, unchanged since they were appended.</param>
    public void Rewrite(LogGroup group, ReadOnlySpan<LogEntry> entries)
    {
        ThrowUnlessUsable(group);
        if (entries.IsEmpty) return;
        Invariant.Check(entries[0].Index >= group.FirstIndex && entries[^1].Index <= group.LastIndex, $"Entries {entries[0].Index}..{entries[^1].Index} rewritten in {group}.");
        CheckConsecutive(group, entries);
        LogRecords.WriteEntries(_building, RecordType.Rewrite, group.Number, entries);
        foreach (ref readonly LogEntry entry in entries)
        {
            LogGroup.Mark old = group.Replace(entry.Index, PendingSequence);
            Invariant.Check(old.Bytes == LogRecords.EntryBytes + entry.Payload.Length, $"Entry {entry.Index} of {group} is rewritten with another size.");
            Drop(old);
            _buildingLiveBytes += old.Bytes;
        }
    }

    /// <summary>Records term, vote and commit index.</summary>
    /// <param name="group">The group.</param>
    /// <param name="state">The hard state; its term never decreases.</param>
    public void SetHardState(LogGroup group, in HardState state)
    {
        ThrowUnlessUsable(group);
        Invariant.Check(state.Term >= group.HardState.Term, $"The term of {group} goes back from {group.HardState.Term} to {state.Term}.");
        group.HardState = state;
        LogRecords.WriteHardState(_building, group.Number, state);
        Touch(group);
    }

    /// <summary>Records that a durable snapshot replaces the log up to its index.</summary>
    /// <param name="group">The group.</param>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="file">The file's name in the <see cref="SnapshotStore"/>.</param>
    /// <param name="installed">True for a leader's snapshot, which replaces the whole log; false for an own one, which replaces its
    /// beginning.</param>
    public void SnapshotTaken(LogGroup group, SnapshotMetadata snapshot, string file, bool installed)
    {
        ThrowUnlessUsable(group);
        ArgumentNullException.ThrowIfNull(snapshot);
        ArgumentException.ThrowIfNullOrEmpty(file);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(file.Length, MaximumFileName);
        Invariant.Check(snapshot.Index >= group.FirstIndex.Previous, $"A snapshot at {snapshot.Index} of {group} is older than the one there.");
        Invariant.Check(installed || snapshot.Index <= group.LastIndex, $"A snapshot at {snapshot.Index} compacts {group}, which ends before it.");
        LogRecords.WriteSnapshot(_building, group.Number, snapshot, file, installed);
        if (installed)
            while (group.Count > 0) Drop(group.PopLast());
        else
            for (long covered = snapshot.Index - group.FirstIndex.Previous; covered > 0; covered--) Drop(group.PopFirst());
        group.Snapshot = snapshot;
        group.SnapshotFile = file;
        Touch(group);
    }

    /// <summary>Closes the files. Dispose the executor first. Unflushed records are lost, as in a crash.</summary>
    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        foreach (LogSegment segment in _segments) segment.File.Dispose();
        foreach (LogSegment segment in _free) segment.File.Dispose();
        _prepared?.File.Dispose();
    }

    private static void CheckConsecutive(LogGroup group, ReadOnlySpan<LogEntry> entries)
    {
        for (int i = 1; i < entries.Length; i++)
            Invariant.Check(entries[i].Index == entries[0].Index + i, $"Entry {entries[i].Index} follows {entries[i - 1].Index} in one append to {group}.");
    }

    private void Touch(LogGroup group)
    {
        if (group.IsTouched) return;
        group.IsTouched = true;
        _touched.Add(group);
    }

    private void Drop(LogGroup.Mark mark)
    {
        if (mark.Sequence == PendingSequence) _buildingLiveBytes -= mark.Bytes;
        else SegmentOf(mark.Sequence).DyingBytes += mark.Bytes;
    }

    private void ThrowUnlessUsable(LogGroup group)
    {
        ThrowUnlessUsable();
        ArgumentNullException.ThrowIfNull(group);
        Invariant.Check(group.IsIn(this) && !group.IsRemoved, $"{group} is not, or no longer, in this log.");
    }

    private void ThrowUnlessUsable()
    {
        if (_corruption is { } corruption)
            throw new LogStateException(LogState.Corrupt, $"The log in '{_disk.Path}' is corrupt: {corruption}. Join as a new node with an empty directory. An older copy of this one lacks acknowledged writes.");
        if (_failure is { } failure)
            throw new LogStateException(LogState.Failed, $"The log in '{_disk.Path}' failed and accepts no more records: {failure.Message}", failure);
        if (_disposed) throw new LogStateException(LogState.Closed, $"The log in '{_disk.Path}' is closed.");
    }
}
