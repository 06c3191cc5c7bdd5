using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>Loads the next items of a shard that fits into memory. After the last ones, no operation on the shard reads the disk.</summary>
/// <param name="shard">The shard.</param>
/// <param name="files">A reference to the state's files, which this object owns.</param>
internal sealed class ShardPreload(Shard shard, ISnapshotFiles files) : IFetch
{
    private const int MostItems = 1024, MostBytes = 1 << 20;

    private readonly StoredItems _stored = shard.Cache.Stored!;
    private readonly byte[] _after = shard.Cache.LoadedTo;
    private readonly long _evictions = shard.Cache.Evictions;
    private readonly List<(Slice Key, Item Item)> _items = [];
    private bool _isLast;

    /// <inheritdoc/>
    public int Parts => 1;

    /// <inheritdoc/>
    public int Keys => 0;

    /// <inheritdoc/>
    public void Read(int part)
    {
        using StoredCursor cursor = _stored.Seek(_after, inclusive: _after.Length == 0);
        for (long bytes = 0; !cursor.IsEnd && _items.Count < MostItems && bytes < MostBytes; cursor.Move())
        {
            _items.Add((cursor.Key, cursor.Item));
            bytes += cursor.Key.Length + cursor.Length;
        }

        _isLast = cursor.IsEnd;
    }

    /// <inheritdoc/>
    public void Accept()
    {
        // Without an eviction, every change since the read is still in the tree.
        if (shard.Cache.Evictions != _evictions) return;
        foreach ((Slice key, Item item) in _items) shard.Cache.Accept(key.Span, item);
        if (_isLast) shard.Cache.MarkComplete();
        else shard.Cache.LoadedTo = _items[^1].Key.Span.ToArray();
    }

    /// <inheritdoc/>
    public void Dispose() => files.Dispose();
}
