using System.Runtime.ExceptionServices;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Fetches items that are only on disk. Other threads read them before an entry is applied or a read is answered. Meanwhile the loop
/// continues with votes, replication, other reads and other groups.
/// </summary>
internal sealed class Prefetcher(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private const int MostEntriesAhead = 256, MostKeysAhead = 8192, MostColdReads = 64;

    private readonly Queue<PendingFetch> _ahead = new(); // for entries that are not applied yet, in their order
    private readonly List<Query> _fetchingReads = [];
    private readonly Queue<Query> _waitingReads = new(); // cold reads beyond the limit
    private PendingFetch? _due; // for the next entry to apply
    private PendingFetch? _preload;
    private LogIndex _fetchedTo;
    private int _keysAhead;
    private long _nextFetchTick;

    /// <summary>The number of times that an entry had to wait for the disk.</summary>
    internal long ApplyWaits { get; private set; }

    /// <summary>Whether changes have overrun the cache or a buffer. Short entries can change long values, so followers wait, too.</summary>
    private bool WaitsForCheckpoint =>
        Node.SnapshotsUnderWay > 0
        && (DiskUse.BufferFill > 1 || (Node.Memory.IsCacheFarOverrun && DiskUse.ChangedBytes > Node.Memory.CacheLimit / 8));

    /// <summary>Whether the next entry can be applied. If it lacks keys, they are fetched.</summary>
    internal bool MayApply(IDiskState disk, in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command) return true;
        if (Replica.IsBlocked || WaitsForCheckpoint || _due is { IsDone: false }) return false;
        if (_ahead.TryPeek(out PendingFetch? early) && early.Index == entry.Index && !early.IsDone) return false;
        FetchPurpose purpose = Replica.Repairer.AcceptsLoss ? FetchPurpose.Assume : FetchPurpose.Apply;
        if (disk.Prefetch(entry.Payload, purpose) is not { } fetch) return true;
        if (Node.Ticks < _nextFetchTick)
        {
            fetch.Dispose();
            return false;
        }

        // The earlier fetch holds its keys until this one does.
        _due?.Release();
        _due = new PendingFetch(this, fetch) { Index = entry.Index }.Start();
        ApplyWaits++;
        return false;
    }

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
        ReleaseThrough(Core.Applied);
        if (!DiskUse.IsPartial || Node.Memory.IsCacheOverrun || Replica.IsBlocked) return;
        _fetchedTo = LogIndex.Max(LogIndex.Min(_fetchedTo, Core.Log.LastIndex), _due?.Index ?? Core.Applied);
        while (_fetchedTo < Core.Log.LastIndex && _fetchedTo - Core.Applied < MostEntriesAhead && _keysAhead < MostKeysAhead)
        {
            _fetchedTo = _fetchedTo.Next;
            ref readonly LogEntry entry = ref Core.Log[_fetchedTo];
            if (entry.Kind == EntryKind.Command && disk.Prefetch(entry.Payload, FetchPurpose.Ahead) is { } fetch)
            {
                _keysAhead += fetch.Keys;
                _ahead.Enqueue(new PendingFetch(this, fetch) { Index = _fetchedTo }.Start());
            }

            if (_fetchedTo.Value % 8 == 0 && Node.IsTurnOver) return;
        }
    }

    /// <summary>Loads a state that fits into the cache, part by part, so that it is as fast after a start as it was before.</summary>
    internal void Preload(IDiskState disk)
    {
        if (!DiskUse.IsPartial || _preload is not null || Replica.Repairer.IsDamaged || Node.Ticks < _nextFetchTick) return;
        long room = Node.Memory.PreloadRoom;
        if (room > 0 && disk.Preload(room) is { } fetch) _preload = new PendingFetch(this, fetch).Start();
    }

    /// <summary>Fetches the keys of a read that lacks some. It is answered afterwards, from a state that can only be newer.</summary>
    /// <returns>False if the read can be answered now.</returns>
    internal bool TryFetch(Query query)
    {
        if (Disk?.Prefetch(query.Payload, FetchPurpose.Query) is not { } fetch) return false;
        if (_fetchingReads.Count >= MostColdReads)
        {
            fetch.Dispose();
            _waitingReads.Enqueue(query);
            return true;
        }

        _fetchingReads.Add(query);
        new PendingFetch(this, fetch) { Query = query }.Start();
        return true;
    }

    /// <summary>Fetches the keys of a write outside of the log, and proposes it afterwards.</summary>
    internal void FetchFor(Proposal proposal, IFetch fetch) => new PendingFetch(this, fetch) { Proposal = proposal }.Start();

    /// <summary>Fetches keys for the <see cref="WritePrefetcher"/>, which releases them.</summary>
    internal PendingFetch Probe(IFetch fetch) => new PendingFetch(this, fetch).Start();

    private void OnFetched(PendingFetch fetch, Exception? failure)
    {
        Replica.NoteDiskChange();
        if (failure is FileUnavailableException) _nextFetchTick = Backoff.TickAfter(Node, Backoff.FirstMs);
        if (fetch == _preload)
        {
            _preload = null;
            fetch.Release();
        }

        Replica.Prober.Continue();
        if (fetch is { Proposal: null, Query: null }) return;
        try
        {
            if (fetch.Proposal is { } proposal) Replica.ProposeAfter(proposal, failure);
            if (fetch.Query is not { } query || !_fetchingReads.Remove(query)) return;
            if (failure is null) Replica.Answer(query);
            else query.SetResult(Replica.FailedRead(failure, query.IsUrgent));
        }
        finally
        {
            fetch.Release();
        }

        while (_fetchingReads.Count < MostColdReads && _waitingReads.TryDequeue(out Query? next)) Replica.Answer(next);
    }

    internal void AbandonAll(string reason)
    {
        ReleaseThrough(new LogIndex(long.MaxValue));
        foreach (Query query in _fetchingReads) query.Abandon(reason);
        _fetchingReads.Clear();
        while (_waitingReads.TryDequeue(out Query? query)) query.Abandon(reason);
    }

    /// <summary>A fetch from its start until its keys were used. It is posted to the loop when its last part was read.</summary>
    internal sealed class PendingFetch(Prefetcher owner, IFetch fetch) : ReplicaEvent(owner.Replica)
    {
        private int _partsLeft = fetch.Parts;
        private volatile Exception? _failure;
        private bool _isReleased;

        /// <summary>The entry that needs it, or zero.</summary>
        internal LogIndex Index { get; init; }

        /// <summary>The read that needs it, or null.</summary>
        internal Query? Query { get; init; }

        /// <summary>The write that waits for it outside of the log, or null.</summary>
        internal Proposal? Proposal { get; init; }

        internal int Keys { get; } = fetch.Keys;

        internal bool IsDone { get; private set; }

        internal Exception? Failure => _failure;

        internal PendingFetch Start()
        {
            for (int i = 0, parts = fetch.Parts; i < parts; i++)
            {
                int part = i;
                owner.Node.RunFetch(() => Read(part));
            }

            return this;
        }

        /// <summary>Disposes the fetch as soon as no other thread reads for it.</summary>
        internal void Release()
        {
            if (!_isReleased && IsDone) fetch.Dispose();
            _isReleased = true;
        }

        internal override void Run(Replica replica)
        {
            if (this == owner._due && replica.IsKnownDamage(_failure))
            {
                End();

                // The files may have been repaired during the read.
                if (owner.Disk!.Repairs.IsCurrent(_failure!)) replica.Block(Index);
                return;
            }

            // A lack of file handles passes, and damage is repaired. Any other failure means that the replica cannot know the item.
            bool isFatal = _failure is not (null or FileUnavailableException) && !replica.IsKnownDamage(_failure);
            if (_isReleased || isFatal)
            {
                End();
                if (_failure is not null) Proposal?.Abandon(_failure.Message);
                if (isFatal) ExceptionDispatchInfo.Throw(_failure!);
                return;
            }

            IsDone = true;
            if (_failure is null) fetch.Accept();
            owner.OnFetched(this, _failure);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            End();
            Abandon(reason);
        }

        internal override void Abandon(string reason) => Proposal?.Abandon(reason);

        private void End()
        {
            (IsDone, _isReleased) = (true, true);
            fetch.Dispose();
        }

        private void Read(int part)
        {
            try
            {
                fetch.Read(part);
            }
            catch (Exception e)
            {
                if (_failure is null or FileUnavailableException) _failure = e;
            }

            if (Interlocked.Decrement(ref _partsLeft) == 0) owner.Node.Post(this);
        }
    }
}
