using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

// The cache as a source for repairs, and the loss of keys. A loss changes the state outside of the log, so only the sole member of a group
// may accept one.
internal sealed partial class Shard
{
    /// <summary>The revision of <see cref="Stored"/>.</summary>
    public long StoredRevision => _storedRevision;

    /// <summary>The keys of <see cref="Assume"/> by <see cref="HeldKeys.HashOf"/>, with the shard's revision at that time.</summary>
    public Dictionary<ulong, long>? Assumed { get; private set; }

    /// <summary>Starts reading the tree's items, heads and marks.</summary>
    public CowTree<Item>.Cursor SeekCached(ReadOnlySpan<byte> key) => _data.Seek(key, inclusive: true);

    /// <summary>Stands in for a lost key that an entry of the log needs, until <see cref="AcceptLoss"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the entry expects; 0 for none.</param>
    public void Assume(ReadOnlySpan<byte> key, long version)
    {
        ref readonly Item known = ref _data.Find(key);
        if (!Unsafe.IsNullRef(in known) && !known.IsHead) return;
        if (!Unsafe.IsNullRef(in known)) version = known.Version;
        (Assumed ??= [])[HeldKeys.HashOf(key)] = Revision;

        // The counts must not become too low, because a checkpoint drops the runs of a shard without keys.
        (Keys, Bytes) = (Keys + 1, Bytes + key.Length);
        Accept(key, version > 0 && version <= _storedRevision ? new Item { Buffer = [], Version = version } : Item.Mark(0));
    }

    /// <summary>Forgets lost keys, and takes the sums of the items that are left.</summary>
    public void AcceptLoss(IEnumerable<byte[]> lost, long keys, long bytes, UInt128 hash)
    {
        foreach (byte[] key in lost)
        {
            ref readonly Item item = ref _data.Find(key);
            if (Unsafe.IsNullRef(in item)) continue;
            _valueBytes -= item.MemoryBytes;
            if (item.Expires) DropEnd(key);
            _data.Remove(key);
        }

        (Keys, Bytes, Digest, Assumed) = ((int)keys, bytes, Digest - SumItemHashes() + hash, null);

        // Reads that are under way must not bring a key back.
        (Completions, Evictions, LoadedTo) = (Completions + 1, Evictions + 1, []);
    }
}
