namespace Quorleans.KeyValue.Store;

/// <summary>Counts the memory that only a snapshot's view or a capture keeps in use: the values changed since its clone.</summary>
internal sealed class StatePin
{
    private volatile Start[]? _starts;
    private IDisposable? _files;

    /// <summary>Pins the current state.</summary>
    /// <param name="state">The state.</param>
    /// <param name="files">A reference to the files that the clone reads, or null. The pin owns it.</param>
    public StatePin(StoreState state, IDisposable? files)
    {
        _files = files;
        var starts = new Start[state.Shards.Length];
        for (int i = 0; i < starts.Length; i++)
        {
            Shard shard = state.Shards[i];
            shard.Cache.Pin();
            starts[i] = new Start(shard, shard.Cache.SupersededBytes, shard.MemoryBytes);
        }

        _starts = starts;
    }

    /// <summary>Whether a client reads the clone.</summary>
    public bool IsCapture { get; init; }

    /// <summary>The files that the clone reads; null if it reads none, or was dropped.</summary>
    public IDisposable? Files => Volatile.Read(ref _files);

    /// <summary>Whether the clone was dropped.</summary>
    public bool IsReleased => _starts is null;

    /// <summary>Records that the clone was dropped. Thread-safe.</summary>
    public void Release()
    {
        _starts = null;
        Atomic.Take(ref _files)?.Dispose();
    }

    /// <summary>The pinned memory in bytes, and the bytes of all items of any clone that have left the state since this one.</summary>
    /// <param name="state">The current state. A shard that has moved away, or that a snapshot has replaced, is pinned as a whole.</param>
    public (long Held, long Dropped) BytesBeside(StoreState state)
    {
        Start[] starts = _starts ?? [];
        long held = 0, dropped = 0;
        for (int i = 0; i < starts.Length; i++)
        {
            (Shard shard, long superseded, long size) = starts[i];
            long bytes = shard == state.Shards[i] ? shard.Cache.SupersededBytes - superseded : size;
            (held, dropped) = (held + Math.Min(size, bytes), dropped + bytes);
        }

        return (held, dropped);
    }

    private readonly record struct Start(Shard Shard, long SupersededBytes, long MemoryBytes);
}
