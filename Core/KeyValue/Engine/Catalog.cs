using Quorleans.KeyValue.Runs;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// The runs of all shards of a store. Immutable. It keeps its runs on disk until its last reference is disposed. References belong to the
/// current state, to each manifest that the log may name, and to each reader.
/// </summary>
internal sealed class Catalog : ISnapshotFiles
{
    private readonly StoreFiles _files;
    private volatile Run? _verified;
    private int _references = 1, _repeats;
    private long? _mergeReserve;

    /// <summary>Creates a catalog with one reference, and adds a reference to each run.</summary>
    /// <param name="files">The store's files.</param>
    /// <param name="sets">The runs by shard.</param>
    /// <param name="index">The log index as of which they have the items.</param>
    public Catalog(StoreFiles files, RunSet[] sets, long index)
    {
        (_files, Sets, Index) = (files, sets, index);
        foreach (RunSet set in sets)
        {
            (LiveBytes, MostRuns) = (LiveBytes + set.LiveBytes, Math.Max(MostRuns, MergePolicy.DepthOf(set.Runs)));
            foreach (Run run in set.Runs) Length += run.AddReference().Info.Length;
        }
    }

    /// <summary>The runs by shard.</summary>
    public RunSet[] Sets { get; }

    /// <summary>The log index as of which the runs have the items.</summary>
    public long Index { get; }

    /// <summary>In the remains of an interrupted transfer: the index of each shard instead of <see cref="Index"/>, or -1.</summary>
    public long[]? Indexes { get; init; }

    /// <summary>The bytes that merges have replaced since the last manifest, which still names them.</summary>
    public long MergedBytes { get; init; }

    /// <summary>The bytes of all keys and values.</summary>
    public long LiveBytes { get; }

    /// <summary>The highest <see cref="MergePolicy.DepthOf"/> of a shard.</summary>
    public int MostRuns { get; }

    /// <summary>See <see cref="DiskUse.MergeReserve"/>. Only the loop uses it.</summary>
    public long MergeReserve => _mergeReserve ??= DiskSpace.ReserveFor(Sets, _files.Engine.FileBytes);

    /// <inheritdoc/>
    public long Length { get; }

    /// <inheritdoc/>
    public bool IsDamaged => Array.Exists(Sets, static set => set.Damage is not null);

    /// <summary>The log index as of which a shard's runs have its items; -1 if they mean nothing.</summary>
    public long IndexOf(int shard) => Indexes?[shard] ?? Index;

    /// <inheritdoc/>
    public ISnapshotFiles Retain()
    {
        Invariant.Check(Interlocked.Increment(ref _references) > 1, "released files are used again");
        return this;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        int left = Interlocked.Decrement(ref _references);
        Invariant.Check(left >= 0, "files are released twice");
        if (left > 0) return;
        foreach (RunSet set in Sets)
        {
            foreach (Run run in set.Runs) run.Release();
        }

        _files.DeleteUnused();
    }

    /// <summary>Reads from the runs in the order of the manifest, up to the end of one run.</summary>
    public byte[] Read(long offset, int mostBytes)
    {
        EventLoop.RequireOutside();
        foreach (RunSet set in Sets)
        {
            foreach (Run run in set.Runs)
            {
                if (offset < run.Info.Length) return Read(run, offset, mostBytes);
                offset -= run.Info.Length;
            }
        }

        return [];
    }

    private byte[] Read(Run run, long offset, int mostBytes)
    {
        try
        {
            // The follower would refuse a damaged run again and again. This replica must notice that the damage is its own.
            // A long check outlasts the first chunk's timeout, so only some repetitions of that chunk cause another.
            if (offset == 0 && (_verified != run || ++_repeats % 4 == 0)) RunScrub.Verify(run);
            byte[] bytes = new byte[Math.Min(mostBytes, run.Info.Length - offset)];
            run.ReadBytes(offset, bytes);
            _verified = offset + bytes.Length < run.Info.Length ? run : null;
            return bytes;
        }
        catch (RunDamagedException e)
        {
            _files.OnDamaged(e);
            throw;
        }
    }
}
