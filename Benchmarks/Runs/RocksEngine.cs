using RocksDbSharp;

namespace Quorleans.Benchmarks.Runs;

/// <summary>RocksDB without its log and without compression, with Bloom filters of 10 bits and writes in batches.</summary>
internal sealed class RocksEngine : IEngine
{
    private const int BatchPuts = 64;
    private readonly RocksDb _db;
    private readonly WriteBatch _batch = new();
    private readonly WriteOptions _withoutLog = new WriteOptions().DisableWal(1);
    private int _puts;

    public RocksEngine(string folder)
    {
        BlockBasedTableOptions tables = new BlockBasedTableOptions()
            .SetBlockCache(Cache.CreateLru(IEngine.CacheBytes))
            .SetFilterPolicy(BloomFilterPolicy.Create(10, false));
        DbOptions options = new DbOptions().SetCreateIfMissing();
        options.SetCompression(Compression.No).SetWriteBufferSize(IEngine.WriteBufferBytes).SetBlockBasedTableFactory(tables);
        _db = RocksDb.Open(options, folder);
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        _batch.Put(key, value);
        if (++_puts % BatchPuts == 0) WriteBatch();
    }

    public void Settle()
    {
        WriteBatch();
        _db.Flush(new FlushOptions().SetWaitForFlush(true));
        while (IsBusy("compaction-pending") || IsBusy("num-running-compactions") || IsBusy("num-running-flushes")) Thread.Sleep(50);
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => _db.Get(key);

    public void Scan(byte[] from, int limit, ItemVisitor visit)
    {
        using Iterator cursor = _db.NewIterator();
        cursor.Seek(from);
        for (int i = 0; i < limit && cursor.Valid(); i++, cursor.Next())
        {
            ReadOnlySpan<byte> key = cursor.GetKeySpan();
            if (key[0] != from[0]) break;
            visit(key, cursor.GetValueSpan());
        }
    }

    public void Dispose()
    {
        _batch.Dispose();
        _db.Dispose();
    }

    private bool IsBusy(string property) => _db.GetProperty("rocksdb." + property) != "0";

    private void WriteBatch()
    {
        _db.Write(_batch, _withoutLog);
        _batch.Clear();
    }
}
