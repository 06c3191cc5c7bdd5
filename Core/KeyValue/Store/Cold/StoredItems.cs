using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A shard's items on disk, as of a checkpoint. Immutable and thread-safe. A reader needs a reference to the files. A read throws if it
/// runs on the event loop, and if a block is damaged.
/// </summary>
internal abstract class StoredItems
{
    /// <summary>No key on disk is above this one. Empty if there are no keys.</summary>
    public abstract byte[] HighestKey { get; }

    /// <summary>The first error of a damaged block, or null.</summary>
    public abstract Exception? Damage { get; }

    /// <summary>Whether a read has failed because of a damaged block.</summary>
    public abstract bool IsDamage(Exception failure);

    /// <summary>Whether a key is known to have no value, without a read of the disk. The event loop may ask.</summary>
    public abstract bool SurelyLacks(ReadOnlySpan<byte> key);

    /// <summary>Finds a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="mostValueBytes">A longer value may be left on disk; the item is then a head.</param>
    /// <returns>The item, without <see cref="Item.Expires"/>; <see cref="Item.Mark"/> if the key has no value.</returns>
    public abstract Item Find(ReadOnlySpan<byte> key, int mostValueBytes);

    /// <summary>Starts reading a range in key order, without the keys that <paramref name="reader"/> has removed since.</summary>
    public abstract StoredCursor Seek(ReadOnlySpan<byte> key, bool inclusive, KeyRange range = default, IRemovedKeys? reader = null);

    /// <summary>Starts reading backwards below a bound; an empty one is above all keys.</summary>
    public abstract StoredCursor SeekBelow(ReadOnlySpan<byte> bound, KeyRange range = default, IRemovedKeys? reader = null);

    /// <summary>Keeps the files of these items until the result is disposed.</summary>
    public abstract IDisposable Retain();
}

/// <summary>The removals that a reader of <see cref="StoredItems"/> has in memory. They hide items on disk.</summary>
internal interface IRemovedKeys
{
    /// <summary>The reader's last revision that the live shard has, too. A capture commits transactions in its clone after it.</summary>
    long CommonRevision { get; }

    /// <summary>A revision at or after a key's removal; null if the reader has no mark for the key.</summary>
    long? RemovalOf(ReadOnlySpan<byte> key);
}

/// <summary>A position in <see cref="StoredItems"/>. It skips deleted keys.</summary>
internal abstract class StoredCursor : IDisposable
{
    /// <summary>Whether no key is left.</summary>
    public abstract bool IsEnd { get; }

    /// <summary>The key, in an array of its own.</summary>
    public abstract Slice Key { get; }

    /// <summary>The item. Its value is read at the first call.</summary>
    public abstract Item Item { get; }

    /// <summary>The length of the value.</summary>
    public abstract int Length { get; }

    /// <summary>The item's version.</summary>
    public abstract long Version { get; }

    /// <summary>Moves to the next key in the cursor's direction.</summary>
    public abstract void Move();

    /// <inheritdoc/>
    public abstract void Dispose();
}

/// <summary>The files of a store, which a storage engine provides.</summary>
internal interface IStoreFiles : IDiskState
{
    /// <summary>Gives a loaded state the files that its manifest names. May be called on any thread.</summary>
    /// <param name="state">The state.</param>
    /// <param name="catalog">The manifest's list of files.</param>
    void Open(StoreState state, byte[] catalog);
}
