namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Immutable items and deletion marks of one shard, in key order. Thread-safe. A caller must own a reference while it reads. Reads throw
/// <see cref="RunDamagedException"/>, or <see cref="Raft.Storage.FileUnavailableException"/> if a later attempt may succeed.
/// </summary>
internal sealed class Run
{
    private const int ReadAttempts = 3;

    private readonly RunFile _file;
    private int _references = 1;
    private long _skippedMarks;

    internal Run(RunStore store, RunFile file, RunInfo info) => (Store, _file, Info) = (store, file, info);

    public RunInfo Info { get; }

    public RunStore Store { get; }

    /// <summary>The first error of a read that has failed for good, or null.</summary>
    public RunDamagedException? Damage { get; set; }

    /// <summary>The error text for clients once it is known that no replica can make up for the damage; otherwise null.</summary>
    public string? Loss { get; set; }

    /// <summary>The run's sizes for <see cref="MergePolicy"/>. A file's dead bytes are divided among its open runs.</summary>
    public RunShape Shape
    {
        get
        {
            double share = (double)Info.Length / Math.Max(1, Store.UsedBytesOf(_file));
            return new RunShape(Info.Length, Info.Bytes, Info.Marks, Math.Max(Info.Length, (long)(Info.FileBytes * share)));
        }
    }

    /// <summary>In a shard's oldest run: how often scans have skipped a removed key of the shard. A whole merge replaces the run.</summary>
    public long SkippedMarks => Volatile.Read(ref _skippedMarks);

    /// <summary>The cached blocks by their offsets. The cache's lock guards it.</summary>
    internal Dictionary<long, LinkedListNode<PageCache.Page>>? Pages { get; set; }

    internal BlockPointer Root => new(Info.Length - Info.RootBytes, Info.RootBytes);

    /// <summary>Finds the newest entry of a key. It may be a deletion mark.</summary>
    /// <param name="runs">A shard's runs, the newest first.</param>
    /// <param name="key">The key.</param>
    /// <param name="withValue">False to get only the head, for which a large value is not read.</param>
    /// <returns>Null if no run has the key.</returns>
    public static RunItem? Find(ReadOnlySpan<Run> runs, ReadOnlySpan<byte> key, bool withValue) =>
        Find(runs, key, withValue ? int.MaxValue : -1);

    /// <summary>Finds the newest entry of a key. For a value of more than <paramref name="mostValueBytes"/> it returns the head.</summary>
    public static RunItem? Find(ReadOnlySpan<Run> runs, ReadOnlySpan<byte> key, int mostValueBytes)
    {
        uint hash = KeyFilter.HashOf(key);
        foreach (Run run in runs)
        {
            if (!run.MayContain(key, hash, readsDisk: true, out BlockPointer block)) continue;
            if (run.FindIn(block, key, mostValueBytes) is { } item) return item;
        }

        return null;
    }

    /// <summary>Whether the bounds and the cached filters prove that no run has a key. Reads no file, and trusts no damaged run.</summary>
    public static bool SurelyLack(ReadOnlySpan<Run> runs, ReadOnlySpan<byte> key)
    {
        uint hash = KeyFilter.HashOf(key);
        foreach (Run run in runs)
        {
            if (run.Damage is not null || run.MayContain(key, hash, readsDisk: false, out _)) return false;
        }

        return true;
    }

    /// <summary>Adds to <see cref="SkippedMarks"/>.</summary>
    public void CountSkipped(long marks) => Interlocked.Add(ref _skippedMarks, marks);

    /// <summary>Adds a reference, without I/O.</summary>
    /// <returns>This run.</returns>
    /// <exception cref="ObjectDisposedException">The last reference has been released.</exception>
    public Run AddReference()
    {
        Count(1);
        return this;
    }

    /// <summary>Gives up a reference, without I/O. <see cref="RunStore.DeleteUnused"/> deletes files without references.</summary>
    public void Release()
    {
        if (Count(-1) > 0) return;
        Store.Cache.Forget(this);
        Store.Release(_file, Info.Length);
    }

    /// <summary>
    /// Reads the stored bytes, for a copy on another node. They are not checked here: <see cref="RunFileWriter.AppendCopy"/> checks them.
    /// </summary>
    /// <param name="offset">The position in the run.</param>
    /// <param name="destination">Is filled. It must not reach beyond <see cref="RunInfo.Length"/>.</param>
    public void ReadBytes(long offset, Span<byte> destination)
    {
        ThrowIfReleased();
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(offset, Info.Length - destination.Length);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                Store.Handles.Read(_file, Info.Offset + offset, destination);
                return;
            }
            catch (RunDamagedException e)
            {
                e.Run = this;
                if (attempt == ReadAttempts) throw;

                // The handle itself may be stale.
                Store.Handles.Close(_file);
            }
        }
    }

    internal Block ReadIndex(BlockPointer at, CacheUse use)
    {
        byte[]? bytes = use == CacheUse.Bypass ? null : Store.Cache.Find(this, at.Offset);
        if (bytes is null)
        {
            bytes = ReadAlone(at, BlockKind.Index);
            if (use == CacheUse.Fill) Store.Cache.Add(this, at.Offset, BlockKind.Index, bytes);
        }

        return new Block(bytes, BlockKind.Index);
    }

    internal void Check(BlockPointer at, BlockKind kind, ReadOnlySpan<byte> block)
    {
        if (!BlockFrame.IsIntact(block, kind, Info.Salt, at.Offset)) throw Damaged(at.Offset, "the block's checksum is wrong");
    }

    internal RunDamagedException Damaged(long offset, string reason) =>
        new(Store.Disk.Path, Info.File, Info.Offset + offset, reason) { Run = this };

    /// <summary>Descends to the data block that may have a key. Without the disk, it stops at a page that is not cached.</summary>
    private bool MayContain(ReadOnlySpan<byte> key, uint hash, bool readsDisk, out BlockPointer at)
    {
        ThrowIfReleased();
        at = Root;
        if (!Info.Bounds.MayContain(key)) return false;
        for (int level = Info.Height - 1; level >= 0; level--)
        {
            Block page;
            if (readsDisk) page = ReadIndex(at, CacheUse.Fill);
            else if (Store.Cache.Find(this, at.Offset) is { } cached) page = new Block(cached, BlockKind.Index);
            else return true;

            if (level == 0 && !KeyFilter.MayContain(page.Filter, hash)) return false;
            int child = page.Floor(key);
            if (child < 0) return false;
            at = page.PointerAt(child);
        }

        return Info.Height > 0;
    }

    private RunItem? FindIn(BlockPointer at, ReadOnlySpan<byte> key, int mostValueBytes)
    {
        using var window = new ReadWindow(this, maxBytes: 0, backward: false);
        CacheUse use = Store.Cache.Admits(Info.Salt, at.Offset) ? CacheUse.Fill : CacheUse.Peek;
        var block = new Block(window.Read(at, BlockKind.Data, use), BlockKind.Data);
        int index = block.Search(key);
        if (index < 0) return null;
        var head = new EntryHead(block.Bytes, block.BodyAt(index));
        var item = new RunItem(head.IsMark, head.Version, head.Expires, head.Length, null, null);
        if (head.IsMark) return item;
        bool withValue = head.Length <= mostValueBytes;
        if (head.IsLarge && !withValue) return item with { Hash = head.HashIn(block.Bytes) };
        if (head.IsLarge) return item with { Value = ReadAlone(head.ValueBlock, BlockKind.Value) };
        ReadOnlySpan<byte> value = block.Bytes.AsSpan(head.RestAt, head.Length);
        return withValue ? item with { Value = value.ToArray() } : item with { Hash = Store.Hash(key, value, head.Version) };
    }

    private byte[] ReadAlone(BlockPointer at, BlockKind kind)
    {
        using var window = new ReadWindow(this, maxBytes: 0, backward: false);
        return window.Read(at, kind).ToArray();
    }

    private int Count(int change)
    {
        while (true)
        {
            int before = Volatile.Read(ref _references);
            ObjectDisposedException.ThrowIf(before == 0, this);
            if (Interlocked.CompareExchange(ref _references, before + change, before) == before) return before + change;
        }
    }

    private void ThrowIfReleased() => ObjectDisposedException.ThrowIf(Volatile.Read(ref _references) == 0, this);
}
