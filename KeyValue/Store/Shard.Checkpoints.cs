using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

// The changes that the next checkpoint must write. None of this is replicated.
internal sealed partial class Shard
{
    /// <summary>The keys changed since the last checkpoint began; null before the first one, which writes all items.</summary>
    private ChangedKeys? _changes;

    /// <summary>The keys of the checkpoint in progress; null if there is none.</summary>
    private ChangedKeys? _writing;

    /// <summary>The revision at which the last checkpoint began. Items with a later version are listed in <see cref="_changes"/>.</summary>
    private long _listedRevision;

    /// <summary>The revision of <see cref="Stored"/>. Items with a later version must stay in memory.</summary>
    private long _storedRevision;

    // Imports out of key order cannot be told from stored items. Nothing is evicted until a checkpoint has written them.
    private int _unorderedImports, _listedUnorderedImports, _storedUnorderedImports;

    /// <summary>The number of keys that were changed since the last checkpoint began.</summary>
    public long ChangedKeys => _changes?.Count ?? Keys;

    /// <summary>An estimate of their memory in bytes.</summary>
    public long ChangedBytes => _changes?.Bytes ?? TreeBytes;

    /// <summary>An estimate of the memory of all items that are not on disk, in bytes.</summary>
    public long UnwrittenBytes => Stored is null ? TreeBytes : Math.Min(TreeBytes, _changes!.Bytes + (_writing?.Bytes ?? 0));

    /// <summary>Connects a shard from a manifest to its items.</summary>
    public void Open(StoredItems stored)
    {
        (Stored, IsPartial, _changes) = (stored, Keys > 0, new ChangedKeys());
        _listedRevision = _storedRevision = Revision;
    }

    /// <summary>Begins a new list of changes.</summary>
    /// <returns>The keys that the checkpoint must write, if the shard has stored items. Otherwise it must write all items.</returns>
    public ChangedKeys BeginCheckpoint()
    {
        if (_writing is not null) AbortCheckpoint(); // the last one has failed while it began
        (_writing, _changes) = (_changes ?? new ChangedKeys { Bytes = TreeBytes }, new ChangedKeys());
        (_listedRevision, _listedUnorderedImports) = (Revision, _unorderedImports);
        return _writing;
    }

    /// <summary>Records that the checkpoint is durable. The items that have not changed again can be evicted.</summary>
    public void CompleteCheckpoint(StoredItems stored)
    {
        (Stored, _writing) = (stored, null);
        (_storedRevision, _storedUnorderedImports) = (_listedRevision, _listedUnorderedImports);
    }

    /// <summary>Leaves the checkpoint's keys to the next one.</summary>
    public void AbortCheckpoint()
    {
        _writing!.Add(_changes!);
        (_changes, _writing) = (_writing, null);
    }

    /// <summary>Lists a key before its change.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">Its version so far; 0 if it is new, imported or being removed.</param>
    /// <param name="bytes">The memory of its new value.</param>
    private void List(ReadOnlySpan<byte> key, long version, int bytes)
    {
        if (_changes is not { } changes) return;
        if (version <= _listedRevision) changes.Add(key);
        changes.Bytes += ItemBytes + key.Length + bytes;
    }

    /// <summary>A complete shard removes keys from its tree. The removals that are not on disk yet need marks from here on.</summary>
    private void BecomePartial()
    {
        IsPartial = true;
        foreach (Slice key in (Slice[])[.. _writing?.ToArray() ?? [], .. _changes!.ToArray()])
        {
            if (Unsafe.IsNullRef(in _data.Find(key.Span))) _data.GetOrAdd(key.Span, out _) = Item.Mark(Revision);
        }
    }
}
