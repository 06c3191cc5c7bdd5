namespace Quorleans.Raft.Storage;

public sealed partial class WriteAheadLog
{
    private readonly BatchWork _work;
    private readonly BatchBuffer _opening = new();
    private BatchBuffer _spareBuffer = new();
    private volatile bool _inFlight;
    private bool _sealNeeded;
    private long _durable;
    private long _generation;

    // The header checksum of the last batch. The executor's thread writes it with the batch. It is read only while no batch is in flight.
    private uint _lastCrc;

    /// <summary>Whether a batch is being written.</summary>
    public bool IsInFlight => _inFlight;

    /// <summary>
    /// Whether the last batch is durable, but no later batch on disk records that. If this lasts for 10 ms, call <see cref="Seal"/>. Recovery can
    /// then recognize damage to the batch, instead of treating it as incomplete. Also true if a new segment would free old ones on a full disk.
    /// </summary>
    public bool NeedsSeal => (_sealNeeded || CanReclaim) && !_inFlight && !HasPending && _failure is null && _corruption is null;

    /// <summary>Starts to write the next batch, unless one is in flight, nothing is pending, or there is no space for it.</summary>
    /// <returns>Whether it was started. If not, call again after the next <see cref="Completed"/>.</returns>
    public bool TryFlush()
    {
        ThrowUnlessUsable();
        if (_inFlight) return false;
        Harvest();
        return HasPending && _failure is null && Send(BatchKind.Data);
    }

    /// <summary>Writes a small batch that records that everything before it is durable, if <see cref="NeedsSeal"/>.</summary>
    /// <returns>Whether it was started.</returns>
    public bool Seal()
    {
        ThrowUnlessUsable();
        if (!NeedsSeal) return false;
        Harvest();
        return _failure is null && Send(BatchKind.Seal);
    }

    private bool Send(BatchKind kind)
    {
        LogSegment? segment = _current;

        // Begin a segment early only if the batch fits into it. On a full disk it may be small, and no larger one can be created.
        bool opens = segment is null || segment.Remaining < _building.PaddedBytes
            || (CanReclaim && (kind == BatchKind.Seal || _building.PaddedBytes + OpeningRoom() <= _free[0].Size));
        if (opens)
        {
            segment = Roll();
            if (segment is null) return false;
        }

        LogSegment target = segment!;
        _work.Prepare(kind, target, opens, _building);
        target.End += _building.PaddedBytes;
        target.LiveBytes += _buildingLiveBytes;
        _buildingLiveBytes = 0;
        CloseBatch();
        PendingSequence++;
        _sealNeeded = kind != BatchKind.Seal;
        (_building, _spareBuffer) = (_spareBuffer, _building);
        _building.Reset();
        _inFlight = true;
        Statistics.Sent();
        _executor.Execute(_work);
        return true;
    }

    /// <summary>Marks the batch's changes of groups and segments as closed. A later opening contains them.</summary>
    private void CloseBatch()
    {
        foreach (LogSegment segment in _segments)
        {
            segment.LiveBytes -= segment.DyingBytes;
            segment.DyingBytes = 0;
        }

        foreach (LogGroup group in _touched)
        {
            group.IsTouched = false;
            if (group.IsRemoved) _closedGroups.Remove(group);
            else if (!group.IsClosed) _closedGroups.Add(group);
            group.IsClosed = true;
            group.ClosedHardState = group.HardState;
            group.ClosedSnapshot = group.Snapshot;
            group.ClosedSnapshotFile = group.SnapshotFile;
        }

        _touched.Clear();
    }

    /// <summary>Called by the executor when the batch is written.</summary>
    private void OnWritten(DiskException? error)
    {
        if (error is null) Volatile.Write(ref _durable, _work.Sequence);
        else _failure ??= error;

        // Clear the flag last: it returns the buffers and segments to the owner.
        _inFlight = false;
        Completed?.Invoke(new LogCompletion(DurableSequence, _failure));
    }

    /// <summary>A batch in flight, preceded by an opening if it is the first of its segment.</summary>
    private sealed class BatchWork(WriteAheadLog log) : LogWork
    {
        private BatchKind _kind;
        private LogSegment _segment = null!;
        private BatchBuffer _buffer = null!;
        private long _offset;
        private long _mark;
        private bool _opens;
        private DiskException? _error;
        private TimeSpan _write;
        private TimeSpan _sync;

        internal long Sequence { get; private set; }

        internal void Prepare(BatchKind kind, LogSegment segment, bool opens, BatchBuffer buffer)
        {
            _kind = kind;
            _segment = segment;
            _opens = opens;
            _buffer = buffer;
            _offset = segment.End;
            _mark = log.DurableSequence;
            _error = null;
            Sequence = log.PendingSequence;
        }

        public override void Run()
        {
            TimeProvider time = log._options.Time;
            long start = time.GetTimestamp();
            try
            {
                if (_opens) Write(BatchKind.Opening, log._opening, 0);
                Write(_kind, _buffer, _offset);
                long written = time.GetTimestamp();
                _segment.File.Sync();
                _write = time.GetElapsedTime(start, written);
                _sync = time.GetElapsedTime(written);
            }
            catch (DiskException error)
            {
                _error = error;
            }
        }

        public override void Complete()
        {
            if (_error is null) log.Statistics.Done(_buffer.PaddedBytes + (_opens ? log._opening.PaddedBytes : 0), _opens, _write, _sync);
            log.OnWritten(_error);
        }

        private void Write(BatchKind kind, BatchBuffer buffer, long offset)
        {
            // Compute the checksums here, on the executor's thread, to keep this work off the owner's loop.
            ReadOnlySpan<byte> body = buffer.Body;
            BatchHeader header = new(kind, _segment.Generation, Sequence, _mark, body.Length, log._lastCrc, Crc32C.Update(log._salt.Seed, body));
            log._lastCrc = header.Write(buffer.Header, log._salt);
            _segment.File.Write(offset, buffer.Padded());
        }
    }
}
