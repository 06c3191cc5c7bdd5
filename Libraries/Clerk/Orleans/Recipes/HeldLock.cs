using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A lock that this process holds until it disposes it, or for the lock's time to live after it has lost the cluster.</summary>
public sealed class HeldLock : IAsyncDisposable
{
    private readonly Lease _lease;

    internal HeldLock(Lease lease, ReadOnlyMemory<byte> key, long token) => (_lease, Key, Token) = (lease, key, token);

    /// <summary>
    /// The fencing token. Each holder of a lock has a larger one than all holders before it. Send it with each request to another system, and let that system refuse tokens below the largest that it has seen.
    /// </summary>
    public long Token { get; }

    /// <summary>The key that exists as long as the lock is held.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>Cancelled when the lock is released or lost. Stop the work that needs the lock then.</summary>
    public CancellationToken Lost => _lease.Ended;

    /// <summary>
    /// The condition that the lock is held. A transaction with it does nothing if the lock was lost, so it needs no fencing token. Transactions are fastest for keys in the lock's shard.
    /// <code>Txn.If(held.IsHeld).Then(Do.Put("{reports}latest", "7"))</code>
    /// </summary>
    public TransactionCompare IsHeld => When.Version(Key, CompareOperator.Equal, Token);

    /// <summary>Releases the lock.</summary>
    public ValueTask DisposeAsync() => _lease.DisposeAsync();
}
