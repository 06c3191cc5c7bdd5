using System.Buffers;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Immutable items and deletion marks of one shard, in key order. Thread-safe. A caller must own a reference while it reads. Reads throw
/// <see cref="RunDamagedException"/>, or <see cref="Raft.Storage.FileUnavailableException"/> if a later attempt may succeed.
/// </summary>
internal sealed class Run
{
    private readonly RunFile _file;
    private int _references = 1;
    private long _skippedMarks;

    internal Run(RunStore store, RunFile file, RunInfo info) => (Store, _file, Info) = (store, file, info);

    public RunInfo Info { get; }

    public RunStore Store { get; }

    /// <summary>The run's sizes for <see cref="MergePolicy"/>. A file's dead bytes are divided among its open runs.</summary>
    public RunShape Shape
    {
        get
        {
            double share = (double)Info.Length / Math.Max(1, Store.UsedBytesOf(_file));
            return new RunShape(Info.Length, Info.Bytes, Info.Marks, Math.Max(Info.Length, (long)(Info.FileBytes * share)));
        }
    }

    /// <summary>In a shard's oldest run: how often scans have skipped a mark of the shard. A whole merge replaces the run.</summary>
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
            if (run.TryLocate(key, hash, out BlockPointer block) && run.FindIn(block, key, mostValueBytes) is { } item) return item;
        }

        return null;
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
        Store.Handles.Read(_file, Info.Offset + offset, destination);
    }

    internal Block ReadIndex(BlockPointer at, CacheUse use)
    {
        byte[]? bytes = use == CacheUse.Bypass ? null : Store.Cache.Find(this, at.Offset);
        if (bytes is null)
        {
            bytes = ReadBlock(at, BlockKind.Index, GC.AllocateUninitializedArray<byte>(at.Length));
            if (use == CacheUse.Fill) Store.Cache.Add(this, at.Offset, bytes);
        }

        return new Block(bytes, 0, at.Length, BlockKind.Index);
    }

    internal void Check(BlockPointer at, BlockKind kind, ReadOnlySpan<byte> block)
    {
        if (!BlockFrame.IsIntact(block, kind, Info.Salt, at.Offset)) throw Damaged(at.Offset, "the block's checksum is wrong");
    }

    internal RunDamagedException Damaged(long offset, string reason) => new(Store.Disk.Path, Info.File, Info.Offset + offset, reason);

    private bool TryLocate(ReadOnlySpan<byte> key, uint hash, out BlockPointer at)
    {
        ThrowIfReleased();
        at = Root;
        for (int level = Info.Height - 1; level >= 0; level--)
        {
            Block page = ReadIndex(at, CacheUse.Fill);
            if (level == 0 && !KeyFilter.MayContain(page.Filter, hash)) return false;
            int child = page.Floor(key);
            if (child < 0) return false;
            at = page.PointerAt(child);
        }

        return Info.Height > 0;
    }

    private RunItem? FindIn(BlockPointer at, ReadOnlySpan<byte> key, int mostValueBytes)
    {
        byte[]? bytes = Store.Cache.Find(this, at.Offset);
        if (bytes is null && Store.Cache.Admits(Info.Salt, at.Offset))
        {
            bytes = ReadBlock(at, BlockKind.Data, GC.AllocateUninitializedArray<byte>(at.Length));
            Store.Cache.Add(this, at.Offset, bytes);
        }

        byte[]? rented = null;
        try
        {
            bytes ??= ReadBlock(at, BlockKind.Data, rented = ArrayPool<byte>.Shared.Rent(at.Length));
            var block = new Block(bytes, 0, at.Length, BlockKind.Data);
            int index = block.Search(key);
            if (index < 0) return null;
            var head = new EntryHead(bytes, block.BodyAt(index));
            var item = new RunItem(head.IsMark, head.Version, head.Expires, head.Length, null, null);
            if (head.IsMark) return item;
            bool withValue = head.Length <= mostValueBytes;
            if (head.IsLarge) return withValue ? item with { Value = ReadLarge(head.ValueBlock) } : item with { Hash = head.HashIn(bytes) };
            ReadOnlySpan<byte> value = bytes.AsSpan(head.RestAt, head.Length);
            return withValue ? item with { Value = value.ToArray() } : item with { Hash = Store.Hash(key, value, head.Version) };
        }
        finally
        {
            if (rented is not null) ArrayPool<byte>.Shared.Return(rented);
        }
    }

    private byte[] ReadLarge(BlockPointer at)
    {
        using var window = new ReadWindow(this, maxBytes: 0, backward: false);
        int start = window.Read(at, BlockKind.Value);
        return window.Bytes.AsSpan(start + BlockFrame.HeaderBytes, at.Length - BlockFrame.Overhead).ToArray();
    }

    private byte[] ReadBlock(BlockPointer at, BlockKind kind, byte[] buffer)
    {
        Span<byte> block = buffer.AsSpan(0, at.Length);
        ReadBytes(at.Offset, block);
        Check(at, kind, block);
        return buffer;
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
