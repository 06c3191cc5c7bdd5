namespace Quorleans.Raft.Storage;

public sealed partial class WriteAheadLog
{
    private const int FreeKept = 2;
    private const int SmallestSegment = 16 << 10;

    // Keep freed segments for reuse. The log shrinks after each snapshot and soon grows again. A new segment needs 16 MiB of zeros and a sync, which would delay all batches.
    private const int FreeKeptAtMost = 8;
    private static readonly TimeSpan FullRetry = TimeSpan.FromSeconds(1);

    // Segments in use, oldest first; the last one is the current one. Free segments contain no needed data.
    private readonly List<LogSegment> _segments = [];
    private readonly List<LogSegment> _free = [];
    private LogSegment? _current;
    private int _nextNumber = 1;

    // Segments before this generation may be reused when the batch that records this is durable.
    private long _obsoleteBelow;
    private long _obsoleteAfter;

    // The segment being prepared; there is one at a time. The executor sets the outcome, then clears the flag.
    private volatile bool _preparing;
    private LogSegment? _prepared;
    private DiskException? _prepareError;
    private volatile bool _isFull;
    private volatile bool _mayHaveSpace; // files were deleted since the last attempt
    private long _available = long.MaxValue; // free space on the disk at the last check
    private long _lookedAt;
    private long _keptFree;
    private long _fullSince;

    /// <summary>
    /// The bytes that the log leaves free on the disk when it creates segments. The owner sets it to the size of the next snapshot, because without
    /// that snapshot the log could not be shortened.
    /// </summary>
    public long KeptFree
    {
        get => Volatile.Read(ref _keptFree);
        set => Volatile.Write(ref _keptFree, value);
    }

    /// <summary>The free space on the disk in bytes at the last check.</summary>
    public long AvailableBytes => Volatile.Read(ref _available);

    /// <summary>The reason why the log cannot create files although the disk may have space, or null.</summary>
    internal DiskException? Obstacle { get; private set; }

    /// <summary>Whether the log is freeing space, or checking whether the disk has space again.</summary>
    public bool IsMakingSpace => _preparing || (_isFull && _mayHaveSpace) || _obsoleteBelow != 0 || CanReclaim;

    /// <summary>
    /// Whether the largest entry had no room at the last check. On a small disk, segments are smaller than that entry. So this can be true
    /// while the log is not full.
    /// </summary>
    internal bool RefusesLargestEntry
    {
        get
        {
            long needed = BatchBuffer.Pad(_options.LargestEntryBytes) + _options.ReservedBytes;
            return (_isFull || needed + OpeningRoom() > AvailableBytes - KeptFree) && needed > RoomLeft(isUrgent: false);
        }
    }

    /// <summary>
    /// Whether a new segment should begin early to free old ones, because clients' writes have no space. Old segments are freed only
    /// when a later segment records that they are obsolete.
    /// </summary>
    private bool CanReclaim
    {
        get
        {
            if (_obsoleteBelow != 0 || _free.Count == 0) return false;
            if (!_isFull && !RefusesLargestEntry) return false;
            long room = RoomLeft(isUrgent: false), next = _free[0].Size, freed = 0;
            for (int i = 0; i < _segments.Count && _segments[i].LiveBytes == 0; i++) freed += _segments[i].Size;

            // Smaller writes still have room. A new segment wastes the rest of the current one, so it must free more than a segment.
            if (!_isFull || room >= _options.SegmentBytes / 2) return RefusesLargestEntry && freed > Math.Max(next, _options.SegmentBytes);

            // The freed files must be larger than the new segment. Otherwise the log would start new segments forever.
            return freed > next || (freed == next && next > 2 * room);
        }
    }

    /// <summary>Records that files in the directory were deleted. May be called on any thread.</summary>
    public void OnSpaceFreed()
    {
        Volatile.Write(ref _available, _disk.AvailableBytes);
        _mayHaveSpace = true;
    }

    /// <summary>The number of segments in use.</summary>
    public int SegmentCount => _segments.Count;

    /// <summary>The encoded bytes of all live entries.</summary>
    public long LiveBytes
    {
        get
        {
            long bytes = _buildingLiveBytes;
            foreach (LogSegment segment in _segments) bytes += segment.LiveBytes - segment.DyingBytes;
            return bytes;
        }
    }

    /// <summary>
    /// Entries that keep the oldest segment in use while the log has many more segments than its live entries need. Usually they belong to an idle
    /// group. The owner writes them again with <see cref="Rewrite"/>. Usually empty and then cheap. The work is limited: entries are returned only
    /// while less than half of the bytes beyond <see cref="WalOptions.SegmentsBehind"/> segments are live.
    /// </summary>
    public IReadOnlyList<Laggard> Laggards()
    {
        int oldest = 0;
        while (oldest < _segments.Count && _segments[oldest].LiveBytes <= _segments[oldest].DyingBytes) oldest++;
        long needed = (LiveBytes + _options.SegmentBytes - 1) / _options.SegmentBytes;
        if (_segments.Count - oldest <= (_isFull || RefusesLargestEntry ? 1 : _options.SegmentsBehind) + 2 * needed) return [];

        // On a full disk the rest of the space is for votes, unless the oldest segment's entries fit into it, which frees a file.
        if (_isFull && _segments[oldest].LiveBytes + _building.Position + _options.ReservedBytes > RoomLeft(isUrgent: true)) return [];
        long before = _segments[oldest + 1].FirstSequence, left = _segments[oldest].LiveBytes - _segments[oldest].DyingBytes;
        List<Laggard> laggards = [];
        foreach (LogGroup group in _groups.Values)
        {
            LogIndex? first = null;
            for (LogIndex index = group.FirstIndex; index <= group.LastIndex; index = index.Next)
            {
                LogGroup.Mark mark = group.MarkOf(index);
                bool lags = mark.Sequence < before;
                if (lags)
                {
                    first ??= index;
                    left -= mark.Bytes;
                }

                if (first is not { } begun || (lags && index < group.LastIndex && left > 0)) continue;
                laggards.Add(new Laggard(group, begun, lags ? index : index.Previous));
                if (left <= 0) return laggards; // the oldest segment has no other live entries, and the groups may have millions elsewhere
                first = null;
            }
        }

        return laggards;
    }

    // Use a binary search: a snapshot may drop millions of entries in one turn, most of them from the oldest segments.
    private LogSegment SegmentOf(long sequence)
    {
        int first = 0, last = _segments.Count - 1;
        while (first < last)
        {
            int middle = (first + last + 1) / 2;
            if (_segments[middle].FirstSequence <= sequence) first = middle;
            else last = middle - 1;
        }

        return _segments[first];
    }

    /// <summary>
    /// The size of the largest batch that has space. On a full disk the last free segment is kept for urgent entries and for the next start.
    /// </summary>
    private long RoomLeft(bool isUrgent)
    {
        long room = Math.Max(0, _current?.Remaining ?? 0);
        int kept = _isFull && !isUrgent && _current is not null ? 1 : 0;
        for (int i = kept; i < _free.Count; i++) room = Math.Max(room, _free[i].Size - OpeningRoom());
        return room;
    }

    /// <summary>Begins the next segment with an opening, which is written together with the next batch.</summary>
    /// <returns>Null if there is no space yet.</returns>
    private LogSegment? Roll()
    {
        long oldestLive = _generation + 1;
        foreach (LogSegment segment in _segments)
        {
            if (segment.LiveBytes == 0) continue;
            oldestLive = segment.Generation;
            break;
        }

        WriteOpening(oldestLive);
        long needed = (long)_opening.PaddedBytes + _building.PaddedBytes;
        int found = _free.FindIndex(free => free.Size >= needed);
        if (found < 0)
        {
            Prepare(needed, isNeeded: true);
            return null;
        }

        LogSegment next = _free[found];
        _free.RemoveAt(found);
        next.Generation = ++_generation;
        next.FirstSequence = PendingSequence;
        next.End = _opening.PaddedBytes;
        next.LiveBytes = next.DyingBytes = 0;
        _segments.Add(next);
        _current = next;
        _obsoleteBelow = oldestLive;
        _obsoleteAfter = PendingSequence;
        return next;
    }

    /// <summary>Writes the state of all groups after the last closed batch, so that the segment can be read without earlier ones.</summary>
    private void WriteOpening(long oldestLive)
    {
        _opening.Reset();
        LogRecords.WriteSegment(_opening, _nextGroup, oldestLive, _segments.Count == 0 ? 0 : _segments[^1].Generation, _closedGroups.Count);
        foreach (LogGroup group in _closedGroups)
        {
            LogRecords.WriteOpen(_opening, group.Number, group.Id, group.Self, group.Initial);
            LogRecords.WriteHardState(_opening, group.Number, group.ClosedHardState);
            if (group.ClosedSnapshot is { } snapshot)
                LogRecords.WriteSnapshot(_opening, group.Number, snapshot, group.ClosedSnapshotFile!, installed: false);
        }
    }

    private long OpeningRoom() => Math.Max(_opening.PaddedBytes, BatchBuffer.PageBytes) + BatchBuffer.PageBytes;

    /// <summary>Handles the results of the executor, frees obsolete segments, and prepares the next segment in advance.</summary>
    private void Harvest()
    {
        if (_obsoleteBelow != 0 && DurableSequence >= _obsoleteAfter) Recycle();
        if (_preparing) return;
        if (_prepared is { } prepared)
        {
            _prepared = null;
            _free.Add(prepared);
            (_isFull, Obstacle) = (prepared.Size < _options.SegmentBytes, null);
            if (_isFull) _fullSince = _options.Time.GetTimestamp();
        }

        if (_prepareError is { } error)
        {
            _prepareError = null;
            if (error is DiskFullException or FileUnavailableException)
            {
                (_isFull, Obstacle) = (true, error as FileUnavailableException);
                _fullSince = _options.Time.GetTimestamp();
            }
            else
            {
                _failure ??= error;
                return;
            }
        }

        // On a full disk, only another attempt to create a segment shows whether there is space again.
        if (_isFull || !_free.Exists(free => free.Size >= _options.SegmentBytes)) Prepare(_options.SegmentBytes, isNeeded: _free.Count == 0);
    }

    /// <summary>Updates <see cref="AvailableBytes"/>, because other files have changed.</summary>
    internal long MeasureSpace()
    {
        long available = _disk.AvailableBytes;
        Volatile.Write(ref _available, available);
        return available;
    }

    /// <summary>Returns the free space on the disk. The value is read again after a while, because other programs free space, too.</summary>
    private long LookAtSpace()
    {
        if (_options.Time.GetElapsedTime(_lookedAt) >= FullRetry)
        {
            _lookedAt = _options.Time.GetTimestamp();
            Volatile.Write(ref _available, _disk.AvailableBytes);
        }

        return Volatile.Read(ref _available);
    }

    private void Recycle()
    {
        // Clients' writes go to free segments without another check of the disk, so a small disk keeps few of them.
        bool isTight = AvailableBytes < (2 * KeptFree) + (FreeKeptAtMost * (long)_options.SegmentBytes);
        int kept = isTight ? FreeKept : Math.Clamp(_segments.Count, FreeKept, FreeKeptAtMost);
        while (_segments.Count > 1 && _segments[0].Generation < _obsoleteBelow)
        {
            LogSegment old = _segments[0];
            _segments.RemoveAt(0);
            old.Generation = 0;
            if (_free.Count < kept && old.Size == _options.SegmentBytes)
            {
                _free.Add(old);
                (_isFull, Obstacle) = (false, null);
                continue;
            }

            _executor.ExecuteAside(new DeleteWork(this, old));
        }

        for (; isTight && _free.Count > kept; _free.RemoveAt(_free.Count - 1)) _executor.ExecuteAside(new DeleteWork(this, _free[^1]));
        _obsoleteBelow = 0;
    }

    /// <summary>
    /// Creates a segment file. If the disk has no space for it, smaller sizes are tried. They are not for clients' writes, but for votes, deletions
    /// and the beginning of the log after a restart.
    /// </summary>
    /// <param name="number">The number of its file.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="smallest">The smallest useful size.</param>
    /// <param name="isNeeded">
    /// Whether the segment may take some of the space for the next snapshot. Without any free segment, the node could neither vote nor delete.
    /// </param>
    /// <exception cref="DiskFullException">There is no space for it.</exception>
    private LogSegment Allocate(int number, long bytes, long smallest = SmallestSegment, bool isNeeded = true)
    {
        try
        {
            return AllocateSome(number, bytes, smallest, isNeeded);
        }
        finally
        {
            Volatile.Write(ref _available, _disk.AvailableBytes);
        }
    }

    private LogSegment AllocateSome(int number, long bytes, long smallest, bool isNeeded)
    {
        while (true)
        {
            long available = _disk.AvailableBytes;
            bool isLast = bytes / 4 < smallest;
            if (bytes <= available - KeptFree || (isNeeded && (isLast || bytes <= available / 4)))
            {
                try
                {
                    return new LogSegment(_disk.Allocate(LogSegmentNames.Format(number), bytes), number, bytes);
                }
                catch (DiskFullException) when (!isLast)
                {
                    // A smaller one may fit.
                }
            }
            else if (isLast)
            {
                throw new DiskFullException($"'{_disk.Path}' has {available} bytes left, of which {KeptFree} are for the next snapshot.");
            }

            bytes = bytes / 4 / BatchBuffer.PageBytes * BatchBuffer.PageBytes;
        }
    }

    private void Prepare(long bytes, bool isNeeded)
    {
        if (_preparing || _failure is not null) return;
        if (_isFull && !_mayHaveSpace && _options.Time.GetElapsedTime(_fullSince) < FullRetry) return;
        _preparing = true;
        _mayHaveSpace = false;
        long smallest = !isNeeded ? _options.SegmentBytes : bytes == _options.SegmentBytes ? SmallestSegment : bytes;
        _executor.ExecuteAside(new PrepareWork(this, _nextNumber++, Math.Max(bytes, _options.SegmentBytes), smallest, isNeeded));
    }

    private sealed class PrepareWork(WriteAheadLog log, int number, long bytes, long smallest, bool isNeeded) : LogWork
    {
        private LogSegment? _segment;
        private DiskException? _error;

        public override void Run()
        {
            try
            {
                _segment = log.Allocate(number, bytes, smallest, isNeeded);
            }
            catch (DiskException error)
            {
                _error = error;
            }
        }

        public override void Complete()
        {
            log._prepared = _segment;
            log._prepareError = _error;
            log._preparing = false;
            log.Completed?.Invoke(new LogCompletion(log.DurableSequence, log._failure));
        }
    }

    private sealed class DeleteWork(WriteAheadLog log, LogSegment segment) : LogWork
    {
        public override void Run()
        {
            segment.File.Dispose();
            try
            {
                log._disk.Delete(LogSegmentNames.Format(segment.Number));
            }
            catch (DiskException)
            {
                // The file only takes space. The next start reuses or deletes it.
            }
        }

        public override void Complete() => log.OnSpaceFreed();
    }
}
