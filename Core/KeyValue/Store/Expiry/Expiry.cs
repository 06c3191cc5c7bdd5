namespace Quorleans.KeyValue.Store;

/// <summary>The end of a key or a lease, in its shard's own time (<see cref="ExpiryTable"/>).</summary>
/// <param name="EndMs">The end; 0 for a key that ends with its lease.</param>
/// <param name="Other">For a key: its lease, or 0. For a lease: its time to live in milliseconds.</param>
internal readonly record struct Expiry(long EndMs, long Other);
