using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Keeps the items of a node's stores in runs on its disk. It has no thread and no clock: the node's loop decides when to fetch, evict,
/// write a checkpoint or merge, and runs that work on its own threads.
/// </summary>
/// <param name="disk">The node's data directory.</param>
/// <param name="options">The sizes of blocks, buffers and the cache of indexes.</param>
/// <param name="seed">Makes the checksums of the runs differ. It should differ between nodes and between starts.</param>
internal sealed class StorageEngine(IDisk disk, RunOptions options, ulong seed) : IDisposable
{
    private const long MostIndexBytes = 1L << 30;

    /// <summary>The run files of all stores, with their counters of reads and writes.</summary>
    public RunStore Runs { get; } = new(disk, options, StrongHash.OfItem, seed);

    /// <summary>The work of all stores.</summary>
    public EngineCounters Counters { get; } = new();

    /// <summary>The size in bytes at which a checkpoint or a transfer begins another file, so that files die with their runs.</summary>
    public long FileBytes { get; init; } = 64 << 20;

    /// <summary>The input in bytes above which a merge is long. Only one of these runs at a time, so that short ones continue.</summary>
    public long LongMergeBytes { get; init; } = 64 << 20;

    /// <summary>The size in bytes of the parts in which a repair reads a shard, and asks other replicas for it.</summary>
    public int CopyBytes { get; init; } = 1 << 20;

    /// <summary>The number of stores whose manifest is damaged. Their files look like leftovers.</summary>
    internal int StoresWithOrphans { get; set; }

    /// <summary>Whether a long merge is in progress. Only the node's loop uses it.</summary>
    internal bool HasLongMerge { get; set; }

    /// <summary>The options for a node's memory budget, of which indexes, filters and cached blocks get a sixth.</summary>
    public static RunOptions OptionsFor(long budgetBytes) => new() { CacheBytes = Math.Min(budgetBytes / 6, MostIndexBytes) };

    /// <summary>Limits indexes, filters and cached blocks to a quarter of the memory that the heap has for the node.</summary>
    public void FitInto(long allowedBytes) => Runs.Cache.Capacity = Math.Min(Runs.Options.CacheBytes, allowedBytes / 4);

    /// <summary>Gives a new store its files.</summary>
    /// <returns>The store.</returns>
    public KeyValueStateMachine Attach(KeyValueStateMachine store)
    {
        store.Files = new StoreFiles(this, store);
        return store;
    }

    /// <summary>Deletes the files that a crash has left. Call it after the node has started, and so has opened all its manifests.</summary>
    public void DeleteLeftovers()
    {
        try
        {
            if (StoresWithOrphans == 0) Runs.DeleteUnknown();
        }
        catch (DiskException)
        {
            // The files only take space, and the next start deletes them.
        }
    }

    /// <summary>Closes the files, after the node has stopped.</summary>
    public void Dispose() => Runs.Dispose();
}
