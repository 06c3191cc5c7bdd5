using System.Runtime.CompilerServices;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Estimates the memory that a batch of writes would add to the current state. Operations that free memory count as zero, because their
/// conditions may be false.
/// </summary>
internal static class BatchGrowth
{
    // Results are kept only until their client acknowledges them, so a transaction may read small values on a full node.
    private const int SmallResultBytes = 1 << 10;
    private const int SmallClaimBytes = 256;

    /// <summary>The growth of a batch. With files, only what stays in memory counts: ends, leases and long results.</summary>
    public static MemoryGrowth Of(ReadOnlySpan<byte> payload, StoreState state, ShardFunction shards, bool usesFiles)
    {
        long bytes = 0;
        bool isBookkeeping = true;
        var operations = new KeyOperations(payload, withElse: true);
        while (operations.TryRead(out OperationView operation))
        {
            // An operation on another group's shard must be answered with the owner.
            int shard = shards.Of(operation.Key).Value;
            if (!state.Serves(shard)) continue;
            long growth = usesFiles ? OfResident(operation, state.Shards[shard]) : Of(operation, state.Shards[shard]);
            if (growth <= 0) continue;
            bytes += growth;
            isBookkeeping &= IsBookkeeping(operation);
        }

        return new MemoryGrowth(bytes, bytes > 0 && isBookkeeping);
    }

    private static long Of(in OperationView operation, Shard shard)
    {
        ref readonly Item item = ref shard.Cache.Peek(operation.Key);
        bool exists = !Unsafe.IsNullRef(in item);
        long length = ValuePatch.Is(operation.Kind) ? ValuePatch.LengthOf(operation) : operation.Value.Length;
        long replaced = length + (exists ? -item.Length : ItemCache.ItemBytes + operation.Key.Length);
        return operation.Kind switch
        {
            OperationKind.Get => exists && item.Length > SmallResultBytes ? item.Length : 0,
            OperationKind.GetAndDelete or OperationKind.RenewLease => 0,
            OperationKind.GrantLease => shard.KeySpace.HasLease(operation.Number) ? 0 : ExpiryTable.BytesOf(sizeof(long)),
            OperationKind.Increment when exists => 0,
            OperationKind.Append or OperationKind.AppendLimited when exists => OfAppend(item, operation.Value.Length),
            OperationKind.PutExpiring or OperationKind.PutLeased =>
                replaced + (exists && item.Expires ? 0 : ExpiryTable.BytesOf(operation.Key.Length)),
            _ => OperationTable.Of(operation.Kind).FreesSpace ? 0 : replaced,
        };
    }

    private static long OfResident(in OperationView operation, Shard shard)
    {
        if (operation.Kind is OperationKind.Get or OperationKind.GrantLease) return Of(operation, shard);
        if (operation.Kind is not (OperationKind.PutExpiring or OperationKind.PutLeased)) return 0;
        ref readonly Item item = ref shard.Cache.Peek(operation.Key);
        return !Unsafe.IsNullRef(in item) && item.Expires
            ? 0
            : ExpiryTable.BytesOf(operation.Key.Length) + ItemCache.ItemBytes + operation.Key.Length + Item.HashBytes;
    }

    // A value that outgrows its buffer gets one with headroom.
    private static long OfAppend(in Item item, int length) =>
        item.IsPaged || item.Length + length > item.Buffer.Length ? length + ItemStore.HeadroomOf(item.Length + length) : length;

    /// <summary>
    /// Leases and their small keys are locks, elections and the claims of a queue's items: without them nobody could drain a queue that
    /// fills the memory. The journal of MapReduce lets running jobs end.
    /// </summary>
    private static bool IsBookkeeping(in OperationView operation) =>
        operation.Kind == OperationKind.GrantLease
        || (operation.Kind == OperationKind.PutLeased && operation.Value.Length <= SmallClaimBytes)
        || operation.Key.StartsWith(KeyFamilies.Jobs.Prefix) || operation.Key.StartsWith(KeyFamilies.JobList.Prefix);
}
