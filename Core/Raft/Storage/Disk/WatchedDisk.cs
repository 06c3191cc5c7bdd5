namespace Quorleans.Raft.Storage;

/// <summary>
/// A disk that shows which of its operations are in progress, so that an observer can find those that hang or crawl. It reads no clock
/// and takes no lock. Thread-safe.
/// </summary>
/// <param name="disk">The disk that does the work.</param>
internal sealed class WatchedDisk(IDisk disk) : IDisk
{
    /// <summary>The most operations that are shown at once. A node has fewer threads for files.</summary>
    internal const int Slots = 64;

    // A sound disk needs time for many bytes. A change of the directory may wait for the data of other files.
    private const int BytesPerMs = 8 << 10, DirectoryMs = 2000;
    private const int AllowanceBits = 20, MostAllowanceMs = (1 << AllowanceBits) - 1;

    // An operation's number and its allowance; 0 if the slot is free.
    private readonly long[] _slots = new long[Slots];
    private long _begun;

    /// <summary>The number of operations so far.</summary>
    internal long Begun => Volatile.Read(ref _begun);

    public string Path => disk.Path;

    public long AvailableBytes => disk.AvailableBytes;

    public long TotalBytes => disk.TotalBytes;

    /// <summary>The operation in a slot, and the time that it may take on a sound disk. Its number is 0 if the slot is free.</summary>
    internal (long Number, int AllowanceMs) Look(int slot)
    {
        long value = Volatile.Read(ref _slots[slot]);
        return (value >>> AllowanceBits, (int)(value & MostAllowanceMs));
    }

    /// <summary>Shows an operation until the result is disposed.</summary>
    internal Operation Begin(long allowanceMs = 0)
    {
        long number = Interlocked.Increment(ref _begun), value = (number << AllowanceBits) | Math.Min(allowanceMs, MostAllowanceMs);
        for (int i = 0; i < Slots; i++)
        {
            int slot = (int)((number + i) % Slots);
            if (Interlocked.CompareExchange(ref _slots[slot], value, 0) == 0) return new Operation(_slots, slot);
        }

        return default;
    }

    public IReadOnlyList<string> List()
    {
        using (Begin(DirectoryMs)) return disk.List();
    }

    public bool Exists(string name)
    {
        using (Begin()) return disk.Exists(name);
    }

    public IDiskFile Open(string name)
    {
        using (Begin()) return new WatchedFile(this, disk.Open(name));
    }

    public IDiskFile Create(string name)
    {
        using (Begin(DirectoryMs)) return new WatchedFile(this, disk.Create(name));
    }

    public IDiskFile Allocate(string name, long bytes)
    {
        using (Begin(DirectoryMs + (bytes / BytesPerMs))) return new WatchedFile(this, disk.Allocate(name, bytes));
    }

    public void Rename(string from, string to)
    {
        using (Begin(DirectoryMs)) disk.Rename(from, to);
    }

    public void Delete(string name)
    {
        using (Begin(DirectoryMs)) disk.Delete(name);
    }

    public void SyncDirectory()
    {
        using (Begin(DirectoryMs)) disk.SyncDirectory();
    }

    /// <summary>An operation in progress.</summary>
    internal readonly struct Operation(long[]? slots, int slot) : IDisposable
    {
        public void Dispose()
        {
            if (slots is not null) Volatile.Write(ref slots[slot], 0);
        }
    }

    private sealed class WatchedFile(WatchedDisk owner, IDiskFile file) : IDiskFile
    {
        private long _unsyncedBytes;

        public string Name => file.Name;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination)
        {
            using (owner.Begin(destination.Length / BytesPerMs)) return file.Read(offset, destination);
        }

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            Interlocked.Add(ref _unsyncedBytes, source.Length);
            using (owner.Begin(source.Length / BytesPerMs)) file.Write(offset, source);
        }

        public void Sync()
        {
            using (owner.Begin(Interlocked.Exchange(ref _unsyncedBytes, 0) / BytesPerMs)) file.Sync();
        }

        public void Truncate(long length)
        {
            using (owner.Begin(DirectoryMs)) file.Truncate(length);
        }

        public void Dispose() => file.Dispose();
    }
}
