namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Reads blocks of one run, and reads ahead while they are adjacent. The reads double from one block up to a limit, so a short scan reads
/// little and a long one makes few calls.
/// </summary>
internal sealed class ReadWindow(Run run, int maxBytes, bool backward) : IDisposable
{
    private PooledBytes _stored, _expanded;
    private long _start, _end;

    /// <summary>Takes a block from the cache, or reads, checks and expands it.</summary>
    /// <returns>Its content, valid until the next call.</returns>
    public ArraySegment<byte> Read(BlockPointer at, BlockKind kind, CacheUse use = CacheUse.Bypass)
    {
        if (use != CacheUse.Bypass && run.Store.Cache.Find(run, at.Offset) is { } cached) return cached;
        ArraySegment<byte> block;
        try
        {
            block = ReadChecked(at, kind);
        }
        catch (RunDamagedException)
        {
            // Once more, and alone: the fault may pass, or lie in the bytes that were read ahead.
            _start = _end = 0;
            block = ReadChecked(at, kind);
        }

        ArraySegment<byte> content = block[BlockFrame.HeaderBytes..^sizeof(uint)];
        if (BlockFrame.IsCompressed(block) && !BlockCompressor.TryExpand(content, ref _expanded, out content))
            throw run.Damaged(at.Offset, "the block cannot be decompressed");
        if (use == CacheUse.Fill) run.Store.Cache.Add(run, at.Offset, kind, content.ToArray());
        return content;
    }

    public void Dispose()
    {
        _stored.Release();
        _expanded.Release();
        _start = _end = 0;
    }

    private ArraySegment<byte> ReadChecked(BlockPointer at, BlockKind kind)
    {
        if (at.Offset < _start || at.Offset + at.Length > _end) Move(at);
        ArraySegment<byte> block = new(_stored.Bytes, (int)(at.Offset - _start), at.Length);
        run.Check(at, kind, block);
        return block;
    }

    private void Move(BlockPointer at)
    {
        long end = at.Offset + at.Length;
        long gap = backward ? _start - end : at.Offset - _end;
        // A wider gap consists of large values, which the caller may not want.
        long ahead = gap <= 2L * run.Store.Options.BlockBytes ? Math.Min(maxBytes, 2 * (_end - _start)) : 0;
        long room = backward ? end : run.Info.Length - at.Offset;
        int length = (int)Math.Max(at.Length, Math.Min(ahead, room));
        long start = backward ? end - length : at.Offset;
        _start = _end = 0;
        run.ReadBytes(start, _stored.Reserve(length).AsSpan(0, length));
        (_start, _end) = (start, start + length);
    }
}
