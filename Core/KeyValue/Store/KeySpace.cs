using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A shard's keys as operations see them: items that may expire, by themselves or with a lease. An expired key has no value for any
/// operation, even if it is still stored. <see cref="PassTime"/> removes such keys, a limited number with each entry. A key that a
/// transaction has locked does not expire.
/// </summary>
/// <param name="items">The items.</param>
internal sealed class KeySpace(ItemStore items) : IStoredKeys
{
    private ItemStore _items = items;
    private LockManager _locks = new(items.Id);
    private ExpiryTable? _expiry;

    /// <summary>In a scratch copy: the keys from which it borrows.</summary>
    private KeySpace? _origin;

    /// <summary>Set during an operation that reads only versions, so that heads are enough.</summary>
    private bool _readsHeads;

    /// <summary>The items, including those that have expired.</summary>
    public ref ItemStore Items => ref _items;

    /// <summary>The prepared transactions and their locks.</summary>
    public ref LockManager Locks => ref _locks;

    /// <summary>The keys that expire; null if there are none.</summary>
    public ExpiryTable? Expiry => _expiry;

    /// <summary>The log time of the operation that is being applied.</summary>
    public long TimeMs { get; set; }

    /// <summary>Whether this is the result of <see cref="CreateScratch"/>.</summary>
    public bool IsScratch => _origin is not null;

    private ItemCache Cache => _items.Cache;

    private ExpiryTable Ends => _expiry ?? UseTable(_origin?._expiry?.Clone() ?? new ExpiryTable(1, TimeMs));

    /// <summary>Copies the keys for reading, in constant time.</summary>
    public KeySpace Clone() => new(_items.Clone()) { _locks = _locks.Clone(), _expiry = _expiry?.Clone() };

    /// <summary>Creates an empty copy without locks, on which a transaction can be tried. <see cref="Borrow"/> fills it.</summary>
    public KeySpace CreateScratch() => new(_items.CreateScratch()) { _origin = this, TimeMs = TimeMs };

    /// <summary>In a scratch copy, adds the origin's value of a key without copying it, unless it is here already.</summary>
    public void Borrow(ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref _origin!.Cache.Find(key, needsValue);
        if (Unsafe.IsNullRef(in item) || _origin.IsOver(key, item)) return;
        ref Item own = ref Cache.GetOrAdd(key, out bool exists);
        if (exists && !own.IsHead) return;
        own = item;
        own.Expires = false;
    }

    /// <summary>Executes an operation on one key.</summary>
    public OperationReply Execute(in OperationView operation, int maxValueBytes)
    {
        if (ValuePatch.Is(operation.Kind)) return Patch(operation, maxValueBytes);

        // Several threads may read one clone, so only a write sets the flag.
        if (operation.Kind is not (OperationKind.CompareAndSet or OperationKind.PutIfAbsent))
            return OperationTable.Execute(this, operation, maxValueBytes);
        _readsHeads = true;
        try
        {
            return OperationTable.Execute(this, operation, maxValueBytes);
        }
        finally
        {
            _readsHeads = false;
        }
    }

    /// <inheritdoc/>
    public long Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => Read(key, !_readsHeads, out value);

    /// <summary>Reads a key's version, and its value if that is needed or in memory.</summary>
    public long Read(ReadOnlySpan<byte> key, bool needsValue, out ReadOnlySpan<byte> value)
    {
        ref readonly Item item = ref Cache.Find(key, needsValue);
        if (Unsafe.IsNullRef(in item) || IsOver(key, item))
        {
            value = default;
            return 0;
        }

        value = item.IsHead ? default : item.Value;
        return item.Version;
    }

    /// <inheritdoc/>
    public long Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, keepsEnd: false);

    /// <inheritdoc/>
    public long Update(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, keepsEnd: true);

    /// <inheritdoc/>
    long IStoredKeys.SetPatched(ReadOnlySpan<byte> key, byte[] value, ReadOnlySpan<byte> patch) =>
        Set(key, value, keepsEnd: false, value, _items.Tail is not null && CanBeReplayed(key, new ValuePatch(patch)) ? patch : default);

    /// <inheritdoc/>
    public bool TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version)
    {
        Cache.Require(key, needsValue: true);
        ref Item item = ref Cache.FindForUpdate(key);
        if (Unsafe.IsNullRef(in item) || item.IsMark)
        {
            version = value.Length > maxBytes ? 0 : Set(key, value);
            return version > 0;
        }

        if (RemoveIfOver(key, item)) return TryAppend(key, value, maxBytes, out version);
        return _items.TryAppend(key, ref item, value, maxBytes, out version);
    }

    /// <inheritdoc/>
    public bool Remove(ReadOnlySpan<byte> key)
    {
        Cache.Require(key, needsValue: false);
        ref readonly Item item = ref Cache.Peek(key);
        if (Unsafe.IsNullRef(in item) || RemoveIfOver(key, item)) return false;
        Remove(key, item);
        return true;
    }

    /// <summary>Removes a key if it is in memory and has expired.</summary>
    public void RemoveIfOver(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref Cache.Peek(key);
        if (!Unsafe.IsNullRef(in item)) RemoveIfOver(key, item);
    }

    /// <summary>Whether a key has expired.</summary>
    /// <param name="key">The key.</param>
    /// <param name="item">Its item.</param>
    public bool IsOver(ReadOnlySpan<byte> key, in Item item) => item.Expires && _expiry!.IsOver(key) && !_locks.IsLocked(key);

    /// <summary>Whether the key at a cursor has expired, or is a chunk of the tail.</summary>
    public bool Hides(in ItemCursor cursor) =>
        cursor.Expires ? _expiry!.IsOver(cursor.Key.Span) && !_locks.IsLocked(cursor.Key.Span) : ArchivedKeys.IsChunk(cursor.Key.Span);

    /// <summary>The number of keys that have expired and are not removed yet. It does not read the disk.</summary>
    public int CountOver()
    {
        if (_expiry is null) return 0;
        int count = 0;
        for (CowTree<Expiry>.Cursor cursor = _expiry.Seek([ExpiryTable.KeyRecord], inclusive: true); !cursor.IsEnd; cursor.MoveNext())
        {
            ReadOnlySpan<byte> key = cursor.Key.Span[1..];
            if (_expiry.IsOver(key) && !_locks.IsLocked(key)) count++;
        }

        return count;
    }

    /// <inheritdoc/>
    public void ExpireAfter(ReadOnlySpan<byte> key, long timeToLiveMs)
    {
        ExpiryTable ends = Ends;
        Bind(key, ends, ends.EndAfter(TimeMs, timeToLiveMs), 0);
    }

    /// <inheritdoc/>
    public bool HasLease(long lease) => (_expiry ?? _origin?._expiry)?.HasLease(lease) == true;

    /// <inheritdoc/>
    public void Attach(ReadOnlySpan<byte> key, long lease) => Bind(key, Ends, 0, lease);

    /// <inheritdoc/>
    public bool TryKeepLease(long lease, long timeToLiveMs)
    {
        if (timeToLiveMs == 0 && _expiry is null && _origin?._expiry is null) return false;
        return Ends.TryKeep(lease, TimeMs, timeToLiveMs);
    }

    /// <inheritdoc/>
    public bool TryEndLease(long lease)
    {
        if (_expiry?.TryEnd(lease) != true) return false;
        RemoveOver(ExpiryTable.RemovedAtOnce);
        return true;
    }

    /// <summary>Advances the shard's own time, and removes expired keys.</summary>
    /// <param name="logMs">The entry's log time.</param>
    /// <param name="passed">The time that the leader has measured.</param>
    /// <param name="limit">The maximum number of keys to remove.</param>
    public void PassTime(long logMs, in TimePassed passed, int limit)
    {
        TimeMs = logMs;
        if (_expiry is null) return;
        _expiry.Advance(logMs, passed.SinceMs, passed.ElapsedMs);
        _locks.KeepHeldLeases(_expiry);
        RemoveOver(limit);
        _items.SealTail();
    }

    /// <summary>Continues the shard's time in this group's log.</summary>
    /// <param name="logMs">The log time of the activation.</param>
    public void RebaseTime(long logMs) => _expiry?.Rebase(logMs);

    /// <summary>Sets the shard's own time from a snapshot or another group's copy.</summary>
    public void ImportTime(long nowMs, long atMs)
    {
        if (_expiry is null || _expiry.IsEmpty) UseTable(new ExpiryTable(nowMs, atMs));
    }

    /// <summary>Adds a record from a snapshot or another group's copy. The keys and <see cref="ImportTime"/> must come first.</summary>
    /// <returns>False if it is malformed, exists already or has no key.</returns>
    public bool TryImportExpiry(ReadOnlySpan<byte> record, in Expiry expiry)
    {
        if (_expiry is not { } ends || !ends.TryImport(record, expiry, out ReadOnlySpan<byte> key)) return false;
        if (key.IsEmpty) return true;
        Cache.Require(key, needsValue: false);
        ref Item item = ref Cache.FindForUpdate(key);
        if (Unsafe.IsNullRef(in item) || item.IsMark) return false;
        item.Expires = true;
        return true;
    }

    /// <summary>Forgets lost keys, and takes the sums of the items that are left.</summary>
    /// <remarks>A loss changes the state outside of the log, so only the sole member of a group may accept one.</remarks>
    public void AcceptLoss(IEnumerable<byte[]> lost, long keys, long bytes, UInt128 hash)
    {
        foreach (byte[] key in lost)
        {
            ref readonly Item item = ref Cache.FindCached(key);
            if (!Unsafe.IsNullRef(in item) && item.Expires) DropEnd(key);
            Cache.Drop(key);
        }

        _items.AcceptLoss(keys, bytes, hash);
    }

    // A patch of a lost value is lost, too. It still takes its revision, because later entries of the log expect their versions.
    private OperationReply Patch(in OperationView operation, int maxValueBytes)
    {
        OperationReply reply = OperationTable.Execute(this, operation, maxValueBytes);
        if (reply.Status != OperationStatus.PatchRefused) return reply;
        ValuePatch patch = new(operation.Value);
        bool isLost = patch.SourceCount == 0 && IsStandIn(operation.Key);
        for (int i = 0; i < patch.SourceCount && operation.Kind == OperationKind.CompareAndPatch; i++) isLost |= IsStandIn(patch.Source(i));
        if (!isLost) return reply;
        long version = Set(operation.Key, default);
        _items.MarkLost(operation.Key);
        return new OperationReply(OperationStatus.Ok, version);
    }

    // A restore has only the key's family in memory. A base may lack a source that expires, and have a later value of a locked one.
    private bool CanBeReplayed(ReadOnlySpan<byte> key, ValuePatch patch)
    {
        for (int i = 0; i < Math.Max(1, patch.SourceCount); i++)
        {
            ReadOnlySpan<byte> source = patch.SourceCount == 0 ? key : patch.Source(i);
            if (!ArchivedKeys.FamilyOf(source).SequenceEqual(ArchivedKeys.FamilyOf(key)) || _expiry?.Left(source) is not null) return false;
            if (!source.SequenceEqual(key) && _locks.IsLocked(source)) return false;
        }

        return true;
    }

    private bool IsStandIn(ReadOnlySpan<byte> key)
    {
        long version = Read(key, needsValue: false, out _);
        return _items.IsStandIn(key, version) || _origin?._items.IsStandIn(key, version) == true;
    }

    private long Set(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool keepsEnd, byte[]? patched = null, ReadOnlySpan<byte> patch = default)
    {
        ref Item item = ref _items.SlotOf(key, out bool exists);
        if (item.Expires)
        {
            // The recorded changes must show that the old value ended.
            if (RemoveIfOver(key, item)) return Set(key, value, keepsEnd, patched, patch);
            if (!keepsEnd) Unbind(key, ref item);
        }

        long version =
            patched is null ? _items.Put(key, ref item, exists, value) : _items.PutPatched(key, ref item, exists, patched, patch);
        if (item.Expires) RecordEnd(key, _expiry!);
        return version;
    }

    private void Remove(ReadOnlySpan<byte> key, in Item item)
    {
        if (item.Expires) DropEnd(key);
        _items.Remove(key, item);
    }

    private ExpiryTable UseTable(ExpiryTable table)
    {
        Cache.NoteChange();
        return _expiry = table;
    }

    private void Bind(ReadOnlySpan<byte> key, ExpiryTable ends, long endMs, long lease)
    {
        ref Item item = ref Cache.FindForUpdate(key);
        if (item.Expires) ends.Drop(key);
        else _items.TailOf(key)?.Exclude(item.HashOf(key));
        ends.Add(key, endMs, lease);
        item.Expires = true;
        RecordEnd(key, ends);
    }

    private void RecordEnd(ReadOnlySpan<byte> key, ExpiryTable ends)
    {
        long leftMs = ends.Left(key) ?? 0;
        _items.Recorder?.SetLifetime(leftMs);
        _items.TailOf(key)?.SetEnd(ends.NowMs + Math.Max(1, leftMs));
    }

    private void Unbind(ReadOnlySpan<byte> key, ref Item item)
    {
        _items.TailOf(key)?.Include(item.HashOf(key));
        item.Expires = false;
        DropEnd(key);
    }

    private void DropEnd(ReadOnlySpan<byte> key)
    {
        _expiry!.Drop(key);
        if (_expiry.IsEmpty) _expiry = null;
    }

    private bool RemoveIfOver(ReadOnlySpan<byte> key, in Item item)
    {
        if (!IsOver(key, item)) return false;
        Remove(key, item);
        return true;
    }

    private void RemoveOver(int limit)
    {
        while (_expiry?.NextOver(ref limit) is { } key)
        {
            // A transaction that has read the key may still be committed.
            if (_locks.IsLocked(key)) _locks.KeepLocked(_expiry, key);
            else Remove(key, Cache.FindCached(key));
        }

        if (_expiry is { IsEmpty: true }) _expiry = null;
    }
}
