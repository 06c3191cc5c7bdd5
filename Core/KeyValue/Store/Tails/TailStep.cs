namespace Quorleans.KeyValue.Store;

/// <summary>
/// One shard's part of a <see cref="TailCommand"/>. The destination of a move repeats it among the operations, where it is
/// <c>0xff  action(1 byte)  u number  u chunkBytes  bytes stamp</c>.
/// </summary>
/// <param name="Action">The action.</param>
/// <param name="Number">The seed, the archived revision or the number of kept chunks.</param>
/// <param name="ChunkBytes">For a start: the size of chunks.</param>
/// <param name="Stamp">An encoded <see cref="TailStamp"/>.</param>
internal readonly record struct TailStep(TailAction Action, long Number, int ChunkBytes = 0, byte[]? Stamp = null)
{
    // No kind of operation has this number.
    private const byte Mark = 0xff;

    /// <summary>Reads a step, if one follows instead of an operation.</summary>
    public static TailStep? TryRead(ref PayloadReader reader)
    {
        PayloadReader ahead = reader;
        if (ahead.Byte() != Mark) return null;
        TailStep step = new((TailAction)ahead.Byte(), ahead.Varint(), (int)ahead.Varint(TailCommand.MostChunkBytes), [.. ahead.Bytes()]);
        if (ahead.Failed || step.Action is TailAction.None or > TailAction.Stamp) return null;
        reader = ahead;
        return step;
    }

    public ReadOnlySpan<byte> Encode()
    {
        PayloadWriter writer = new(32);
        writer.Byte(Mark);
        writer.Byte((byte)Action);
        writer.Varint(Number);
        writer.Varint((long)ChunkBytes);
        writer.Bytes(Stamp);
        return writer.Written;
    }

    public void ApplyTo(ref ItemStore items)
    {
        if (items.Tail is not { } tail)
        {
            // The start takes a revision, by which a reader tells a replica that lags from one whose tail has ended.
            if (Action == TailAction.Start) items.Tail = new ShardTail(ChunkBytes, items.SkipRevision(), (ulong)Number);
            return;
        }

        switch (Action)
        {
            case TailAction.Trim when tail.Archived < Number && Number <= items.Cache.Revision:
                // A chunk stays until all of its records are archived.
                items.DropChunks(tail.CountThrough(Number));
                tail.Trim(Number);
                break;
            case TailAction.Shorten:
                items.DropChunks(tail.Count - (int)Math.Clamp(Number, tail.Count / 2, tail.Count));
                break;
            case TailAction.Stop:
                items.DropChunks(tail.Count);
                items.Tail = null;
                break;
            case TailAction.Stamp:
                tail.Add(TailRecord.Stamp, items.SkipRevision(), default, Stamp, 0);
                items.SealTail();
                break;
        }
    }
}
