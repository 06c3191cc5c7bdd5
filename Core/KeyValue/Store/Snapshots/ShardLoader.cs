namespace Quorleans.KeyValue.Store;

/// <summary>Builds a shard from a snapshot's content, in order, and validates it.</summary>
/// <param name="id">The shard.</param>
/// <param name="revision">Its revision counter.</param>
internal sealed class ShardLoader(ShardId id, long revision)
{
    private readonly CowTree<Item>.Builder _data = new(ItemPages.Tidy);
    private ClientSessions _sessions = new();
    private ClientId _client;
    private long _bytes, _valueBytes;
    private int _keys;
    private UInt128 _digest;

    /// <summary>Adds a key with its value.</summary>
    /// <returns>The error, or null.</returns>
    public string? AddItem(byte[] key, byte[] value, long version)
    {
        if (version < 1 || version > revision) return $"version {version} is not from 1 to the revision {revision}";
        if (!_data.TryAdd(key, new Item { Buffer = value, Length = value.Length, Version = version })) return "keys are out of order";
        (_keys, _bytes, _valueBytes) = (_keys + 1, _bytes + key.Length + value.Length, _valueBytes + value.Length);
        _digest += StrongHash.OfItem(key, value, version);
        return null;
    }

    /// <summary>Sets the sums of the items on disk, instead of adding the items.</summary>
    public void SetItems(int keys, long bytes, UInt128 digest) => (_keys, _bytes, _digest) = (keys, bytes, digest);

    /// <summary>Adds a session. Its results must follow.</summary>
    /// <returns>The error, or null.</returns>
    public string? AddSession(ClientId client, long floor, long latestDeadlineMs)
    {
        if (client <= _client) return "sessions are out of order";
        _client = client;
        _sessions.TryImport(client, floor, latestDeadlineMs);
        return null;
    }

    /// <summary>Adds a result to the last session.</summary>
    /// <returns>The error, or null.</returns>
    public string? AddResult(in CachedResult result) => _sessions.ImportResult(_client, result);

    /// <summary>Returns the shard.</summary>
    public Shard Build()
    {
        ItemStore items = new(id, new ItemCache(_data.Build(), _valueBytes, revision));
        items.SetSums(_keys, _bytes, _digest);
        return new Shard(new KeySpace(items), _sessions);
    }
}
