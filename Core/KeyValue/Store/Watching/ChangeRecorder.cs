namespace Quorleans.KeyValue.Store;

/// <summary>Collects the changes of the entry that is being applied.</summary>
/// <param name="group">The replica's group.</param>
internal sealed class ChangeRecorder(GroupRef group)
{
    private readonly PayloadWriter _extra = new(0);
    private readonly List<byte[]> _values = [];
    private ReadOnlyMemory<byte> _payload;
    private StoreChanges.Record[] _records = new StoreChanges.Record[16];
    private int _count;

    /// <summary>Starts an entry.</summary>
    /// <param name="payload">The entry's payload, which must not change any more.</param>
    public void Begin(ReadOnlyMemory<byte> payload) => _payload = payload;

    /// <summary>Adds a change.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="kind">The kind of change.</param>
    /// <param name="revision">The shard's revision after it.</param>
    /// <param name="key">The key. Copied, unless it is a slice of the payload.</param>
    /// <param name="value">The new value, or the appended bytes. Copied, unless it is a slice of the payload.</param>
    public void Add(ShardId shard, ChangeKind kind, long revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_count == _records.Length) Array.Resize(ref _records, 2 * _count);
        _records[_count++] = new StoreChanges.Record
        {
            Revision = revision, Key = Place(key), KeyLength = key.Length, Value = Place(value), ValueLength = value.Length, Shard = (short)shard.Value, Kind = kind,
        };
    }

    /// <summary>Notes that the key of the last change, a put, expires after some time.</summary>
    public void SetLifetime(long lifetimeMs) => _records[_count - 1].LifetimeMs = Math.Clamp(lifetimeMs, 1, OperationTable.MaxTimeToLiveMs);

    /// <summary>Gives the last change a value that is not copied, and that nobody changes.</summary>
    public void SetValue(byte[] value)
    {
        _records[_count - 1].ValueLength = ~_values.Count;
        _values.Add(value);
    }

    /// <summary>Ends the entry.</summary>
    /// <returns>Its changes; null if there are none.</returns>
    public StoreChanges? End()
    {
        StoreChanges? changes =
            _count == 0 ? null : new(group, _payload, _extra.ToArray(), _values.ToArray(), _records.AsSpan(0, _count).ToArray());
        _values.Clear();
        _count = 0;
        _extra.Clear();
        _payload = default;
        return changes;
    }

    private int Place(ReadOnlySpan<byte> bytes)
    {
        if (_payload.Span.Overlaps(bytes, out int offset)) return offset;
        _extra.Raw(bytes);
        return ~(_extra.Length - bytes.Length);
    }
}
