namespace Quorleans.KeyValue.Store;

/// <summary>Tracks which changes of a shard are on disk, and which the next checkpoint must write. None of this is replicated.</summary>
/// <param name="storedRevision">The revision that is on disk already.</param>
/// <param name="unwrittenBytes">The memory of the items that the first checkpoint must write.</param>
internal sealed class CheckpointProgress(long storedRevision, long unwrittenBytes)
{
    /// <summary>The keys of the checkpoint in progress; null if there is none.</summary>
    private ChangedKeys? _writing;

    /// <summary>The revision at which the last checkpoint began. Items with a later version are listed in <see cref="Changes"/>.</summary>
    private long _listedRevision = storedRevision;

    private int _unorderedImports, _listedUnorderedImports, _storedUnorderedImports;

    /// <summary>The keys changed since the last checkpoint began.</summary>
    public ChangedKeys Changes { get; private set; } = new() { Bytes = unwrittenBytes };

    /// <summary>The revision of the last durable checkpoint. Items with a later version must stay in memory.</summary>
    public long StoredRevision { get; private set; } = storedRevision;

    /// <summary>An estimate of the memory of the items that are not on disk, in bytes.</summary>
    public long UnwrittenBytes => Changes.Bytes + (_writing?.Bytes ?? 0);

    /// <summary>Whether imports out of key order are not on disk yet. They cannot be told from stored items, so none is evicted.</summary>
    public bool HasUnorderedImports => _unorderedImports != _storedUnorderedImports;

    /// <summary>The keys whose changes are not on disk.</summary>
    public Slice[] UnwrittenKeys() => [.. _writing?.ToArray() ?? [], .. Changes.ToArray()];

    /// <summary>Begins a checkpoint of a revision, and a new list of changes.</summary>
    /// <returns>The keys that were changed since the last one.</returns>
    public ChangedKeys Begin(long revision)
    {
        if (_writing is not null) Abort(); // the last one has failed while it began
        (_writing, Changes) = (Changes, new ChangedKeys());
        (_listedRevision, _listedUnorderedImports) = (revision, _unorderedImports);
        return _writing;
    }

    /// <summary>Records that the checkpoint is durable.</summary>
    public void Complete() => (_writing, StoredRevision, _storedUnorderedImports) = (null, _listedRevision, _listedUnorderedImports);

    /// <summary>Leaves the checkpoint's keys to the next one.</summary>
    public void Abort()
    {
        _writing!.Add(Changes);
        (Changes, _writing) = (_writing, null);
    }

    /// <summary>Lists a changed key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">Its version before the change; 0 if it is new, imported or removed.</param>
    /// <param name="bytes">The memory of its new item.</param>
    public void Add(ReadOnlySpan<byte> key, long version, long bytes)
    {
        if (version <= _listedRevision) Changes.Add(key);
        Changes.Bytes += bytes;
    }

    /// <summary>Subtracts the memory of an item that is overwritten or removed.</summary>
    public void Subtract(long version, long bytes)
    {
        if (version > _listedRevision) Changes.Bytes -= bytes;
    }

    /// <summary>Records an import out of key order.</summary>
    public void AddUnorderedImport() => _unorderedImports++;
}
