using System.Runtime.CompilerServices;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

// The tree as a cache of the items on disk. A complete shard has all its items in the tree, and never reads the disk. In a partial shard
// the tree has the changes since the last checkpoint, a mark for each removed key, at least the head of each key that expires, and the
// items that were fetched. None of this is replicated.
internal sealed partial class Shard
{
    /// <summary>The key at which the next eviction begins.</summary>
    private byte[] _hand = [];

    /// <summary>The items as of the last checkpoint; null before the first one, and in a clone of a complete shard.</summary>
    public StoredItems? Stored { get; set; }

    /// <summary>Whether some items may be only on disk.</summary>
    public bool IsPartial { get; private set; }

    /// <summary>The number of the tree's items, heads and marks.</summary>
    public int CachedKeys => _data.Count;

    /// <summary>How often items were evicted.</summary>
    public long Evictions { get; private set; }

    /// <summary>How often the shard has become complete.</summary>
    public int Completions { get; private set; }

    /// <summary>All items up to this key are in the tree; empty if that is known of none.</summary>
    public byte[] LoadedTo { get; set; } = [];

    /// <summary>Finds a key, even if it has expired. A key that is not in memory is read from the disk, and not cached.</summary>
    /// <param name="key">The key.</param>
    /// <param name="needsValue">False if a head is enough.</param>
    /// <returns>The item, or a null reference. Valid until the next change.</returns>
    public ref readonly Item Find(ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref _data.Find(key);
        if (Unsafe.IsNullRef(in item)) return ref MayBeStored(key) ? ref FindStored(key, needsValue, expires: false) : ref item;
        if (item.IsMark) return ref Unsafe.NullRef<Item>();
        return ref item.IsHead && needsValue ? ref FindStored(key, needsValue, item.Expires) : ref item;
    }

    /// <summary>Finds a key in memory, for estimates. The item may be a head.</summary>
    /// <returns>The item; a null reference if it has no value, or is only on disk.</returns>
    public ref readonly Item Peek(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _data.Find(key);
        return ref !Unsafe.IsNullRef(in item) && item.IsMark ? ref Unsafe.NullRef<Item>() : ref item;
    }

    /// <summary>A revision at or after a key's removal, if the tree has its mark.</summary>
    public long? RemovalOf(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _data.Find(key);
        return !Unsafe.IsNullRef(in item) && item.IsMark ? item.Version : null;
    }

    /// <summary>Whether the tree knows if a key has a value.</summary>
    public bool IsKnown(ReadOnlySpan<byte> key) => !IsPartial || !Unsafe.IsNullRef(in _data.Find(key));

    /// <summary>Finds a key's item, head or mark in the tree, and lets it survive the next round of eviction.</summary>
    public ref readonly Item Touch(ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref _data.Find(key);
        if (!Unsafe.IsNullRef(in item) && !item.IsUsed) Unsafe.AsRef(in item).IsUsed = true;
        return ref item;
    }

    /// <summary>Whether a key that the tree lacks may be on disk.</summary>
    public bool MayBeStored(ReadOnlySpan<byte> key) => IsPartial && key.SequenceCompareTo(Stored!.HighestKey) <= 0;

    /// <summary>Starts reading the items in key order; see <see cref="CowTree{TValue}.Seek"/>.</summary>
    /// <remarks>The disk is read only within <paramref name="range"/>. The caller must stop at the first key outside it.</remarks>
    public ItemCursor Seek(ReadOnlySpan<byte> key, bool inclusive, CursorScope scope, KeyRange range = default) =>
        new(_data.Seek(key, inclusive), MayBeStored(key) ? scope.Add(Stored!.Seek(key, inclusive, range, this)) : null, isReverse: false);

    /// <summary>Starts reading the items backwards; see <see cref="CowTree{TValue}.SeekBelow"/> and <see cref="Seek"/>.</summary>
    public ItemCursor SeekBelow(ReadOnlySpan<byte> bound, CursorScope scope, KeyRange range = default) =>
        new(_data.SeekBelow(bound), IsPartial ? scope.Add(Stored!.SeekBelow(bound, range, this)) : null, isReverse: true);

    /// <summary>Caches an item, head or mark from the disk. Whatever the tree has is at least as new, so only a head is replaced.</summary>
    public void Accept(ReadOnlySpan<byte> key, in Item fetched)
    {
        if (!IsPartial) return;
        ref Item item = ref _data.GetOrAdd(key, out bool exists);
        if (exists && !(item.IsHead && fetched.HasValue && fetched.Version == item.Version)) return;
        bool expires = item.Expires;
        _valueBytes += fetched.MemoryBytes - (exists ? item.MemoryBytes : 0);
        item = fetched;
        item.Expires = expires;
    }

    /// <summary>Records that all items are in the tree.</summary>
    public void MarkComplete() => (IsPartial, LoadedTo, Completions) = (false, [], Completions + 1);

    /// <summary>Moves the hand of the clock, and drops the items that are on disk and were not used since it last passed them.</summary>
    /// <param name="held">The keys that must stay.</param>
    /// <param name="bytes">The value of <paramref name="freed"/> at which to stop.</param>
    /// <param name="freed">Increased by the freed bytes.</param>
    /// <param name="steps">The number of items to examine, reduced by the number examined.</param>
    /// <returns>Whether the hand has passed the last key.</returns>
    public bool Evict(HeldKeys held, long bytes, ref long freed, ref int steps)
    {
        if (Stored is not { } stored || _unorderedImports != _storedUnorderedImports)
        {
            steps -= Math.Min(steps, CachedKeys);
            return true;
        }

        List<Slice>? victims = null;
        CowTree<Item>.Cursor cursor = _data.Seek(_hand, inclusive: true);
        for (; !cursor.IsEnd && steps > 0 && freed < bytes; cursor.MoveNext(), steps--)
        {
            ref readonly Item item = ref cursor.Value;
            ReadOnlySpan<byte> key = cursor.Key.Span;

            // Imported items have old versions, but they arrive in key order.
            bool isUnwritten = item.Version > _storedRevision || (!item.IsMark && key.SequenceCompareTo(stored.HighestKey) > 0);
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
        if (!IsPartial) BecomePartial();
        (Evictions, LoadedTo) = (Evictions + 1, []);
        foreach (Slice key in victims) Evict(key.Span);
        return isEnd;
    }

    private void Evict(ReadOnlySpan<byte> key)
    {
        ref Item item = ref _data.FindForUpdate(key);
        if (!item.IsMark) CountPinned(key, item);
        _valueBytes -= item.MemoryBytes;
        if (!item.Expires)
        {
            _data.Remove(key);
            return;
        }

        item = Item.Head(item.Version, item.Length, item.HashOf(key));
        item.Expires = true;
        _valueBytes += item.MemoryBytes;
    }

    /// <summary>Puts a key into the tree before it is changed. The loop has fetched it, so only a clone reads the disk here.</summary>
    private void Require(ReadOnlySpan<byte> key, bool needsValue)
    {
        ref readonly Item item = ref _data.Find(key);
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
