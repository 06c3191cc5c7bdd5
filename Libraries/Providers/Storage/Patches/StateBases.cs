using Quorleans.KeyValue;

namespace Quorleans.Providers.Storage;

/// <summary>A large state as this process last read or wrote it.</summary>
/// <param name="Version">The version of its record.</param>
/// <param name="Bytes">The record, or the content of a state in parts. Empty while its writes send no patch.</param>
/// <param name="Parts">The write that made its parts; null if it has none.</param>
internal sealed record StateBase(long Version, ReadOnlyMemory<byte> Bytes, WriteId? Parts)
{
    /// <summary>The number of writes in a row that changed too much for a patch.</summary>
    public int Misses { get; init; }
}

/// <summary>Keeps bases up to a size, and drops the least recently used. Thread-safe.</summary>
/// <param name="mostBytes">The size.</param>
internal sealed class StateBases(long mostBytes)
{
    private const int EntryBytes = 256;
    private readonly Lock _lock = new();
    private readonly Dictionary<(long Owner, ReadOnlyMemory<byte> Key), LinkedListNode<Entry>> _entries = new(new NameComparer());
    private readonly LinkedList<Entry> _order = [];
    private long _allowedBytes = long.MaxValue;

    /// <summary>The bases of all providers of the process.</summary>
    public static StateBases Shared { get; } = new(Math.Min(128 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32));

    /// <summary>The size of the bases.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size above which a base is not kept.</summary>
    public long MostBaseBytes => Capacity / 2;

    private long Capacity => Math.Min(mostBytes, Volatile.Read(ref _allowedBytes));

    public StateBase? Find(long owner, StateKey key)
    {
        lock (_lock) return _entries.GetValueOrDefault((owner, key.Record))?.Value.Base;
    }

    /// <summary>Removes a base, and returns it.</summary>
    public StateBase? Take(long owner, StateKey key)
    {
        lock (_lock) return Remove((owner, key.Record));
    }

    /// <param name="owner">Separates providers, which may have different stores.</param>
    /// <param name="key">The state's key.</param>
    /// <param name="state">The base.</param>
    /// <param name="bytes">The size of its array.</param>
    public void Put(long owner, StateKey key, StateBase state, long bytes)
    {
        Entry entry = new((owner, key.Record), state, EntryBytes + key.Record.Length + bytes);
        lock (_lock)
        {
            Remove(entry.Name);
            if (bytes > MostBaseBytes) return;
            _entries.Add(entry.Name, _order.AddLast(entry));
            Bytes += entry.Bytes;
            Trim();
        }
    }

    /// <summary>Drops bases in a tight heap. The next write of such a state sends all of it.</summary>
    public void FitInto(HeapAllowance allowance)
    {
        lock (_lock)
        {
            _allowedBytes = allowance.Shortage is null ? long.MaxValue : allowance.Bytes / 8;
            Trim();
        }
    }

    private void Trim()
    {
        while (Bytes > Capacity) Remove(_order.First!.Value.Name);
    }

    private StateBase? Remove((long, ReadOnlyMemory<byte>) name)
    {
        if (!_entries.Remove(name, out LinkedListNode<Entry>? node)) return null;
        _order.Remove(node);
        Bytes -= node.Value.Bytes;
        return node.Value.Base;
    }

    private readonly record struct Entry((long Owner, ReadOnlyMemory<byte> Key) Name, StateBase Base, long Bytes);

    private sealed class NameComparer : IEqualityComparer<(long Owner, ReadOnlyMemory<byte> Key)>
    {
        public bool Equals((long Owner, ReadOnlyMemory<byte> Key) x, (long Owner, ReadOnlyMemory<byte> Key) y) =>
            x.Owner == y.Owner && KeyComparer.Instance.Equals(x.Key, y.Key);

        public int GetHashCode((long Owner, ReadOnlyMemory<byte> Key) name) =>
            HashCode.Combine(name.Owner, KeyComparer.Instance.GetHashCode(name.Key));
    }
}
