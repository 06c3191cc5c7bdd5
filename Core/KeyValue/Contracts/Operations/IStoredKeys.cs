using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The keys that operations read and change. The store's shards implement it. <see cref="OperationTable.Execute"/> is written against it, so an operation is defined once.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStoredKeys
{
    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value; empty if there is none. Valid until the key is set again.</param>
    /// <returns>The version; 0 if the key has no value.</returns>
    long Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);

    /// <summary>Sets a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <returns>The new version.</returns>
    long Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Sets a key as <see cref="Set"/> does, but it expires when its old value would have.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <returns>The new version.</returns>
    long Update(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value);

    /// <summary>Sets a key as <see cref="Set"/> does. The store may keep the array.</summary>
    internal long SetPatched(ReadOnlySpan<byte> key, byte[] value, ReadOnlySpan<byte> patch) => Set(key, value);

    /// <summary>Lets a key that was just set expire.</summary>
    /// <param name="key">The key.</param>
    /// <param name="timeToLiveMs">After this time, in milliseconds.</param>
    void ExpireAfter(ReadOnlySpan<byte> key, long timeToLiveMs) => throw new NotSupportedException();

    /// <summary>Whether the key's shard has this lease, and it has not ended.</summary>
    /// <param name="lease">The lease's number.</param>
    bool HasLease(long lease) => throw new NotSupportedException();

    /// <summary>Lets a key that was just set expire with a lease.</summary>
    /// <param name="key">The key.</param>
    /// <param name="lease">The lease's number.</param>
    void Attach(ReadOnlySpan<byte> key, long lease) => throw new NotSupportedException();

    /// <summary>Begins or renews a lease.</summary>
    /// <param name="lease">The lease's number.</param>
    /// <param name="timeToLiveMs">Its time to live from now on; 0 to renew a lease for its old one.</param>
    /// <returns>False if the lease has ended, or if a lease to be renewed does not exist.</returns>
    bool TryKeepLease(long lease, long timeToLiveMs) => throw new NotSupportedException();

    /// <summary>Ends a lease with all its keys.</summary>
    /// <param name="lease">The lease's number.</param>
    /// <returns>False if it has ended or does not exist.</returns>
    bool TryEndLease(long lease) => throw new NotSupportedException();

    /// <summary>Adds bytes to the end of a value, or of the empty value if there is none.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The bytes to add.</param>
    /// <param name="maxBytes">The maximum length of the sum.</param>
    /// <param name="version">The new version; if the sum is too long, the current one.</param>
    /// <returns>False if the sum is too long. Then nothing changes.</returns>
    bool TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version);

    /// <summary>Removes a key.</summary>
    /// <param name="key">The key.</param>
    /// <returns>Whether it had a value.</returns>
    bool Remove(ReadOnlySpan<byte> key);
}
