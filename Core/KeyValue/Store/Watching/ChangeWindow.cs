namespace Quorleans.KeyValue.Store;

/// <summary>
/// The recent changes of all replicas of a node, up to a maximum size; the oldest are dropped first. They are neither replicated nor stored. A
/// restarted node reads them from the log again.
/// </summary>
/// <param name="shardCount">The cluster's number of shards.</param>
/// <param name="maxBytes">The maximum size. The newest entry is always kept.</param>
internal sealed class ChangeWindow(int shardCount, long maxBytes)
{
    private const int IndexBits = 24;
    private readonly Dictionary<GroupRef, ChangeTrail?[]> _trails = [];
    private StoreChanges?[] _entries = new StoreChanges?[64]; // by number, modulo the length, which is a power of two
    private long _first;
    private long _next;
    private long _allowedBytes = long.MaxValue;

    /// <summary>The size in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The groups that have, or had, a replica on this node.</summary>
    public IEnumerable<GroupRef> Groups => _trails.Keys;

    /// <summary>Adds an entry's changes. The caller adds each record to the trails with <see cref="Add"/>.</summary>
    /// <returns>The entry's number.</returns>
    public long Take(StoreChanges changes)
    {
        if (_next - _first == _entries.Length) Grow();
        _entries[_next & (_entries.Length - 1)] = changes;
        Bytes += changes.Bytes;
        long number = _next++;
        Trim();
        return number;
    }

    /// <summary>Keeps the window below a size until the next call. The maximum size applies in any case.</summary>
    public void Limit(long bytes)
    {
        _allowedBytes = bytes;
        Trim();
    }

    /// <summary>Adds a change to its shard's trail.</summary>
    /// <param name="trail">The trail.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="entry">The entry's number.</param>
    /// <param name="index">The record's index in the entry.</param>
    public static void Add(ChangeTrail trail, long revision, long entry, int index) => trail.Add(revision, (entry << IndexBits) | (uint)index);

    /// <summary>The trails of a group's replica, by shard; null for shards that it never had.</summary>
    public ChangeTrail?[] TrailsOf(GroupRef group)
    {
        if (!_trails.TryGetValue(group, out ChangeTrail?[]? trails)) _trails.Add(group, trails = new ChangeTrail?[shardCount]);
        return trails;
    }

    /// <summary>The trail of a shard in a group's replica.</summary>
    public ChangeTrail TrailOf(GroupRef group, int shard) => TrailsOf(group)[shard] ??= new ChangeTrail();

    /// <summary>Finds a replica that has the change after a revision. If there are several, returns the one with the newest changes.</summary>
    /// <returns>Null if no replica has it.</returns>
    public ChangeTrail? FindNext(int shard, long revision)
    {
        ChangeTrail? best = null;
        foreach (ChangeTrail?[] trails in _trails.Values)
            if (trails[shard] is { } trail && trail.HasNext(revision) && (best is null || trail.Last > best.Last)) best = trail;
        return best;
    }

    /// <summary>Reads a change that a trail has.</summary>
    /// <param name="trail">The trail.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="record">The change.</param>
    /// <returns>The entry that contains its key and value.</returns>
    public StoreChanges Read(ChangeTrail trail, long revision, out StoreChanges.Record record)
    {
        long place = trail.PlaceOf(revision);
        StoreChanges entry = _entries[(place >> IndexBits) & (_entries.Length - 1)]!;
        record = entry.Records[(int)(place & ((1 << IndexBits) - 1))];
        return entry;
    }

    /// <summary>Removes a group that has no replica here any more, if none of its changes are left.</summary>
    public void ForgetIfEmpty(GroupRef group)
    {
        if (!_trails.TryGetValue(group, out ChangeTrail?[]? trails)) return;
        foreach (ChangeTrail? trail in trails)
            if (trail is not null && (trail.IsServed || trail.First <= trail.Last)) return;
        _trails.Remove(group);
    }

    private void Trim()
    {
        while (Bytes > Math.Min(maxBytes, _allowedBytes) && _next - _first > 1) RemoveFirst();
    }

    private void RemoveFirst()
    {
        long number = _first++;
        ref StoreChanges? slot = ref _entries[number & (_entries.Length - 1)];
        StoreChanges entry = slot!;
        slot = null;
        Bytes -= entry.Bytes;
        if (!_trails.TryGetValue(entry.Group, out ChangeTrail?[]? trails)) return;
        ReadOnlySpan<StoreChanges.Record> records = entry.Records;
        for (int i = 0; i < records.Length; i++)
            if (records[i].Kind < StoreChanges.Served) trails[records[i].Shard]?.Remove(records[i].Revision, (number << IndexBits) | (uint)i);
    }

    private void Grow()
    {
        StoreChanges?[] entries = new StoreChanges?[2 * _entries.Length];
        for (long number = _first; number < _next; number++) entries[number & (entries.Length - 1)] = _entries[number & (_entries.Length - 1)];
        _entries = entries;
    }
}
