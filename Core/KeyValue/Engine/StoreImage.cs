using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Writes the runs and the manifest of a new cluster's group from sorted items, without a node. Only the keys that expire stay in
/// memory.
/// </summary>
internal sealed class StoreImage : IDisposable
{
    /// <summary>The log index of the manifest.</summary>
    public const long Index = 1;

    private readonly StorageEngine _engine;
    private readonly StoreFiles _files;
    private readonly RunOutput _output;
    private readonly byte[]?[] _lastKeys;
    private readonly PayloadWriter _lastKey = new();
    private RunFileWriter? _writer;
    private Shard? _shard;

    public StoreImage(IDisk disk, int gid, ShardFunction shards, KeyValueLimits limits, ulong seed)
    {
        _engine = new StorageEngine(disk, new RunOptions(), seed);
        _files = (StoreFiles)_engine.Attach(new KeyValueStateMachine(shards, limits, new GroupRef(gid, 1), ownsAll: true)).Files!;
        (_output, _lastKeys) = (new RunOutput(_files, _engine.FileBytes, _files.Format), new byte[]?[shards.ShardCount]);
    }

    /// <summary>Begins the next shard.</summary>
    /// <param name="shard">Its number.</param>
    /// <param name="revision">Its revision, from which the versions of later writes count.</param>
    public void Begin(int shard, long revision)
    {
        EndShard();
        _shard = _files.Store.State.Shards[shard] = new ShardLoader(new ShardId(shard), revision).Build();
    }

    /// <summary>Records that another group has a shard.</summary>
    public void LeaveTo(int shard, GroupRef owner)
    {
        StoreState state = _files.Store.State;
        state.Phases[shard] = ShardPhase.Absent;
        state.Slots[shard] = new ShardSlot { Owner = owner, OwnerEpoch = 1 };
    }

    /// <summary>Adds the shard's next item, in key order.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="version">The version.</param>
    /// <param name="lifetimeMs">The time after which the key expires; null if it does not.</param>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version, long? lifetimeMs)
    {
        if (_writer is null) (_writer = _output.Next(0)).Begin(0, Index);
        _writer.Add(key, value, version);
        _lastKey.Clear();
        _lastKey.Raw(key);

        Shard shard = _shard!;
        UInt128 hash = StrongHash.OfItem(key, value, version);
        shard.Items.SetSums(shard.Keys + 1, shard.Bytes + key.Length + value.Length, shard.Items.Digest + hash);
        if (lifetimeMs is not { } left) return;
        shard.KeySpace.ImportTime(nowMs: 1, atMs: 0);
        shard.Cache.TryAddHead(key, Item.Head(version, value.Length, hash));
        shard.KeySpace.TryImportExpiry([ExpiryTable.KeyRecord, .. key], new Expiry(1 + left, 0));
    }

    /// <summary>Makes the runs durable, and writes the manifest.</summary>
    public void Complete(Stream manifest, CancellationToken cancellationToken)
    {
        EndShard();
        _output.Commit();
        StoreState state = _files.Store.State;
        var sets = new RunSet[_lastKeys.Length];
        for (int i = 0, next = 0; i < sets.Length; i++)
        {
            Run[] runs = _lastKeys[i] is null ? [] : [_output.Durable[next++]];
            sets[i] = new RunSet(_files, runs, Index, state.Shards[i].Bytes, _lastKeys[i] ?? []);
        }

        // The catalog is never disposed, so that its runs stay.
        Catalog catalog = new(_files, sets, Index);
        state.Files = catalog;
        _files.Store.WriteManifest(state, CatalogCodec.Encode(catalog), manifest, cancellationToken);
    }

    /// <summary>Closes the files.</summary>
    public void Dispose()
    {
        _output.Dispose();
        _engine.Dispose();
    }

    private void EndShard()
    {
        if (_writer is null) return;
        _writer.End();
        (_lastKeys[_shard!.Id.Value], _writer) = (_lastKey.ToArray(), null);
    }
}
