using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The operations themselves, for any key.</summary>
public sealed partial class OrleansClerk
{
    private sealed class AllKeys(OrleansClerk clerk) : IClerk, IKnowsGroups
    {
        public ShardFunction Shards => clerk._shards;

        public int GroupOf(ShardId shard)
        {
            lock (clerk._lock) return clerk._core.GroupOf(shard);
        }

        public Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            clerk.Start(new PendingGet(key) { MayEndAtOnce = GrainScheduler.IsCurrent }, cancellationToken);

        public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            clerk.Start(new PendingWrite(OperationKind.Put, key, value), cancellationToken);

        public Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            clerk.Start(new PendingWrite(OperationKind.Append, key, value), cancellationToken);

        public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) => clerk.Start(new PendingDelete(key), cancellationToken);

        public Task<CompareAndSetResult> CompareAndSetAsync(
            ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            clerk.Start(new PendingCompareAndSet(key, expectedVersion, value), cancellationToken);

        public Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default) =>
            clerk.Start(new PendingStep(operation), cancellationToken);

        public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(transaction);
            return clerk.Start(new PendingTransaction(transaction), cancellationToken);
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(request);
            return clerk.Start(new PendingScan(request), cancellationToken);
        }

        public IWatch Watch(WatchRequest request)
        {
            ArgumentNullException.ThrowIfNull(request);
            return new ClerkWatch(clerk.OpenWatches, request, showsSystemKeys: true);
        }
    }
}
