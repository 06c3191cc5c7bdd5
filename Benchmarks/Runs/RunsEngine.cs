using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Storage;

namespace Quorleans.Benchmarks.Runs;

/// <summary>The store's trees as write buffers, above runs. Reads go to the runs only, so the trees cache nothing.</summary>
internal sealed class RunsEngine(string folder) : IEngine
{
    private const int CheckpointKeys = 100_000;
    private const string Owner = "g1";

    private readonly RunStore _store =
        new(new LocalDisk(folder), new RunOptions { CacheBytes = IEngine.CacheBytes }, StrongHash.OfItem, seed: 1);

    private readonly Part[] _shards = [.. Enumerable.Range(0, IEngine.Shards).Select(_ => new Part())];
    private int _changedKeys, _changedBytes;

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Part shard = _shards[key[0]];
        shard.Changes.GetOrAdd(key, out _) = new Item { Buffer = value.ToArray(), Length = value.Length, Version = ++shard.Revision };
        _changedBytes += key.Length + value.Length;
        if (++_changedKeys >= CheckpointKeys || _changedBytes >= IEngine.WriteBufferBytes) Settle();
    }

    public void Settle()
    {
        Run[] written = Checkpoint();
        for (int i = 0; i < _shards.Length; i++)
        {
            _shards[i].Runs = [written[i], .. _shards[i].Runs];
            Merge(_shards[i]);
        }

        _store.DeleteUnused();
        _changedKeys = _changedBytes = 0;
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => Run.Find(_shards[key[0]].Runs, key, withValue: true)?.Value;

    public void Scan(byte[] from, int limit, ItemVisitor visit)
    {
        using var cursor = RunCursor.Forward(_shards[from[0]].Runs, from);
        for (int i = 0; i < limit && cursor.MoveNext(); i++) visit(cursor.Key, cursor.ReadValue());
    }

    public void Dispose() => _store.Dispose();

    private static void Merge(Part shard)
    {
        // Nothing is deleted, so the oldest run has no more than the live bytes. With that estimate, no merge is left out.
        while (MergePolicy.Choose(shard.Runs, liveBytes: shard.Runs[^1].Info.Bytes) is { } plan)
        {
            using var merge = new RunMerge(Owner, shard.Runs, plan);
            Run merged = merge.Finish(CancellationToken.None);
            foreach (Run run in shard.Runs.AsSpan(plan.Start, plan.Count)) run.Release();
            shard.Runs = [.. shard.Runs[..plan.Start], merged, .. shard.Runs[(plan.Start + plan.Count)..]];
        }
    }

    private Run[] Checkpoint()
    {
        using RunFileWriter writer = _store.Create(Owner);
        foreach (Part shard in _shards)
        {
            writer.Begin(shard.Runs.Length > 0 ? shard.Runs[0].Info.LastRevision : 0, shard.Revision);
            CowTree<Item>.Cursor cursor = shard.Changes.Seek(default, inclusive: true);
            for (; !cursor.IsEnd; cursor.MoveNext()) writer.Add(cursor.Key.Span, cursor.Value.Value, cursor.Value.Version);
            writer.End();
            shard.Changes = new();
        }

        return writer.Commit();
    }

    private sealed class Part
    {
        public CowTree<Item> Changes { get; set; } = new();

        public Run[] Runs { get; set; } = [];

        public long Revision { get; set; }
    }
}
