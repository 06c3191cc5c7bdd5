using System.Runtime.CompilerServices;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// The items of one revision of a shard: a tree in memory, as a cache of the items on disk. <see cref="ItemStore"/> changes them.
/// </summary>
/// <remarks>
/// A complete shard has all its items in the tree, and never reads the disk. In a partial shard the tree has the changes since the last
/// checkpoint, a mark for each removed key, at least the head of each key that expires, and the items that were fetched. Replicas differ
/// in what they cache.
/// </remarks>
/// <param name="tree">The items.</param>
/// <param name="valueBytes">The bytes of their values' buffers.</param>
/// <param name="revision">The revision.</param>
internal sealed class ItemCache(CowTree<Item> tree, long valueBytes, long revision) : IRemovedKeys
{
    private readonly CowTree<Item> _tree = tree;

    /// <summary>The bytes of the values' buffers in the tree, with the unused space that appends and overwrites leave.</summary>
    private long _valueBytes = valueBytes;

    /// <summary>Null before the first checkpoint, which writes all items, and in a clone.</summary>
    private CheckpointProgress? _checkpoints;

    /// <summary>The key at which the next eviction begins.</summary>
    private byte[] _hand = [];

    /// <summary>The revision at the last <see cref="Pin"/>.</summary>
    private long _pinnedRevision;

    private long? _clonedAt;

    /// <summary>Creates an empty cache.</summary>
    public ItemCache(long revision)
        : this(new CowTree<Item>(ItemPages.Tidy), 0, revision)
    {
    }

    /// <summary>The memory of a key without the bytes of key and value: its slot in the tree, and the headers of two arrays.</summary>
    public static int ItemBytes => CowTree<Item>.SlotBytes + CowTree<Item>.ArrayBytes;

    /// <summary>The number of the shard's writes, which gives the versions. It never decreases.</summary>
    public long Revision { get; private set; } = revision;

    /// <inheritdoc/>
    public long CommonRevision => _clonedAt ?? Revision;

    /// <summary>The items as of the last checkpoint; null before the first one, and in a clone of a complete shard.</summary>
    public StoredItems? Stored { get; set; }

    /// <summary>The revision of <see cref="Stored"/>.</summary>
    public long StoredRevision => _checkpoints?.StoredRevision ?? 0;

    /// <summary>Is set at each change of a size, for <see cref="CacheTotals"/>. Empty in a clone.</summary>
    public Memory<bool> ChangeFlag { get; set; }

    /// <summary>Whether some items may be only on disk.</summary>
    public bool IsPartial { get; private set; }

    /// <summary>The number of the tree's items, heads and marks.</summary>
    public int Count => _tree.Count;

    /// <summary>An estimate of the tree's memory in bytes.</summary>
    public long MemoryBytes => _tree.KeyBytes + _valueBytes + ((long)_tree.Count * ItemBytes);

    /// <summary>The keys that were changed since the last checkpoint began; null before the first one.</summary>
    public ChangedKeys? Changes => _checkpoints?.Changes;

    /// <summary>An estimate of the memory of the items that were changed since the last checkpoint began, in bytes.</summary>
    public long ChangedBytes => Changes?.Bytes ?? MemoryBytes;

    /// <summary>The bytes of all values that patches have made since the last checkpoint began.</summary>
    public long PatchedBytes { get; set; }

    /// <summary>An estimate of the memory of all items that are not on disk, in bytes.</summary>
    public long UnwrittenBytes => Stored is null ? MemoryBytes : Math.Min(MemoryBytes, _checkpoints!.UnwrittenBytes);

    /// <summary>The bytes of pinned items that were overwritten, removed or evicted. It never decreases.</summary>
    public long SupersededBytes { get; private set; }

    /// <summary>How often items were evicted.</summary>
    public long Evictions { get; private set; }

    /// <summary>How often the shard has become complete.</summary>
    public int Completions { get; private set; }

    /// <summary>All items up to this key are in the tree; empty if that is known of none.</summary>
    public byte[] LoadedTo { get; set; } = [];

    /// <summary>The number of keys that <see cref="Append"/> can add to one leaf.</summary>
    public int AppendRoom => _tree.AppendRoom;

    /// <summary>Copies the items for reading, in constant time.</summary>
    public ItemCache Clone() =>
        new(_tree.Clone(), _valueBytes, Revision) { IsPartial = IsPartial, Stored = IsPartial ? Stored : null, _clonedAt = CommonRevision };

    /// <summary>Begins to count the current items in <see cref="SupersededBytes"/>, because a clone keeps them for a long time.</summary>
    public void Pin() => _pinnedRevision = Revision;

    /// <summary>Finds a key, even if it has expired. A key that is not in memory is read from the disk, and not cached.</summary>
    /// <param name="key">The key.</param>
    /// <param name="needsValue">False if a head is enough.</param>
    /// <returns>The item, or a null reference. Valid until the next change.</returns>
    public ref readonly Item Find(ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref _tree.Find(key);
        if (Unsafe.IsNullRef(in item)) return ref MayBeStored(key) ? ref FindStored(key, needsValue, expires: false) : ref item;
        if (item.IsMark) return ref Unsafe.NullRef<Item>();
        return ref item.IsHead && needsValue ? ref FindStored(key, needsValue, item.Expires) : ref item;
    }

    /// <summary>Finds a key in memory, for estimates. The item may be a head.</summary>
    /// <returns>The item; a null reference if it has no value, or is only on disk.</returns>
    public ref readonly Item Peek(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _tree.Find(key);
        return ref !Unsafe.IsNullRef(in item) && item.IsMark ? ref Unsafe.NullRef<Item>() : ref item;
    }

    /// <inheritdoc/>
    public long? RemovalOf(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _tree.Find(key);
        return !Unsafe.IsNullRef(in item) && item.IsMark ? item.Version : null;
    }

    /// <summary>Whether the tree knows if a key has a value.</summary>
    public bool IsKnown(ReadOnlySpan<byte> key) => !IsPartial || !Unsafe.IsNullRef(in _tree.Find(key));

    /// <summary>Finds a key's item, head or mark in the tree; a null reference if it has none.</summary>
    public ref readonly Item FindCached(ReadOnlySpan<byte> key) => ref _tree.Find(key);

    /// <summary>Finds a key's item, head or mark in the tree, and lets it survive the next round of eviction.</summary>
    public ref readonly Item Touch(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _tree.Find(key);
        if (!Unsafe.IsNullRef(in item) && !item.IsUsed) Unsafe.AsRef(in item).IsUsed = true;
        return ref item;
    }

    /// <summary>Whether a key that the tree lacks may be on disk.</summary>
    public bool MayBeStored(ReadOnlySpan<byte> key) => IsPartial && key.SequenceCompareTo(Stored!.HighestKey) <= 0;

    /// <summary>Starts reading the items in key order; see <see cref="CowTree{TValue}.Seek"/>.</summary>
    /// <remarks>The disk is read only within <paramref name="range"/>. The caller must stop at the first key outside it.</remarks>
    public ItemCursor Seek(ReadOnlySpan<byte> key, bool inclusive, CursorScope scope, KeyRange range = default) =>
        new(_tree.Seek(key, inclusive), MayBeStored(key) ? scope.Add(Stored!.Seek(key, inclusive, range, this)) : null, isReverse: false);

    /// <summary>Starts reading the items backwards; see <see cref="CowTree{TValue}.SeekBelow"/> and <see cref="Seek"/>.</summary>
    public ItemCursor SeekBelow(ReadOnlySpan<byte> bound, CursorScope scope, KeyRange range = default) =>
        new(_tree.SeekBelow(bound), IsPartial ? scope.Add(Stored!.SeekBelow(bound, range, this)) : null, isReverse: true);

    /// <summary>Starts reading the tree's items, heads and marks.</summary>
    public CowTree<Item>.Cursor SeekCached(ReadOnlySpan<byte> key) => _tree.Seek(key, inclusive: true);

    /// <summary>Puts a key into the tree before it is changed. The loop has fetched it, so only a clone reads the disk here.</summary>
    public void Require(ReadOnlySpan<byte> key, bool needsValue)
    {
        if (IsPartial) Fetch(key, needsValue);
    }

    /// <summary>Finds a key's slot in the tree for a change; a null reference if it has none.</summary>
    public ref Item FindForUpdate(ReadOnlySpan<byte> key)
    {
        NoteChange();
        return ref _tree.FindForUpdate(key);
    }

    /// <summary>Finds a key's slot in the tree for a change, or adds an empty one.</summary>
    public ref Item GetOrAdd(ReadOnlySpan<byte> key, out bool exists)
    {
        NoteChange();
        return ref _tree.GetOrAdd(key, out exists);
    }

    /// <summary>Adds a slot after all others; a null reference if the key is not the highest.</summary>
    public ref Item Append(Slice key)
    {
        NoteChange();
        return ref _tree.Append(key);
    }

    /// <summary>Begins the next revision, and returns it.</summary>
    public long NextRevision() => ++Revision;

    /// <summary>Accounts for a value that was written into its slot.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">Its version before the change; 0 if it is new or imported.</param>
    /// <param name="bytes">The memory of the value.</param>
    public void OnWritten(ReadOnlySpan<byte> key, long version, int bytes)
    {
        NoteChange();
        _checkpoints?.Add(key, version, ItemBytes + key.Length + bytes);
        _valueBytes += bytes;
    }

    /// <summary>Accounts for an item that is about to be overwritten or removed.</summary>
    public void OnSuperseded(ReadOnlySpan<byte> key, in Item item)
    {
        NoteChange();
        _valueBytes -= item.MemoryBytes;
        CountPinned(key, item);
        _checkpoints?.Subtract(item.Version, ItemBytes + key.Length + item.MemoryBytes);
    }

    /// <summary>Notes whether an import keeps the key order. Called before the key is added.</summary>
    public void OnImport(ReadOnlySpan<byte> key)
    {
        if (_checkpoints is not null && (MayBeStored(key) || !_tree.Seek(key, inclusive: true).IsEnd)) _checkpoints.AddUnorderedImport();
    }

    /// <summary>Removes a key at the current revision. In a partial shard, a mark hides the item on disk.</summary>
    public void Remove(ReadOnlySpan<byte> key)
    {
        NoteChange();
        if (IsPartial) _tree.FindForUpdate(key) = Item.Mark(Revision);
        else _tree.Remove(key);
        _checkpoints?.Add(key, 0, ItemBytes + key.Length);
    }

    /// <summary>Forgets a key that is lost on disk.</summary>
    public void Drop(ReadOnlySpan<byte> key)
    {
        NoteChange();
        ref readonly Item item = ref _tree.Find(key);
        if (Unsafe.IsNullRef(in item)) return;
        _valueBytes -= item.MemoryBytes;
        _tree.Remove(key);
    }

    /// <summary>Makes the fetches that are under way discard their items.</summary>
    public void InvalidateFetches() => (Completions, Evictions, LoadedTo) = (Completions + 1, Evictions + 1, []);

    /// <summary>Caches an item, head or mark from the disk. Whatever the tree has is at least as new, so only a head is replaced.</summary>
    public void Accept(ReadOnlySpan<byte> key, in Item fetched)
    {
        NoteChange();
        if (!IsPartial) return;
        ref Item item = ref _tree.GetOrAdd(key, out bool exists);
        if (exists && !(item.IsHead && fetched.HasValue && fetched.Version == item.Version)) return;
        bool expires = item.Expires;
        _valueBytes += fetched.MemoryBytes - (exists ? item.MemoryBytes : 0);
        item = fetched;
        item.Expires = expires;
    }

    /// <summary>Adds the head of a key that expires, from a manifest. The shard's sums include it already.</summary>
    /// <returns>False if the key exists already, or if its version is invalid.</returns>
    public bool TryAddHead(ReadOnlySpan<byte> key, in Item head)
    {
        NoteChange();
        ref Item item = ref _tree.GetOrAdd(key, out bool exists);
        if (exists || head.Version < 1 || head.Version > Revision) return false;
        item = head;
        _valueBytes += head.MemoryBytes;
        return true;
    }

    /// <summary>Records that all items are in the tree.</summary>
    public void MarkComplete()
    {
        NoteChange();
        (IsPartial, LoadedTo, Completions) = (false, [], Completions + 1);
    }

    /// <summary>Connects a shard from a manifest to its items.</summary>
    public void Open(StoredItems stored, bool hasKeys)
    {
        NoteChange();
        (Stored, IsPartial, _checkpoints) = (stored, hasKeys, new CheckpointProgress(Revision, 0));
    }

    /// <summary>Begins a checkpoint of the current revision.</summary>
    /// <returns>The keys that the checkpoint must write, if the shard has stored items. Otherwise it must write all items.</returns>
    public ChangedKeys BeginCheckpoint()
    {
        NoteChange();
        PatchedBytes = 0;
        return (_checkpoints ??= new CheckpointProgress(0, MemoryBytes)).Begin(Revision);
    }

    /// <summary>Records that the checkpoint is durable. The items that have not changed again can be evicted.</summary>
    public void CompleteCheckpoint(StoredItems stored)
    {
        NoteChange();
        Stored = stored;
        _checkpoints!.Complete();
    }

    /// <inheritdoc cref="CheckpointProgress.Abort"/>
    public void AbortCheckpoint()
    {
        NoteChange();
        _checkpoints!.Abort();
    }

    /// <summary>Moves the hand of the clock, and drops the items that are on disk and were not used since it last passed them.</summary>
    /// <param name="held">The keys that must stay.</param>
    /// <param name="bytes">The value of <paramref name="freed"/> at which to stop.</param>
    /// <param name="freed">Increased by the freed bytes.</param>
    /// <param name="steps">The number of items to examine, reduced by the number examined.</param>
    /// <returns>Whether the hand has passed the last key.</returns>
    public bool Evict(HeldKeys held, long bytes, ref long freed, ref int steps)
    {
        if (Stored is not { } stored || _checkpoints!.HasUnorderedImports)
        {
            steps -= Math.Min(steps, Count);
            return true;
        }

        List<Slice>? victims = null;
        CowTree<Item>.Cursor cursor = _tree.Seek(_hand, inclusive: true);
        for (; !cursor.IsEnd && steps > 0 && freed < bytes; cursor.MoveNext(), steps--)
        {
            ref readonly Item item = ref cursor.Value;
            ReadOnlySpan<byte> key = cursor.Key.Span;

            // Imported items have old versions, but they arrive in key order.
            bool isUnwritten = item.Version > StoredRevision || (!item.IsMark && key.SequenceCompareTo(stored.HighestKey) > 0);
            if (isUnwritten || (item.Expires && item.MemoryBytes <= Item.HashBytes)) continue;
            if (item.IsUsed)
            {
                Unsafe.AsRef(in item).IsUsed = false;
            }
            else if (!held.Contains(key))
            {
                (victims ??= []).Add(cursor.Key);
                freed += item.MemoryBytes + (item.Expires ? -Item.HashBytes : ItemBytes + key.Length);
            }
        }

        _hand = cursor.IsEnd ? [] : cursor.Key.Span.ToArray();
        bool isEnd = cursor.IsEnd;
        if (victims is null) return isEnd;
        NoteChange();
        if (!IsPartial) BecomePartial();
        (Evictions, LoadedTo) = (Evictions + 1, []);
        foreach (Slice key in victims) Evict(key.Span);
        return isEnd;
    }

    /// <summary>Makes <see cref="CacheTotals"/> measure the shard again.</summary>
    public void NoteChange() => ChangeFlag.Span.Fill(true);

    private void Evict(ReadOnlySpan<byte> key)
    {
        ref Item item = ref _tree.FindForUpdate(key);
        if (!item.IsMark) CountPinned(key, item);
        _valueBytes -= item.MemoryBytes;
        if (!item.Expires)
        {
            _tree.Remove(key);
            return;
        }

        item = Item.Head(item.Version, item.Length, item.HashOf(key));
        item.Expires = true;
        _valueBytes += item.MemoryBytes;
    }

    /// <summary>A complete shard removes keys from its tree. The removals that are not on disk yet need marks from here on.</summary>
    private void BecomePartial()
    {
        IsPartial = true;
        foreach (Slice key in _checkpoints!.UnwrittenKeys())
        {
            if (Unsafe.IsNullRef(in _tree.Find(key.Span))) _tree.GetOrAdd(key.Span, out _) = Item.Mark(Revision);
        }
    }

    private void CountPinned(ReadOnlySpan<byte> key, in Item item)
    {
        if (item.Version <= _pinnedRevision) SupersededBytes += ItemBytes + key.Length + item.MemoryBytes;
    }

    private void Fetch(ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref _tree.Find(key);
        if (Unsafe.IsNullRef(in item) ? MayBeStored(key) : item.IsHead && needsValue)
            Accept(key, Stored!.Find(key, needsValue ? int.MaxValue : 0));
    }

    private ref readonly Item FindStored(ReadOnlySpan<byte> key, bool needsValue, bool expires)
    {
        Invariant.Check(IsPartial, "the value of a key is neither in memory nor on disk");
        Item[] found = [Stored!.Find(key, needsValue ? int.MaxValue : 0)];
        if (found[0].IsMark) return ref Unsafe.NullRef<Item>();
        found[0].Expires = expires;
        return ref found[0];
    }
}
