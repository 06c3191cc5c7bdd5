using System.Buffers;

namespace Quorleans.Raft.Storage;

public sealed partial class WriteAheadLog
{
    /// <summary>
    /// Opens the log in a node's directory, or creates one. Reads all segments, and allocates a first free one. If no later batch proves that the
    /// last one is durable, it may exist only in the page cache, so it is written again in place and synced. Opening may be interrupted at any point
    /// and repeated.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="options">The log's options.</param>
    /// <param name="executor">Executes the log's I/O.</param>
    /// <param name="recovery">The recovered contents. If they are corrupt, the log accepts no writes.</param>
    /// <exception cref="DiskException">The files cannot be read or synced.</exception>
    public static WriteAheadLog Open(IDisk disk, WalOptions options, ILogExecutor executor, out LogRecovery recovery)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(executor);
        options.Validate();
        WriteAheadLog log = new(disk, options, executor);
        List<ScannedFile> files = [];
        try
        {
            foreach (string name in disk.List())
                if (LogSegmentNames.TryParse(name, out int number)) files.Add(LogScan.Scan(disk.Open(name), number, log._salt));
            recovery = log.Recover(files);
            return log;
        }
        catch
        {
            foreach (ScannedFile file in files) file.File.Dispose();
            log.Dispose();
            throw;
        }
    }

    private LogRecovery Recover(List<ScannedFile> files)
    {
        LogChain chain = LogChain.Build(files);
        LogReplay replay = new();
        LogCorruption? corruption = chain.Corruption ?? Replay(chain, replay);
        List<RecoveredGroup> groups = [];
        if (corruption is null)
        {
            Adopt(chain, files);
            corruption = Adopt(replay, groups, files);
        }

        if (corruption is not null)
        {
            _corruption = corruption;
            foreach (ScannedFile file in files) file.File.Dispose();
            return new LogRecovery { Groups = [], Corruption = corruption };
        }

        MakeSure(chain);

        // Sync the names, too: the name of a file that a killed process created may exist only in the cache.
        _disk.SyncDirectory();
        TornBatch? torn = IsTorn(chain) ? chain.Torn : null;
        PrepareFirst(files, chain);
        return new LogRecovery { Groups = groups, Torn = torn, IsEmpty = chain.Segments.Count == 0 };
    }

    /// <summary>Distinguishes an incomplete batch from bytes of an earlier use of the file.</summary>
    private bool IsTorn(LogChain chain)
    {
        if (chain.Torn is not { } torn) return false;
        Span<byte> page = stackalloc byte[BatchHeader.Bytes];
        ScannedFile file = chain.Segments[^1].File;
        int read = file.File.Read(torn.Offset, page);
        return BatchHeader.Read(page[..read], _salt, out BatchHeader header, out _) == HeaderReading.Valid
            && header.Generation == file.Generation && header.Sequence == torn.Sequence;
    }

    private LogCorruption? Replay(LogChain chain, LogReplay replay)
    {
        foreach ((ScannedFile file, List<ScannedBatch> batches) in chain.Segments)
        {
            foreach (ScannedBatch batch in batches)
            {
                _options.BeforeReplay?.Invoke();
                byte[] body = ArrayPool<byte>.Shared.Rent(batch.Header.Length);
                try
                {
                    Span<byte> records = body.AsSpan(0, batch.Header.Length);
                    if (file.File.Read(batch.Offset + BatchHeader.Bytes, records) != records.Length)
                        return new LogCorruption(LogSegmentNames.Format(file.Number), batch.Offset, "the file became shorter while it was read");
                    if (replay.Apply(batch.Header, records) is { } wrong)
                        return new LogCorruption(LogSegmentNames.Format(file.Number), batch.Offset, wrong);
                }
                finally
                {
                    ArrayPool<byte>.Shared.Return(body);
                }
            }
        }

        return null;
    }

    private void Adopt(LogChain chain, List<ScannedFile> files)
    {
        foreach ((ScannedFile file, List<ScannedBatch> batches) in chain.Segments)
            _segments.Add(new LogSegment(file.File, file.Number, file.Length)
            {
                Generation = file.Generation, FirstSequence = batches[0].Header.Sequence, End = file.Length,
            });
        foreach (ScannedFile file in files)
        {
            _nextNumber = Math.Max(_nextNumber, file.Number + 1);

            // Continue above all generations that were ever used, so that batches of an interrupted start cannot be taken for new ones.
            foreach (ScannedBatch batch in file.Batches) _generation = Math.Max(_generation, batch.Header.Generation);
        }

        _lastCrc = chain.LastCrc;
        _durable = chain.LastSequence;
        PendingSequence = chain.LastSequence + 1;
        _sealNeeded = chain.Mark < chain.LastSequence;
    }

    private LogCorruption? Adopt(LogReplay replay, List<RecoveredGroup> groups, List<ScannedFile> files)
    {
        _nextGroup = replay.NextGroup;
        List<LogReplay.Group> found = [.. replay.Groups];
        found.Sort(static (left, right) => left.Id.CompareTo(right.Id));
        foreach (LogReplay.Group source in found)
        {
            List<LogEntry> entries = [];
            List<long> sequences = [];
            if (!source.TryList(entries, sequences))
                return new LogCorruption(LogSegmentNames.Format(files[0].Number), 0, $"entry {(source.Snapshot?.Index ?? LogIndex.Zero) + entries.Count + 1} of {source.Id} is missing");
            LogGroup group = new(this, source.Number, source.Id, source.Self, source.Initial)
            {
                HardState = source.HardState, Snapshot = source.Snapshot, SnapshotFile = source.SnapshotFile, IsClosed = true,
                ClosedHardState = source.HardState, ClosedSnapshot = source.Snapshot, ClosedSnapshotFile = source.SnapshotFile,
            };
            for (int i = 0; i < entries.Count; i++)
            {
                int bytes = LogRecords.EntryBytes + entries[i].Payload.Length;
                group.Push(sequences[i], bytes);
                SegmentOf(sequences[i]).LiveBytes += bytes;
            }

            _groups.Add(group.Id, group);
            _closedGroups.Add(group);
            groups.Add(new RecoveredGroup(group, entries));
        }

        return null;
    }

    /// <summary>Writes the batches again that no later batch proves durable, and syncs them.</summary>
    private static void MakeSure(LogChain chain)
    {
        if (chain.Segments.Count == 0) return;
        (ScannedFile file, List<ScannedBatch> batches) = chain.Segments[^1];
        bool wrote = false;
        foreach (ScannedBatch batch in batches)
        {
            if (batch.Header.Sequence <= chain.Mark) continue;
            byte[] bytes = new byte[batch.End - batch.Offset];
            file.File.Read(batch.Offset, bytes);
            file.File.Write(batch.Offset, bytes);
            wrote = true;
        }

        if (wrote) file.File.Sync();
    }

    /// <summary>Prepares a free segment, so that a full disk is detected at start and not at the first write.</summary>
    private void PrepareFirst(List<ScannedFile> files, LogChain chain)
    {
        foreach (ScannedFile file in files)
        {
            if (_segments.Exists(segment => segment.Number == file.Number)) continue;
            if (_free.Count < FreeKept && file.Length == _options.SegmentBytes)
            {
                _free.Add(new LogSegment(file.File, file.Number, file.Length));
                continue;
            }

            file.File.Dispose();
            _disk.Delete(LogSegmentNames.Format(file.Number));
        }

        if (_free.Count > 0) return;
        try
        {
            _free.Add(Allocate(_nextNumber++, _options.SegmentBytes));
        }
        catch (DiskFullException)
        {
            // The log continues in a new segment; without one the node could not even vote. The last segment has free space that is never used again.
            ShrinkLast(chain);
            try
            {
                _free.Add(Allocate(_nextNumber++, _options.SegmentBytes));
            }
            catch (DiskFullException)
            {
                _isFull = true;
            }
        }

        _isFull |= _free.Exists(free => free.Size < _options.SegmentBytes);
        if (_isFull) _fullSince = _options.Time.GetTimestamp();
    }

    private void ShrinkLast(LogChain chain)
    {
        if (chain.Segments.Count == 0) return;
        (ScannedFile file, List<ScannedBatch> batches) = chain.Segments[^1];
        long end = batches[^1].End;
        if (end >= file.Length) return;
        file.File.Truncate(end);
        file.File.Sync();
        LogSegment old = _segments[^1];
        _segments[^1] = new LogSegment(file.File, file.Number, end) { Generation = old.Generation, FirstSequence = old.FirstSequence, End = end, LiveBytes = old.LiveBytes };
    }
}
