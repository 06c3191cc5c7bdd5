namespace Quorleans.KeyValue.Store;

/// <summary>The keys of a shard that were written or removed since a checkpoint began. A key may be listed several times.</summary>
internal sealed class ChangedKeys
{
    // One buffer, because separate arrays would be expensive for the garbage collector.
    private readonly PayloadWriter _keys = new(0);

    /// <summary>The number of listed keys.</summary>
    public int Count { get; private set; }

    /// <summary>An estimate of the memory of the changed items in bytes.</summary>
    public long Bytes { get; set; }

    /// <summary>Lists a key.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        _keys.Bytes(key);
        Count++;
    }

    /// <summary>Lists the keys of another list.</summary>
    public void Add(ChangedKeys other)
    {
        _keys.Raw(other._keys.Written);
        (Count, Bytes) = (Count + other.Count, Bytes + other.Bytes);
    }

    /// <summary>Copies the keys, in the order of their changes.</summary>
    public Slice[] ToArray()
    {
        byte[] bytes = _keys.ToArray();
        var keys = new Slice[Count];
        var reader = new PayloadReader(bytes);
        for (int i = 0; i < keys.Length; i++)
        {
            int length = reader.Bytes().Length;
            keys[i] = new Slice(bytes, reader.Position - length, length);
        }

        return keys;
    }
}
