using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

internal sealed partial class Shard
{
    /// <summary>Creates an empty shard for another group's copy.</summary>
    /// <param name="id">The shard.</param>
    /// <param name="revision">The copy's revision, from which later operations continue.</param>
    public static Shard ForImport(ShardId id, long revision) => new(id) { Revision = revision, _removedAt = revision };

    /// <summary>Adds a key of the copy.</summary>
    /// <param name="key">The key; copied.</param>
    /// <param name="value">Its value; not copied.</param>
    /// <param name="version">Its version.</param>
    /// <returns>False if the key exists already, or if its version is above the copy's revision.</returns>
    public bool TryImport(ReadOnlySpan<byte> key, byte[] value, long version)
    {
        if (version < 1 || version > Revision) return false;
        if (IsPartial) Require(key, needsValue: false);
        if (_changes is not null && (MayBeStored(key) || !_data.Seek(key, inclusive: true).IsEnd)) _unorderedImports++;
        ref Item item = ref _data.GetOrAdd(key, out bool exists);
        if (exists && !item.IsMark) return false;
        item = new Item { Buffer = value, Length = value.Length, Version = version };
        CountImported(key, item);
        return true;
    }

    /// <summary>Adds the head of a key that expires, from a manifest. The shard's sums include it already.</summary>
    /// <returns>False if the key exists already, or if its version is invalid.</returns>
    public bool TryAddHead(ReadOnlySpan<byte> key, in Item head)
    {
        ref Item item = ref _data.GetOrAdd(key, out bool exists);
        if (exists || head.Version < 1 || head.Version > Revision) return false;
        item = head;
        _valueBytes += head.MemoryBytes;
        return true;
    }

    private void CountImported(ReadOnlySpan<byte> key, in Item item)
    {
        Keys++;
        Bytes += key.Length + item.Length;
        _valueBytes += item.MemoryBytes;
        Digest += item.HashOf(key);
        List(key, 0, item.MemoryBytes);
    }

    /// <summary>
    /// Adds consecutive keys of the copy, up to the capacity of a leaf. Keys after all existing ones share a page (<see cref="ItemPages"/>).
    /// </summary>
    /// <param name="reader">A reader after the first key's kind. Afterwards it is after the last key.</param>
    /// <param name="shards">The shard function.</param>
    /// <param name="mayBeEvicted">Whether the store has files.</param>
    /// <returns>False if a key cannot be added.</returns>
    public bool TryImport(ref PayloadReader reader, ShardFunction shards, bool mayBeEvicted)
    {
        int count = 0, bytes = 0;
        PayloadReader ahead = reader;
        for (int room = _data.AppendRoom; count < room && bytes < ItemPages.EnoughBytes; count++)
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
            if (key.IsEmpty || shards.Of(key) != Id || !TryImport(page, ref position, key, value, version)) return false;
        }

        return count > 0;
    }

    private bool TryImport(byte[]? page, ref int position, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version)
    {
        if (version < 1 || version > Revision) return false;
        if (MayBeStored(key)) return TryImport(key, value.ToArray(), version);
        ref Item item = ref _data.Append(page is null ? Slice.Of(key.ToArray()) : ItemPages.Put(page, key, ref position));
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

    /// <summary>Adds a session of the copy, without its results.</summary>
    /// <returns>False if the client already has one.</returns>
    public bool TryImportSession(ClientId client, long floor, long latestDeadlineMs)
    {
        ref Session session = ref _sessions.GetOrAdd(client, out bool exists);
        if (exists) return false;
        session = new Session(floor, latestDeadlineMs);
        if (floor == Session.FenceFloor) Fences++;
        Digest += session.Hash(client);
        return true;
    }

    /// <summary>Adds a result of the copy to its client's session.</summary>
    /// <returns>False if there is no session, or if the results are out of order.</returns>
    public bool TryImportResult(ClientId client, in CachedResult result)
    {
        ref Session session = ref _sessions.FindForUpdate(client);
        if (Unsafe.IsNullRef(in session)) return false;
        long last = session.Count == 0 ? session.Floor : session.Results[^1].Sequence;
        if (result.Sequence <= last || result.DeadlineMs > session.LatestDeadlineMs) return false;
        session.Add(_sessions.Owner, result);
        Digest += StrongHash.OfResult(client, result);
        Results++;
        _bodyBytes += result.BodyBytes;
        return true;
    }
}
