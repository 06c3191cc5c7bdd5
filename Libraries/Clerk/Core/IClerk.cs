using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// A client of the store (the labs' Clerk). Every operation is linearizable and takes effect exactly once, even if it is retried
/// internally. Thread-safe: concurrent operations are sent in batches.
/// </summary>
/// <remarks>
/// Every method throws <see cref="ClerkException"/>, whose <see cref="ClerkException.Outcome"/> says whether the operation did not
/// happen or may have. A cancelled token ends the wait with <see cref="OperationCanceledException"/>; the outcome of a write is then unknown.
/// Keys and values are copied before a method returns its task, so the caller may reuse its buffers.
/// </remarks>
public interface IClerk
{
    /// <summary>The cluster's shard function, as far as the Clerk knows it.</summary>
    ShardFunction Shards => ShardFunction.Default;

    /// <summary>Reads a key.</summary>
    /// <param name="key">1 to 4,096 bytes by default.</param>
    /// <returns>The value and its version, or not found (version 0).</returns>
    Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>Sets a key.</summary>
    /// <param name="key">1 to 4,096 bytes by default.</param>
    /// <param name="value">0 to 1,048,576 bytes by default.</param>
    /// <returns>The value's new version.</returns>
    Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Appends bytes to a key's value, or to the empty value if there is none.</summary>
    /// <param name="key">1 to 4,096 bytes by default.</param>
    /// <param name="value">The bytes to append. If the new value exceeds the limit, <see cref="ClerkError.ValueTooLarge"/> is thrown.</param>
    /// <returns>The value's new version.</returns>
    Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Removes a key.</summary>
    /// <param name="key">1 to 4,096 bytes by default.</param>
    /// <returns>Whether the key had a value.</returns>
    Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>Sets a key if its version is the expected one.</summary>
    /// <param name="key">1 to 4,096 bytes by default.</param>
    /// <param name="expectedVersion">The expected version; 0: the key must have no value.</param>
    /// <returns>Whether it was set, and the key's current version.</returns>
    Task<CompareAndSetResult> CompareAndSetAsync(
        ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

#pragma warning disable RS0030 // Only for other implementations of this interface that do not override the method. The core itself has no tasks.
    /// <summary>Executes any operation on a key, in one step and exactly once. Extension methods exist for each.</summary>
    /// <param name="operation">The operation, created with <see cref="Do"/>.</param>
    /// <returns>The result, such as whether the operation's condition was met.</returns>
    async Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default)
    {
        TxnResult result = await TransactAsync(Txn.Of(operation), cancellationToken).ConfigureAwait(false);
        return result.Steps[0];
    }
#pragma warning restore RS0030

    /// <summary>
    /// Compares keys and runs one of two lists of operations on them, in one step and exactly once. Retries return the first
    /// attempt's result. A transaction that only reads writes nothing. One whose keys share a shard needs a single round trip.
    /// </summary>
    /// <param name="transaction">By default up to 128 comparisons and operations, 2 MiB, and 256 KiB of values read.</param>
    /// <returns>The list that ran, and the result of each operation.</returns>
    /// <exception cref="ClerkException">The transaction failed. One over several shards needs cluster version 2.</exception>
    Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads one page of keys in byte order. Each page is linearizable within each shard; a scan over several pages is not a snapshot.
    /// </summary>
    /// <param name="request">The keys to read, and the continuation of the previous page.</param>
    /// <returns>The page, with a continuation token if there is more.</returns>
    Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default);

    /// <summary>Watches keys: returns each of their changes once, and the changes of a key in order. The watch begins with the enumeration.</summary>
    /// <param name="request">The keys, and where to begin.</param>
    /// <returns>The events. The enumeration waits for further changes until it is cancelled or left.</returns>
    /// <exception cref="NotSupportedException">The implementation does not support watches.</exception>
    IWatch Watch(WatchRequest request) => throw new NotSupportedException($"{GetType().Name} does not support watches.");
}
