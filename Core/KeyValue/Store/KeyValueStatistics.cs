using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>The size of a store.</summary>
/// <param name="Keys">The number of keys with a value.</param>
/// <param name="Bytes">The bytes of all keys and values.</param>
/// <param name="Sessions">The number of sessions: one for each client and shard.</param>
/// <param name="Results">The number of results kept for retries.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct KeyValueStatistics(long Keys, long Bytes, long Sessions, long Results);
