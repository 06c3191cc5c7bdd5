using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>The runs of one replica's store, and the node's view of them.</summary>
internal sealed class StoreFiles(StorageEngine engine, KeyValueStateMachine store) : IStoreFiles
{
    private readonly List<ShardMerge> _merges = [];
    private readonly HashSet<Run> _pinned = [];
    private readonly CacheTotals _totals = new(store.State.Shards.Length);
    private volatile IDiskHost? _host;
    private int _isDeleting;

    /// <summary>The node's engine.</summary>
    public StorageEngine Engine => engine;

    /// <summary>The store.</summary>
    public KeyValueStateMachine Store => store;

    /// <summary>The store's items in memory, with the counters of hits and fetches.</summary>
    public StoreCache Cache { get; } = new(store.Shards, store.Limits);

    /// <summary>The part of the files' names that tells whose they are.</summary>
    public string Owner { get; } = GroupNames.Of(store.Self.Gid);

    /// <summary>The runs of the current state; null before its first checkpoint.</summary>
    public Catalog? Current => (Catalog?)store.State.Files;

    /// <summary>The format of new runs. Only the loop may ask, so that no manifest of an earlier version names a later format.</summary>
    public RunFormat Format => store.MayCompress ? RunFormat.Compressed : RunFormat.Plain;

    /// <inheritdoc cref="IDiskState.Repairs"/>
    public StoreRepairs Repairs => field ??= new StoreRepairs(this);

    IDiskRepairs IDiskState.Repairs => Repairs;

    /// <summary>The number of completed checkpoints.</summary>
    public long Checkpoints { get; internal set; }

    /// <summary>The number of completed merges.</summary>
    public long Merges { get; internal set; }

    /// <summary>The bytes that these merges have written.</summary>
    public long MergedBytes { get; internal set; }

    /// <summary>The bytes of runs that were received from leaders.</summary>
    public long ReceivedBytes { get; internal set; }

    /// <inheritdoc/>
    public bool IsActive => store.UsesFiles;

    /// <inheritdoc/>
    public long IndexBytes => IsActive ? engine.Runs.Cache.Bytes : 0;

    /// <inheritdoc/>
    public int ScrubParts => store.State.Shards.Length;

    /// <inheritdoc/>
    public void Start(IDiskHost host)
    {
        _host = host;
        if (Repairs.FindDamaged() is [var first, ..]) host.OnDamaged(first.Reason);
    }

    /// <inheritdoc/>
    public DiskUse Measure()
    {
        if (!IsActive) return default;
        StoreState state = store.State;
        CacheSizes sizes = _totals.Measure(state);
        bool isPartial = sizes.PartialShards > 0;
        if (state.IsPartial && !isPartial) store.DropView();
        state.IsPartial = isPartial;
        Catalog? files = Current;
        long obsolete = files is null ? 0 : files.MergedBytes + Math.Max(0, files.LiveBytes - sizes.LiveBytes);
        return new DiskUse(
            sizes.CachedBytes, sizes.UnwrittenBytes, sizes.ChangedBytes, sizes.ChangedKeys, IndexBytes,
            files?.Length ?? 0, obsolete, files?.MostRuns ?? 0, isPartial)
        {
            BufferFill = store.BacklogFill,
            PatchedBytes = sizes.PatchedBytes,
            MergeReserve = files?.MergeReserve ?? 0,
        };
    }

    /// <inheritdoc/>
    public bool IsCopy(ReadOnlyMemory<byte> payload) => KeyValueStateMachine.IsCopy(payload.Span);

    /// <inheritdoc/>
    public IFetch? Prefetch(ReadOnlyMemory<byte> payload, FetchPurpose purpose)
    {
        IFetch? fetch = Cache.Prefetch(store.State, payload.Span, purpose);
        if (fetch is not null)
        {
            engine.Counters.Misses.Add(1);
            engine.Counters.ColdKeys.Add(fetch.Keys);
        }
        else if (purpose != FetchPurpose.Ahead)
        {
            engine.Counters.Hits.Add(1);
        }

        return fetch;
    }

    /// <inheritdoc/>
    public (long Least, long Most) WeighValues(ReadOnlyMemory<byte> payload) => Cache.WeighValues(store.State, payload.Span);

    /// <inheritdoc/>
    public IFetch? Preload(long roomBytes) => StoreCache.Preload(store.State, roomBytes);

    /// <inheritdoc/>
    public bool Evict(long bytes)
    {
        store.DropView();
        return Cache.Evict(store.State, bytes);
    }

    /// <inheritdoc/>
    public ICheckpoint BeginCheckpoint(LogIndex index, bool mayRewrite = false) => new Checkpoint(this, index.Value, mayRewrite);

    /// <inheritdoc/>
    public IMerge? BeginMerge(long roomBytes, bool isSending, bool isShortOfSpace = false)
    {
        DeleteUnused();
        if (Current is not { } catalog) return null;
        foreach (ShardMerge running in _merges) roomBytes -= running.InputBytes;

        // A merge of runs that a capture or a move reads would take space and free none.
        _pinned.Clear();
        if (isShortOfSpace)
        {
            IEnumerable<RunSet> captured = store.CapturedFiles.Cast<Catalog>().SelectMany(static held => held.Sets);
            _pinned.UnionWith(captured.Concat(store.ExportedItems.Cast<RunSet>()).SelectMany(static set => set.Runs));
        }

        (int Shard, MergePlan Plan)? best = isShortOfSpace ? PlanForSpace(catalog, roomBytes) : null;
        for (int i = 0, count = best is null ? catalog.Sets.Length : 0; i < count; i++)
        {
            RunSet set = catalog.Sets[i];
            if (best is { Shard: var other } && catalog.Sets[other].Runs.Length >= set.Runs.Length) continue;
            if (store.State.DataOf(i).Cache.Stored != set) continue;

            // The runs of a copy share no key, so a merge would only write them again. One whole merge follows the copy.
            bool isCopy = store.State.IsBeingCopied(i) && MergePolicy.CountOrdered(set.Runs) == set.Runs.Length;
            if (isCopy && set.Runs.Length < MergePolicy.MaxCopiedRuns) continue;
            if (Plan(set, roomBytes, postponesWhole: isSending || isCopy) is { } plan) best = (i, plan);
        }

        if (best is not { } chosen) return null;
        _merges.Add(new ShardMerge(this, chosen.Shard, catalog.Sets[chosen.Shard], chosen.Plan));
        return _merges[^1];
    }

    /// <inheritdoc/>
    public bool UndoMerges(ISnapshotFiles last)
    {
        var before = (Catalog)last;
        if (Current is not { MergedBytes: > 0 } current || current.Index != before.Index) return false;

        // An accepted loss has changed the state, too.
        if (!current.Sets.Select(static set => set.Sums).SequenceEqual(before.Sets.Select(static set => set.Sums))) return false;
        for (int i = 0; i < current.Sets.Length; i++)
        {
            Shard shard = store.State.DataOf(i);
            if (shard.Cache.Stored == current.Sets[i]) shard.Cache.Stored = before.Sets[i];
        }

        Replace(new Catalog(this, before.Sets, before.Index));
        return true;
    }

    /// <inheritdoc/>
    public IScrub? BeginScrub(int part) => Current?.Sets[part] is { Runs.Length: > 0 } set ? new ShardScrub(this, part, set) : null;

    /// <inheritdoc/>
    public ISnapshotFiles? RetainFiles() => Current?.Retain();

    /// <inheritdoc/>
    public IIncomingFiles Receive(Stream manifest, ISnapshotFiles? own, CancellationToken cancellationToken)
    {
        StoreState state = store.ReadSnapshot(manifest, out byte[]? catalog, cancellationToken);
        if (catalog is null) throw new InvalidDataException("The leader has announced files, but its snapshot names none.");
        return new IncomingRuns(this, state, CatalogCodec.Decode(catalog, state.Shards.Length), (Catalog?)own);
    }

    /// <inheritdoc/>
    public void Open(StoreState state, byte[] catalog)
    {
        (long index, ShardRuns[] shards) = CatalogCodec.Decode(catalog, state.Shards.Length);
        RunSet[] sets = Array.ConvertAll(shards, shard => new RunSet(this, shard, Array.ConvertAll(shard.Runs, engine.Runs.Open)));
        Open(state, new Catalog(this, sets, index));
        HashSet<string> present = [.. engine.Runs.Disk.List()];
        foreach (Run run in sets.SelectMany(static set => set.Runs))
        {
            if (!present.Contains(run.Info.File)) run.Damage = run.Damaged(0, "the file is missing");
            run.Release();
        }
    }

    /// <inheritdoc/>
    public void Discard(object loaded) => ((StoreState)loaded).Files?.Dispose();

    /// <inheritdoc/>
    public void Close() => store.ReleaseFiles();

    /// <summary>Gives a state from a manifest its runs. The state takes over the reference.</summary>
    internal static void Open(StoreState state, Catalog catalog)
    {
        state.Files = catalog;
        for (int i = 0; i < state.Shards.Length; i++)
        {
            catalog.Sets[i].Sums = ItemSums.Of(state.DataOf(i));
            state.DataOf(i).Cache.Open(catalog.Sets[i], hasKeys: state.DataOf(i).Keys > 0);
            state.IsPartial |= state.DataOf(i).Cache.IsPartial;
        }
    }

    /// <summary>Replaces the runs of the current state, which takes over the reference. The shards must name the new sets.</summary>
    internal void Replace(Catalog catalog)
    {
        Catalog? old = Current;
        store.State.Files = catalog;
        store.DropView();
        old?.Dispose();
    }

    /// <summary>Replaces adjacent runs of a shard by their merge. <paramref name="left"/> has the sums after a loss.</summary>
    /// <returns>False if a move or a snapshot has replaced the shard meanwhile. Otherwise it has only got newer runs on top.</returns>
    internal bool ReplaceRuns(int number, Run[] inputs, Run output, bool isWhole, ItemSums? left = null)
    {
        if (Current is not { } current) return false;
        RunSet old = current.Sets[number];
        int start = Array.IndexOf(old.Runs, inputs[0]);
        if (start < 0 || !old.Runs.Skip(start).Take(inputs.Length).SequenceEqual(inputs)) return false;

        Run[] merged = output.Info.Length > 0 ? [output] : [];
        Run[] runs = [.. old.Runs[..start], .. merged, .. old.Runs[(start + inputs.Length)..]];
        long baseIndex = isWhole ? Math.Max(old.BaseIndex, output.Info.LastRevision) : old.BaseIndex;
        RunSet[] sets = [.. current.Sets];
        sets[number] = new RunSet(this, runs, baseIndex, left?.Bytes ?? old.LiveBytes, old.HighestKey) { Sums = left ?? old.Sums };
        Shard shard = store.State.DataOf(number);
        if (shard.Cache.Stored == old) shard.Cache.Stored = sets[number];
        Replace(new Catalog(this, sets, current.Index) { MergedBytes = current.MergedBytes + inputs.Sum(static run => run.Info.Length) });
        return true;
    }

    internal void DeleteAside(Action delete) => _host!.DeleteAside(delete);

    internal void OnEnded(ShardMerge merge) => _merges.Remove(merge);

    /// <summary>Deletes the files without references on another thread. Thread-safe.</summary>
    internal void DeleteUnused()
    {
        if (_host is not { } host || !engine.Runs.HasUnused || Interlocked.Exchange(ref _isDeleting, 1) != 0) return;
        host.DeleteAside(() =>
        {
            Volatile.Write(ref _isDeleting, 0);
            engine.Runs.DeleteUnused();
        });
    }

    /// <summary>Tells the replica about damage, whichever thread has found it.</summary>
    internal void OnDamaged(RunDamagedException reason)
    {
        if (reason.Run is { } run) run.Damage ??= reason;
        engine.Counters.DamagedReads.Add(1);
        _host?.OnDamaged(reason);
    }

    private bool CannotMerge(Run run) =>
        run.Damage is not null || Repairs.Uses(run) || _pinned.Contains(run) || _merges.Exists(merge => merge.Uses(run));

    /// <summary>Chooses the whole merge that frees the most space.</summary>
    private (int Shard, MergePlan Plan)? PlanForSpace(Catalog catalog, long roomBytes)
    {
        (int Shard, MergePlan Plan)? best = null;
        long most = 0;
        for (int i = 0; i < catalog.Sets.Length; i++)
        {
            RunSet set = catalog.Sets[i];
            long gain = DiskSpace.GainOf(set), length = set.Runs.Sum(static run => run.Info.Length);
            if (gain <= most || store.State.DataOf(i).Cache.Stored != set || Array.Exists(set.Runs, CannotMerge)) continue;
            if (Math.Min(length, set.EstimateLiveLength()) > roomBytes || (length > engine.LongMergeBytes && engine.HasLongMerge)) continue;
            (best, most) = ((i, new MergePlan(0, set.Runs.Length, IsWhole: true)), gain);
        }

        return best;
    }

    private MergePlan? Plan(RunSet set, long roomBytes, bool postponesWhole)
    {
        // Runs above a damaged or pinned one, or above a merge, are merged among themselves. The policy spares the oldest that it sees.
        int busy = Array.FindIndex(set.Runs, CannotMerge);
        if (busy >= 0)
        {
            MergePlan? newer = MergePolicy.Choose(set.Runs.AsSpan(0, busy + 1), set.LiveBytes, allowsWhole: false);
            return newer is { } above && above.Start + above.Count <= busy && Fits(above) ? above : null;
        }

        bool allowsWhole = !postponesWhole || set.Runs.Sum(static run => run.Info.Bytes) > 3 * set.LiveBytes;
        MergePlan whole = new(0, set.Runs.Length, IsWhole: true);
        if (allowsWhole && set.HasCostlyMarks && Fits(whole)) return whole;
        if (MergePolicy.Choose(set.Runs, set.LiveBytes, allowsWhole) is not { } plan) return null;
        if (Fits(plan)) return plan;
        return plan.IsWhole && MergePolicy.Choose(set.Runs, set.LiveBytes, allowsWhole: false) is { } part && Fits(part) ? part : null;

        bool Fits(MergePlan merge)
        {
            long bytes = set.Runs.Skip(merge.Start).Take(merge.Count).Sum(static run => run.Info.Length);
            long written = merge.IsWhole ? Math.Min(bytes, set.EstimateLiveLength()) : bytes;
            return written <= roomBytes && !(bytes > engine.LongMergeBytes && engine.HasLongMerge);
        }
    }
}
