using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>A snapshot of the revisions of one replica's shards, and optionally of their keys. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShardHeads
{
    private const long Locked = -2;
    private readonly long[] _revisions;
    private IDisposable? _files;

    internal ShardHeads(GroupRef group, long[] revisions, StoreState? state, IDisposable? files) =>
        (Group, _revisions, State, _files) = (group, revisions, state, files);

    /// <summary>The replica's group.</summary>
    public GroupRef Group { get; }

    /// <summary>The state at that moment, or null.</summary>
    internal StoreState? State { get; }

    /// <summary>The pages of the state that were read in advance, before the instance is shared; null if it is read on demand.</summary>
    internal Dictionary<ShardId, StatePage>? Pages { get; set; }

    /// <summary>Whether reading the state may wait for the disk.</summary>
    internal bool IsPartial => State is { IsPartial: true };

    /// <summary>A shard's revision.</summary>
    /// <param name="shard">The shard.</param>
    /// <returns>-1 if the replica does not serve the shard, or if the watch cannot begin in it yet.</returns>
    public long Of(ShardId shard) => Math.Max(-1, _revisions[shard.Value]);

    /// <summary>Finds the replica that has a shard's revision.</summary>
    internal static ShardHeads? Find(IReadOnlyList<ShardHeads> heads, ShardId shard)
    {
        for (int i = 0; i < heads.Count; i++)
            if (heads[i].Of(shard) >= 0) return heads[i];
        return null;
    }

    /// <summary>Whether the watch cannot begin in a shard, because a transaction has locked a watched key.</summary>
    internal bool IsLocked(ShardId shard) => _revisions[shard.Value] == Locked;

    /// <summary>Releases the files of the state, after its last read.</summary>
    internal void Release() => Atomic.Take(ref _files)?.Dispose();

    /// <summary>Withholds a shard's revision. Called before the instance is shared.</summary>
    internal void SetLocked(ShardId shard) => _revisions[shard.Value] = Locked;
}
