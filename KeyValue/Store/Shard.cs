namespace Quorleans.KeyValue.Store;

/// <summary>
/// One shard: its data, sessions, revision counter, and a digest of these. Snapshots contain shards, and hand-offs move them between groups.
/// </summary>
internal sealed partial class Shard : IStoredKeys
{
    private readonly CowTree<Item> _data;

    /// <summary>
    /// The revision at the last clone of the data. Values written after it are in buffers that no clone shares, and may be overwritten in place. Any
    /// other buffer may be shared and is never written again.
    /// </summary>
    private long _sharedRevision;

    /// <summary>
    /// The revision at the last removal of a key, or at which this replica loaded the shard, if that is later. Not replicated. If two reads return
    /// the same value, no key was removed between them.
    /// </summary>
    private long _removedAt;

    private long? _clonedAt;

    /// <summary>Creates an empty shard.</summary>
    public Shard(ShardId id)
        : this(id, new CowTree<Item>(ItemPages.Tidy), new SessionTable())
    {
    }

    private Shard(ShardId id, CowTree<Item> data, SessionTable sessions)
    {
        Id = id;
        _data = data;
        _sessions = sessions;
    }

    /// <summary>The shard's number.</summary>
    public ShardId Id { get; }

    /// <summary>The number of the shard's writes, which gives the versions. It never decreases.</summary>
    public long Revision { get; private set; }

    /// <summary>The last revision that the live shard has, too. A capture commits transactions in its clone after it.</summary>
    public long CommonRevision => _clonedAt ?? Revision;

    /// <summary>The number of keys with a value.</summary>
    public int Keys { get; private set; }

    /// <summary>The bytes of all keys and values.</summary>
    public long Bytes { get; private set; }

    /// <summary>The sum of <see cref="StrongHash"/> over all keys with value and version, all sessions and all their results.</summary>
    public UInt128 Digest { get; private set; }

    /// <summary>A hash of the digest, the shard's number and the revision. Equal shards have equal seals.</summary>
    public UInt128 Seal => StrongHash.OfShard(Id.Value, Revision, Digest + (_expiry?.Digest ?? 0) + (Transactions?.Digest ?? 0));

    /// <summary>
    /// Whether a snapshot may omit the shard. A shard that ever had a key must be included, because its versions must not be reused.
    /// </summary>
    public bool IsUntouched => Revision == 0 && Keys == 0 && _sessions.Count == 0 && _expiry is null && Transactions is null;

    /// <summary>Copies the shard for reading, in constant time. Later changes do not affect the copy.</summary>
    public Shard Clone()
    {
        _sharedRevision = Revision;
        return new Shard(Id, _data.Clone(), _sessions.Clone())
        {
            Revision = Revision, Bytes = Bytes, Digest = Digest, Results = Results, _sharedRevision = Revision, _removedAt = _removedAt, _expiry = _expiry?.Clone(), Transactions = Transactions?.Clone(),
            _valueBytes = _valueBytes, _bodyBytes = _bodyBytes, Keys = Keys, IsPartial = IsPartial, Stored = IsPartial ? Stored : null,
            _clonedAt = CommonRevision, Fences = Fences,
        };
    }

    private static CachedResult Done(OperationStatus status, long version) => new(0, version, 0, status);
}
