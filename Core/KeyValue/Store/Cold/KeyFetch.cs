using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>Reads the keys that one command or read lacks, and holds all its keys in memory (<see cref="KeyNeeds"/>).</summary>
/// <param name="cache">The cache that receives the items.</param>
/// <param name="files">A reference to the state's files, which the fetch owns.</param>
/// <param name="purpose">The reason for the fetch.</param>
internal sealed class KeyFetch(StoreCache cache, ISnapshotFiles files, FetchPurpose purpose) : IFetch
{
    private const int KeysInPart = 16;
    private const int ShortValueBytes = 4 << 10;

    private readonly List<ulong> _held = [];
    private readonly List<Wanted> _wanted = [];
    private readonly Dictionary<ulong, Wanted> _byHash = [];
    private ISnapshotFiles? _files = files;
    private int _unknownValues;

    /// <inheritdoc/>
    /// <remarks>
    /// A fetch may have nothing to read: another thread can cache a filter between two uses of a missing key in one batch. The fetch still
    /// needs a part, because only the end of a part completes it.
    /// </remarks>
    public int Parts => Math.Max(1, (_wanted.Count + KeysInPart - 1) / KeysInPart);

    /// <inheritdoc/>
    public int Keys => _held.Count;

    /// <summary>Keeps a key in memory until the fetch is disposed.</summary>
    public void Hold(ReadOnlySpan<byte> key)
    {
        _held.Add(HeldKeys.HashOf(key));
        cache.Held.Hold(_held[^1]);
    }

    /// <summary>Plans the read of the key that was held last.</summary>
    /// <param name="shard">Its shard.</param>
    /// <param name="key">The key.</param>
    /// <param name="needsValue">Whether the head is not enough.</param>
    /// <param name="length">The length of its value; -1 if the head is not in memory either.</param>
    /// <param name="expected">The version with which the operation would succeed.</param>
    public void Add(Shard shard, ReadOnlySpan<byte> key, bool needsValue, int length, long expected)
    {
        if (!_byHash.TryGetValue(_held[^1], out Wanted? wanted) || !key.SequenceEqual(wanted.Key))
            _wanted.Add(_byHash[_held[^1]] = wanted = new Wanted(shard, key.ToArray(), length) { Expected = expected });
        if (needsValue && !wanted.NeedsValue && length < 0) _unknownValues++;
        wanted.NeedsValue |= needsValue;
    }

    /// <inheritdoc/>
    public void Read(int part)
    {
        // Values of unknown length share the limit. If one is longer, the next fetch knows its length and whether it is needed.
        int share = (int)(KeyNeeds.MostValueBytes / Math.Max(1, _unknownValues));
        for (int i = part * KeysInPart; i < Math.Min(_wanted.Count, (part + 1) * KeysInPart); i++)
        {
            Wanted wanted = _wanted[i];
            int most = !wanted.NeedsValue ? 0 : wanted.Length >= 0 ? wanted.Length : share;
            try
            {
                wanted.Item = wanted.Stored.Find(wanted.Key, purpose == FetchPurpose.Ahead ? Math.Min(most, ShortValueBytes) : most);
            }
            catch (IOException e) when (purpose == FetchPurpose.Assume && wanted.Stored.IsDamage(e))
            {
                wanted.IsLost = true;
            }
        }
    }

    /// <inheritdoc/>
    public void Accept()
    {
        foreach (Wanted wanted in _wanted)
        {
            // A shard that was loaded completely meanwhile removes keys without a mark.
            if (wanted.Shard.Cache.Completions != wanted.Completions) continue;
            if (wanted.IsLost) wanted.Shard.Items.Assume(wanted.Key, wanted.Expected);
            else wanted.Shard.Cache.Accept(wanted.Key, wanted.Item);
        }

        cache.CountFetched(_wanted.Count);
        _wanted.Clear();
        _byHash.Clear();
        ReleaseFiles();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (ulong hash in _held) cache.Held.Release(hash);
        _held.Clear();
        cache.OnEvictable();
        ReleaseFiles();
    }

    private void ReleaseFiles()
    {
        _files?.Dispose();
        _files = null;
    }

    private sealed class Wanted(Shard shard, byte[] key, int length)
    {
        public Shard Shard => shard;

        public byte[] Key => key;

        public int Length => length;

        public StoredItems Stored { get; } = shard.Cache.Stored!;

        public int Completions { get; } = shard.Cache.Completions;

        public long Expected { get; init; }

        public bool NeedsValue { get; set; }

        public bool IsLost { get; set; }

        public Item Item { get; set; }
    }
}
