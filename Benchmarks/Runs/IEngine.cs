namespace Quorleans.Benchmarks.Runs;

/// <summary>Receives an item of a scan.</summary>
internal delegate void ItemVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

/// <summary>A storage engine without a log. The first byte of a key is its shard.</summary>
internal interface IEngine : IDisposable
{
    const int Shards = 64;
    const int WriteBufferBytes = 32 << 20;
    const int CacheBytes = 128 << 20;

    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Makes all puts durable, and waits for the merges that are due.</summary>
    void Settle();

    byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>Reads the items of one shard in order, from a key on.</summary>
    void Scan(byte[] from, int limit, ItemVisitor visit);
}
