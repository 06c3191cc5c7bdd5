using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Writes a shard's items: gives each change its version, records it for watches, and keeps the sums of all items. It knows nothing of
/// expiry and locks. Use it only by reference; see <see cref="Shard"/>.
/// </summary>
/// <param name="id">The shard.</param>
/// <param name="cache">The items.</param>
internal struct ItemStore(ShardId id, ItemCache cache)
{
    private const int MostHeadroomBytes = 128 << 10;

    /// <summary>
    /// The revision at the last clone of the data, or the last recorded patch. Values written after it are in buffers that nothing shares,
    /// and may be overwritten in place. Any other buffer may be shared and is never written again.
    /// </summary>
    private long _sharedRevision;

    /// <summary>The shard.</summary>
    public ShardId Id { get; } = id;

    /// <summary>The items in memory and on disk.</summary>
    public ItemCache Cache { get; private init; } = cache;

    /// <summary>The number of keys with a value.</summary>
    public int Keys { get; private set; }

    /// <summary>The bytes of all keys and values.</summary>
    public long Bytes
    {
        readonly get;
        private set
        {
            field = value;
            Cache.NoteChange();
        }
    }

    /// <summary>The sum of <see cref="StrongHash"/> over all keys with value and version.</summary>
    public UInt128 Digest { get; private set; }

    /// <summary>
    /// The revision at the last removal of a key, or at which this replica loaded the shard, if that is later. Not replicated. If two reads
    /// return the same value, no key was removed between them.
    /// </summary>
    public long RemovedAt { get; private set; } = cache.Revision;

    /// <summary>
    /// Records the shard's changes for watches; null if they are not recorded. Belongs to the replica, and is not copied to clones.
    /// </summary>
    public ChangeRecorder? Recorder { get; set; }

    /// <summary>The changes that wait for the archive; null in a store without one.</summary>
    public ShardTail? Tail { get; set; }

    /// <summary>The keys of <see cref="Assume"/> by <see cref="HeldKeys.HashOf"/>, with the shard's revision at that time.</summary>
    public Dictionary<ulong, long>? Assumed { get; private set; }

    /// <summary>The number of keys that were changed since the last checkpoint began.</summary>
    public readonly long ChangedKeys => Cache.Changes?.Count ?? Keys;

    /// <summary>The memory that loading all items would add.</summary>
    public readonly long UncachedBytes => Math.Max(0, Bytes + ((long)Keys * ItemCache.ItemBytes) - Cache.MemoryBytes);

    /// <summary>The free space for appends in the new buffer of a value. One transaction may grow many long values at once.</summary>
    public static long HeadroomOf(long length) => Math.Min(length / 2, MostHeadroomBytes);

    /// <summary>Copies the items for reading, in constant time.</summary>
    public ItemStore Clone()
    {
        _sharedRevision = Cache.Revision;
        return this with { Cache = Cache.Clone(), Recorder = null, Assumed = null, Tail = Tail?.Clone() };
    }

    /// <summary>Creates an empty store of the same revision, which may borrow items. It never writes into their buffers.</summary>
    public readonly ItemStore CreateScratch() => new(Id, new ItemCache(Cache.Revision)) { _sharedRevision = Cache.Revision };

    /// <summary>Sets the sums of items that were not added one by one.</summary>
    public void SetSums(int keys, long bytes, UInt128 digest) => (Keys, Bytes, Digest) = (keys, bytes, digest);

    /// <summary>Finds the slot for <see cref="Put"/>, or adds one.</summary>
    /// <param name="key">The key.</param>
    /// <param name="exists">Whether the key has a value.</param>
    public readonly ref Item SlotOf(ReadOnlySpan<byte> key, out bool exists)
    {
        Cache.Require(key, needsValue: false);
        ref Item item = ref Cache.GetOrAdd(key, out exists);
        if (item.IsMark) (item, exists) = (new Item { Buffer = [] }, false);
        return ref item;
    }

    /// <summary>Writes a value into the slot from <see cref="SlotOf"/>.</summary>
    /// <returns>The new version.</returns>
    public long Put(ReadOnlySpan<byte> key, ref Item item, bool exists, ReadOnlySpan<byte> value)
    {
        if (exists) Subtract(key, item);
        bool reuse = exists && item.Version > _sharedRevision && !item.IsPaged && !item.IsHead && Fits(value.Length, item.Buffer.Length);
        if (reuse) value.CopyTo(item.Buffer);
        else item.Buffer = value.ToArray();
        item.Offset = 0;
        item.Length = value.Length;
        return OnWritten(ChangeKind.Put, key, value, ref item);
    }

    /// <summary>Like <see cref="Put"/>, but keeps the array. The recorded change shares it, and the tail gets the patch, if any.</summary>
    public long PutPatched(ReadOnlySpan<byte> key, ref Item item, bool exists, byte[] value, ReadOnlySpan<byte> patch)
    {
        if (exists) Subtract(key, item);
        (item.Buffer, item.Offset, item.Length) = (value, 0, value.Length);
        Cache.PatchedBytes += value.Length;
        long version = OnWritten(ChangeKind.Put, key, default, ref item, patch);
        if (Recorder is null) return version;
        Recorder.SetValue(value);
        return _sharedRevision = version;
    }

    /// <summary>Appends to the value of an item; see <see cref="IStoredKeys.TryAppend"/>.</summary>
    public bool TryAppend(ReadOnlySpan<byte> key, ref Item item, ReadOnlySpan<byte> value, int maxBytes, out long version)
    {
        version = item.Version;
        long sum = (long)item.Length + value.Length;
        if (sum > maxBytes) return false;
        Subtract(key, item);
        bool mine = item.Version > _sharedRevision && !item.IsPaged;
        if (!mine || sum > item.Buffer.Length)
        {
            var buffer = new byte[Math.Min(maxBytes, sum + HeadroomOf(sum))];
            item.Value.CopyTo(buffer);
            item.Buffer = buffer;
            item.Offset = 0;
        }

        value.CopyTo(item.Buffer.AsSpan(item.Length));
        item.Length = (int)sum;
        version = OnWritten(ChangeKind.Append, key, value, ref item);
        return true;
    }

    /// <summary>Removes a key that has a value.</summary>
    public void Remove(ReadOnlySpan<byte> key, in Item item)
    {
        UInt128 hash = Subtract(key, item);
        (Keys, Bytes, RemovedAt) = (Keys - 1, Bytes - key.Length, Cache.NextRevision());
        Cache.Remove(key);
        Recorder?.Add(Id, ChangeKind.Delete, RemovedAt, key, default);
        TailOf(key)?.Add(ChangeKind.Delete, RemovedAt, key, default, hash);
    }

    /// <summary>The tail, if it records a key's changes.</summary>
    public readonly ShardTail? TailOf(ReadOnlySpan<byte> key) => Tail is { } tail && tail.Records(key) ? tail : null;

    /// <summary>Takes a revision for a step of the tail. Watches pass over it.</summary>
    public readonly long SkipRevision()
    {
        long revision = Cache.NextRevision();
        Recorder?.Add(Id, ChangeKind.None, revision, default, default);
        return revision;
    }

    /// <summary>Turns the tail's buffer into a chunk, if it is full. Called between operations, because it changes the tree.</summary>
    public void SealTail()
    {
        if (Tail?.TakeFull() is not { } chunk) return;
        // The key is new, so the disk need not be asked.
        byte[] key = ArchivedKeys.ChunkOf(chunk.Version);
        Cache.GetOrAdd(key, out _) = chunk;
        CountImported(key, chunk);
    }

    /// <summary>Removes the tail's oldest chunks, which may be only on disk.</summary>
    public void DropChunks(int count)
    {
        if (count == 0) return;
        // Checkpoints, evictions and repairs tell the states of a shard's items apart by their revisions.
        SkipRevision();
        foreach (TailChunk chunk in Tail!.Chunks[..count])
        {
            byte[] key = ArchivedKeys.ChunkOf(chunk.Revision);
            if (!Cache.IsKnown(key)) Cache.Accept(key, Item.Head(chunk.Revision, chunk.Length, chunk.Hash));
            Cache.OnSuperseded(key, Cache.FindCached(key));
            Cache.Remove(key);
            (Keys, Bytes, Digest) = (Keys - 1, Bytes - key.Length - chunk.Length, Digest - chunk.Hash);
        }

        Tail.Drop(count);
    }

    /// <summary>Whether a key of a copy belongs to this shard.</summary>
    public readonly bool Owns(ReadOnlySpan<byte> key, ShardFunction shards) => shards.Of(key) == Id || ArchivedKeys.IsChunk(key);

    /// <summary>In a clone, gives a key that it has written the version that the key has in the live shard.</summary>
    public readonly void AdoptVersion(ReadOnlySpan<byte> key, long version)
    {
        // A version from before the clone belongs to a key that the clone has not written.
        if (version <= _sharedRevision || Unsafe.IsNullRef(in Cache.Peek(key))) return;
        Cache.FindForUpdate(key).Version = version;
    }

    /// <summary>Adds a key of another group's copy.</summary>
    /// <param name="key">The key; copied.</param>
    /// <param name="value">Its value; not copied.</param>
    /// <param name="version">Its version.</param>
    /// <returns>False if the key exists already, or if its version is above the copy's revision.</returns>
    public bool TryImport(ReadOnlySpan<byte> key, byte[] value, long version)
    {
        if (version < 1 || version > Cache.Revision) return false;
        Cache.Require(key, needsValue: false);
        Cache.OnImport(key);
        ref Item item = ref Cache.GetOrAdd(key, out bool exists);
        if (exists && !item.IsMark) return false;
        item = new Item { Buffer = value, Length = value.Length, Version = version };
        CountImported(key, item);
        return true;
    }

    /// <summary>
    /// Adds consecutive keys of another group's copy, up to the capacity of a leaf. Keys after all existing ones share a page
    /// (<see cref="ItemPages"/>).
    /// </summary>
    /// <param name="reader">A reader after the first key's kind. Afterwards it is after the last key.</param>
    /// <param name="shards">The shard function.</param>
    /// <param name="mayBeEvicted">Whether the store has files.</param>
    /// <returns>False if a key cannot be added.</returns>
    public bool TryImport(ref PayloadReader reader, ShardFunction shards, bool mayBeEvicted)
    {
        int count = 0, bytes = 0;
        PayloadReader ahead = reader;
        for (int room = Cache.AppendRoom; count < room && bytes < ItemPages.EnoughBytes; count++)
        {
            if (count > 0 && ahead.Byte() != ShardChunk.Item) break;
            int length = ahead.Bytes().Length;
            ahead.Varint();
            int valueLength = ahead.Bytes().Length;
            if (ahead.Failed) break;
            bytes += length + (valueLength > ItemPages.LongestValue ? 0 : valueLength);
        }

        // Pinned, so that the garbage collector does not move it: a page outlives many collections. Items that may be evicted get no
        // page, because one key that stays would keep all of it.
        byte[]? page = mayBeEvicted ? null : GC.AllocateUninitializedArray<byte>(bytes, pinned: bytes >= ItemPages.SettledBytes);
        int position = 0;
        for (int i = 0; i < count; i++)
        {
            if (i > 0) reader.Byte();
            ReadOnlySpan<byte> key = reader.Bytes();
            long version = reader.Varint();
            ReadOnlySpan<byte> value = reader.Bytes();
            if (key.IsEmpty || !Owns(key, shards) || !TryImport(page, ref position, key, value, version)) return false;
        }

        return count > 0;
    }

    /// <summary>Stands in for a lost key that an entry of the log needs, until <see cref="AcceptLoss"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the entry expects; 0 for none.</param>
    public void Assume(ReadOnlySpan<byte> key, long version)
    {
        ref readonly Item known = ref Cache.FindCached(key);
        if (!Unsafe.IsNullRef(in known) && !known.IsHead) return;
        if (!Unsafe.IsNullRef(in known)) version = known.Version;
        MarkLost(key);

        // The counts must not become too low, because a checkpoint drops the runs of a shard without keys.
        (Keys, Bytes) = (Keys + 1, Bytes + key.Length);
        Cache.Accept(key, version > 0 && version <= Cache.StoredRevision ? new Item { Buffer = [], Version = version } : Item.Mark(0));
    }

    /// <summary>Lets <see cref="AcceptLoss"/> drop a key, unless it is written again.</summary>
    public void MarkLost(ReadOnlySpan<byte> key) => (Assumed ??= [])[HeldKeys.HashOf(key)] = Cache.Revision;

    /// <summary>Whether a version of a key only stands in for a lost value.</summary>
    public readonly bool IsStandIn(ReadOnlySpan<byte> key, long version) =>
        Assumed is not null && Assumed.TryGetValue(HeldKeys.HashOf(key), out long revision) && version <= revision;

    /// <summary>Takes the sums of the items that are left, after lost keys were dropped from the cache.</summary>
    public void AcceptLoss(long keys, long bytes, UInt128 hash)
    {
        (Keys, Bytes, Digest, Assumed) = ((int)keys, bytes, hash, null);
        // No change records the loss, so the archive must begin a new run. The chunks are among the lost keys.
        Tail = null;

        // Reads that are under way must not bring a key back.
        Cache.InvalidateFetches();
    }

    /// <summary>Whether to reuse a buffer: the value fits and uses at least half of it.</summary>
    private static bool Fits(int length, int capacity) => length <= capacity && length >= capacity / 2;

    /// <summary>Subtracts a key's old value from the sums, before it is overwritten or removed.</summary>
    private UInt128 Subtract(ReadOnlySpan<byte> key, in Item item)
    {
        UInt128 hash = item.HashOf(key);
        Digest -= hash;
        Bytes -= item.Length;
        Cache.OnSuperseded(key, item);
        if (!item.Expires) TailOf(key)?.Exclude(hash);
        return hash;
    }

    /// <summary>Gives a written value its version, adds it to the sums, and records it for watches.</summary>
    /// <param name="kind">The kind of change.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value, or the appended bytes.</param>
    /// <param name="item">The key's item.</param>
    /// <param name="patch">The patch that the tail records instead of the value.</param>
    /// <returns>The version.</returns>
    private long OnWritten(
        ChangeKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ref Item item, ReadOnlySpan<byte> patch = default)
    {
        long revision = Cache.NextRevision();
        bool isNew = item.Version == 0;
        if (isNew) Keys++;
        Cache.OnWritten(key, item.Version, item.MemoryBytes);
        item.Version = revision;
        Bytes += item.Length + (isNew ? key.Length : 0);
        UInt128 hash = StrongHash.OfItem(key, item.Value, revision);
        Digest += hash;
        Recorder?.Add(Id, kind, revision, key, value);
        if (TailOf(key) is not { } tail) return revision;
        if (!item.Expires) tail.Include(hash);
        if (!patch.IsEmpty) tail.Add(TailRecord.Patch, revision, key, patch, hash);
        else tail.Add(kind, revision, key, kind == ChangeKind.Append ? value : item.Value, hash);
        return revision;
    }

    private bool TryImport(byte[]? page, ref int position, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version)
    {
        if (version < 1 || version > Cache.Revision) return false;
        if (Cache.MayBeStored(key)) return TryImport(key, value.ToArray(), version);
        ref Item item = ref Cache.Append(page is null ? Slice.Of(key.ToArray()) : ItemPages.Put(page, key, ref position));
        if (Unsafe.IsNullRef(in item)) return TryImport(key, value.ToArray(), version);
        if (page is null || value.Length > ItemPages.LongestValue)
        {
            item = new Item { Buffer = value.ToArray(), Length = value.Length, Version = version };
        }
        else
        {
            item = new Item { Buffer = page, Offset = position, Length = value.Length, Version = version };
            ItemPages.Put(page, value, ref position);
        }

        CountImported(key, item);
        return true;
    }

    private void CountImported(ReadOnlySpan<byte> key, in Item item)
    {
        Keys++;
        Bytes += key.Length + item.Length;
        UInt128 hash = item.HashOf(key);
        Digest += hash;
        if (ArchivedKeys.IsChunk(key)) Tail?.OnChunk(item, hash);
        Cache.OnWritten(key, 0, item.MemoryBytes);
    }
}
