using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

// Items on disk. A store without files keeps everything in memory, and gives the same results.
public sealed partial class KeyValueStateMachine
{
    private KeyNeeds? _needs;

    /// <inheritdoc/>
    IDiskState? IStateMachine.Disk => Files;

    /// <summary>The store's files; null if it has none. A storage engine sets them before the store is used.</summary>
    internal IStoreFiles? Files { get; set; }

    /// <summary>Whether checkpoints write the items to files.</summary>
    internal bool UsesFiles => Files is not null && _state.Version >= ClusterFormats.Runs;

    /// <summary>Whether all nodes can read compressed runs.</summary>
    internal bool MayCompress => _state.Version >= ClusterFormats.Compression;

    /// <summary>The current state, for the storage engine.</summary>
    internal StoreState State => _state;

    /// <summary>The cluster's shard function.</summary>
    internal ShardFunction Shards => _shardFunction;

    /// <summary>The cluster's limits.</summary>
    internal KeyValueLimits Limits => _limits;

    private KeyNeeds Needs => _needs ??= new KeyNeeds(_shardFunction, _limits);

    /// <summary>Drops the clone that scans share, because it names replaced files or keeps evicted items in memory.</summary>
    internal void DropView() => _view = null;

    /// <summary>Drops the images of shards that move away, as a restart does. Their copies begin again.</summary>
    internal void RestartExports() => _handoff.Reset();

    /// <summary>Releases the files of the state and of its exports.</summary>
    internal void ReleaseFiles()
    {
        _handoff.Reset();
        _state.Files?.Dispose();
        (_state.Files, _view) = (null, null);
    }

    /// <summary>Reads a snapshot or a manifest.</summary>
    /// <param name="source">The snapshot.</param>
    /// <param name="catalog">The list of files, which the state still needs; null if the snapshot contains the items.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    internal StoreState ReadSnapshot(Stream source, out byte[]? catalog, CancellationToken cancellationToken)
    {
        var loader = new StoreSnapshotLoader(source, _shardFunction, Self, Formats, cancellationToken);
        StoreState state = loader.Load();
        catalog = loader.Catalog;
        return state;
    }

    /// <summary>Writes the manifest of a state that does not change. May be called on any thread.</summary>
    internal void WriteManifest(StoreState state, byte[] catalog, Stream destination, CancellationToken cancellationToken)
    {
        using var view = new StoreSnapshotView(state, _shardFunction.Name, Self, pin: null, catalog);
        view.WriteTo(destination, cancellationToken);
    }

    /// <summary>The number of a batch's operations that may be executed; see <see cref="KeyNeeds"/>.</summary>
    private int CountAdmitted(ReadOnlySpan<byte> payload, int count, bool isQuery) =>
        count <= 1 || (isQuery ? !_state.IsPartial : _state.Version < ClusterFormats.Runs)
            ? count
            : Needs.CountAdmitted(_state, payload, isQuery);

    /// <summary>Keeps the files that a clone of the state reads, until the result is disposed; null if it reads none.</summary>
    private ISnapshotFiles? RetainFiles() => _state.IsPartial ? _state.Files!.Retain() : null;
}
