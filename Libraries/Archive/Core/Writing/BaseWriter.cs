using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>Writes a base: its parts, and then the object that names them. Only one part is in memory.</summary>
/// <param name="objects">The archive.</param>
/// <param name="firstSegment">No earlier segment has a change that the items lack.</param>
/// <param name="shards">The cluster's shard function.</param>
/// <param name="limits">The cluster's limits.</param>
/// <param name="rules">The rules for keys.</param>
internal sealed class BaseWriter(ArchiveObjects objects, long firstSegment, ShardFunction shards, KeyValueLimits limits, KeyRules rules)
{
    private readonly BlockBuilder _builder = new(isSorted: true);
    private readonly AreaSet _areas = new(rules, []);
    private readonly List<BlockInfo> _parts = [];
    private readonly ulong?[] _origins = new ulong?[shards.ShardCount];
    private (string Name, byte[] Bytes)? _open;
    private long _keys, _bytes;

    public ObjectName Name { get; } = ObjectName.OfBase(firstSegment);

    /// <summary>Whether the run's changes came from tails when the base began. Only then are the origins those of its cuts.</summary>
    public bool HasTails { get; init; }

    /// <summary>Whether <see cref="FlushAsync"/> is due.</summary>
    public bool IsFull => _open is not null || _builder.Bytes >= objects.ObjectBytes / 2;

    private BaseInfo Info => new(ObjectName.Data + Name.Text[ObjectName.Bases.Length..], [.. _parts], _keys, _bytes, shards.Name, limits)
    {
        Origins = HasTails && !_origins.Contains(null) ? [.. _origins.OfType<ulong>()] : null,
    };

    /// <summary>Adds the next item, in the order of shards and keys, or a shard's <see cref="TailOrigin"/>.</summary>
    /// <remarks>All keys of a family must come from one capture, because a later patch may copy from any of them.</remarks>
    public void Add(in Change item)
    {
        if (item.Key.Span.SequenceEqual(ArchivedKeys.Tail)) _origins[item.Shard] = TailOrigin.Read(item.Value.Span).Digest;
        if (!rules.Includes(item.Key.Span)) return;
        _areas.Add(item.Key.Span);
        _builder.Add(item);
        (_keys, _bytes) = (_keys + 1, _bytes + item.Key.Length + item.Value.Length);
    }

    /// <summary>Stores the items so far as a part. After an error, call it again before the next item.</summary>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_open is null && _builder.Take() is [var first, ..] blocks)
        {
            string name = ObjectName.OfPart(Info, _parts.Count);
            ObjectHeader header = new() { Chains = _origins.Any(static origin => origin is not null) ? [] : null };
            _open = (name, ObjectSeal.Encode(name, header, blocks, objects.Keys));
            _parts.Add(first.Info with { LastShard = blocks[^1].Info.LastShard, Length = _open.Value.Bytes.Length });
        }

        if (_open is { } part) await objects.CreateAsync(part.Name, part.Bytes, cancellationToken);
        _open = null;
    }

    /// <summary>Tries to delete the parts of a base that will not be completed. The retention deletes what is left.</summary>
    public async Task AbandonAsync(CancellationToken cancellationToken)
    {
        BaseInfo info = Info;
        foreach (int[] some in Enumerable.Range(0, _parts.Count).Chunk(Upkeep.DeletedAtOnce))
            await objects.Storage.DeleteAsync([.. some.Select(i => ObjectName.OfPart(info, i))], cancellationToken).IgnoreError();
    }

    /// <summary>Completes the base, after <see cref="FlushAsync"/>.</summary>
    /// <param name="from">Revisions that no item is older than.</param>
    /// <param name="stored">A stored segment whose last cut was begun after all items were read.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<BaseInfo> CompleteAsync(long[] from, ObjectHeader stored, CancellationToken cancellationToken)
    {
        ObjectHeader header = stored with { From = from, Times = [], Takeovers = [], Base = Info, Areas = _areas.All };
        // If the name exists, an earlier attempt has succeeded.
        await objects.Storage.CreateAsync(Name.Text, ObjectSeal.Encode(Name.Text, header, [], objects.Keys), cancellationToken);
        return header.Base;
    }
}
