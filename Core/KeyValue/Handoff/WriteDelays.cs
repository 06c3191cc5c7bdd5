using System.Collections.Concurrent;
using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>The delays of writes to shards whose copy is slower than the writes. Thread-safe.</summary>
/// <param name="shards">The cluster's shard function.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WriteDelays(ShardFunction shards)
{
    private readonly ConcurrentDictionary<(string Group, ShardId Shard), int> _delays = new();

    /// <summary>Sets the delay of each write to a shard.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="delayMs">The delay in milliseconds; 0 for none.</param>
    public void Set(string group, ShardId shard, int delayMs)
    {
        if (delayMs == 0) _delays.TryRemove((group, shard), out _);
        else _delays[(group, shard)] = delayMs;
    }

    /// <summary>The delay of a batch of writes in milliseconds.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="payload">The batch.</param>
    public int Of(string group, ReadOnlyMemory<byte> payload)
    {
        if (_delays.IsEmpty) return 0;
        int delay = 0;
        var batch = new WriteBatchReader(payload.Span);
        while (batch.TryRead(out WriteOperationView operation))
            if (_delays.TryGetValue((group, shards.Of(operation.Key)), out int ms)) delay = Math.Max(delay, ms);
        return delay;
    }
}
