using System.Runtime.CompilerServices;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Estimates the memory that replaying a log adds to a state, without changing the state. The estimate is low where it is uncertain,
/// because a high one would prevent a node's start: keys that expire, and shards that arrive, count as zero.
/// </summary>
internal static class LogGrowth
{
    /// <summary>The highest growth after any of the entries, in bytes.</summary>
    public static long Of(IReadOnlyList<LogEntry> entries, StoreState state, ShardFunction shards)
    {
        Dictionary<ulong, int> sizes = []; // by the key's hash
        long growth = 0, highest = 0;
        foreach (LogEntry entry in entries)
        {
            if (entry.Kind != EntryKind.Command || KeyValueCodec.IsInternal(entry.Payload.Span)) continue;
            var operations = new KeyOperations(entry.Payload.Span, withElse: false);
            while (operations.TryRead(out OperationView operation))
            {
                ulong hash = (ulong)StrongHash.OfItem(operation.Key, [], 0);
                if (!sizes.TryGetValue(hash, out int before)) before = SizeOf(operation.Key, state.Shards[shards.Of(operation.Key).Value]);
                int after = sizes[hash] = SizeAfter(operation, before);
                growth += after - before;
            }

            highest = Math.Max(highest, growth);
        }

        return highest;
    }

    private static int SizeOf(ReadOnlySpan<byte> key, Shard shard)
    {
        ref readonly Item item = ref shard.Cache.Peek(key);
        return Unsafe.IsNullRef(in item) ? 0 : ItemCache.ItemBytes + key.Length + item.Length;
    }

    private static int SizeAfter(in OperationView operation, int before)
    {
        int empty = ItemCache.ItemBytes + operation.Key.Length;
        return operation.Kind switch
        {
            OperationKind.Put or OperationKind.CompareAndSet => empty + operation.Value.Length,
            OperationKind.Patch or OperationKind.CompareAndPatch => empty + Math.Min(ValuePatch.LengthOf(operation), 1 << 26),
            OperationKind.PutIfAbsent or OperationKind.Increment when before == 0 => empty + operation.Value.Length,
            OperationKind.Append => Math.Max(before, empty) + operation.Value.Length,
            OperationKind.Delete or OperationKind.GetAndDelete => 0,
            _ => before,
        };
    }
}
