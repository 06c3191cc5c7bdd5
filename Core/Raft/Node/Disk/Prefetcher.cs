using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Fetches the items that the log's entries need from the disk. Other threads read them before an entry is applied. Meanwhile the loop
/// continues with votes, replication, reads and other groups.
/// </summary>
internal sealed class Prefetcher(
    RaftCore core, ReplicaHealth health, DiskMeter meter, NodeMemory memory, NodeJobs jobs, IFetchScheduler scheduler, TurnClock clock)
{
    private const int MostEntriesAhead = 256, MostKeysAhead = 8192;

    private readonly Queue<PendingFetch> _ahead = new(); // for entries that are not applied yet, in their order
    private PendingFetch? _due; // for the next entry to apply
    private PendingFetch? _preload;
    private LogIndex _fetchedTo;
    private int _keysAhead;
    private long _nextFetchTick;

    /// <summary>The number of times that an entry had to wait for the disk.</summary>
    internal long ApplyWaits { get; private set; }

    /// <summary>Whether changes have overrun the cache or a buffer. Short entries can change long values, so followers wait, too.</summary>
    private bool WaitsForCheckpoint =>
        jobs.Snapshots > 0
        && (meter.Use.BufferFill > 1 || (memory.IsCacheFarOverrun && meter.Use.ChangedBytes > memory.CacheLimit / 8));

    /// <summary>Whether the next entry can be applied. If it lacks keys, they are fetched.</summary>
    internal bool MayApply(IDiskState disk, in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command) return true;
        if (health.IsBlocked || WaitsForCheckpoint || _due is { IsDone: false }) return false;
        if (_ahead.TryPeek(out PendingFetch? early) && early.Index == entry.Index && !early.IsDone) return false;
        FetchPurpose purpose = health.AcceptsLoss ? FetchPurpose.Assume : FetchPurpose.Apply;
        if (disk.Prefetch(entry.Payload, purpose) is not { } fetch) return true;
        if (clock.Ticks < _nextFetchTick)
        {
            fetch.Dispose();
            return false;
        }

        // The earlier fetch holds its keys until this one does.
        _due?.Release();
        _due = Start(fetch, entry.Index);
        ApplyWaits++;
        return false;
    }

    /// <summary>Whether the next entry to apply waits for a fetch.</summary>
    internal bool IsDue(PendingFetch fetch) => fetch == _due;

    /// <summary>Lets the keys of applied entries be evicted again.</summary>
    internal void ReleaseThrough(LogIndex through)
    {
        if (_due is { } due && due.Index <= through)
        {
            due.Release();
            _due = null;
        }

        while (_ahead.TryPeek(out PendingFetch? early) && early.Index <= through)
        {
            _keysAhead -= early.Keys;
            _ahead.Dequeue().Release();
        }
    }

    /// <summary>
    /// Fetches the keys of the next entries, while they are synced and replicated, and during the replay at a start. This is only a guess:
    /// an entry may be replaced, and earlier entries may change what it needs.
    /// </summary>
    internal void FetchAhead(IDiskState disk)
    {
        ReleaseThrough(core.Applied);
        if (!meter.Use.IsPartial || memory.IsCacheOverrun || health.IsBlocked) return;
        _fetchedTo = LogIndex.Max(LogIndex.Min(_fetchedTo, core.Log.LastIndex), _due?.Index ?? core.Applied);
        while (_fetchedTo < core.Log.LastIndex && _fetchedTo - core.Applied < MostEntriesAhead && _keysAhead < MostKeysAhead)
        {
            _fetchedTo = _fetchedTo.Next;
            ref readonly LogEntry entry = ref core.Log[_fetchedTo];
            if (entry.Kind == EntryKind.Command && disk.Prefetch(entry.Payload, FetchPurpose.Ahead) is { } fetch)
            {
                _keysAhead += fetch.Keys;
                _ahead.Enqueue(Start(fetch, _fetchedTo));
            }

            if (_fetchedTo.Value % 8 == 0 && clock.IsTurnOver) return;
        }
    }

    /// <summary>Loads a state that fits into the cache, part by part, so that it is as fast after a start as it was before.</summary>
    internal void Preload(IDiskState disk)
    {
        if (!meter.Use.IsPartial || _preload is not null || health.IsDamaged || clock.Ticks < _nextFetchTick) return;
        long room = memory.PreloadRoom;
        if (room > 0 && disk.Preload(room) is { } fetch) _preload = Start(fetch, LogIndex.Zero);
    }

    /// <summary>Notes the end of any fetch of the replica.</summary>
    internal void OnFetched(PendingFetch fetch)
    {
        meter.NoteChange();
        if (fetch.Failure is FileUnavailableException) _nextFetchTick = clock.TickAfter(Backoff.FirstMs);
        if (fetch != _preload) return;
        _preload = null;
        fetch.Release();
    }

    private PendingFetch Start(IFetch fetch, LogIndex index)
    {
        PendingFetch pending = new(fetch) { Index = index };
        scheduler.Start(pending);
        return pending;
    }
}
