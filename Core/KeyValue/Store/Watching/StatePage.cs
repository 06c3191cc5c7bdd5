namespace Quorleans.KeyValue.Store;

/// <summary>The next keys of a watch's initial state in one shard.</summary>
internal sealed class StatePage
{
    private long _bytes;

    /// <summary>The items in key order.</summary>
    public List<(Slice Key, byte[] Value, long Version)> Items { get; } = [];

    /// <summary>Whether further keys follow.</summary>
    public bool HasMore { get; private set; }

    /// <summary>Reads a page with at least one item, if there is one. It may wait for the disk.</summary>
    /// <param name="request">The request of the watch.</param>
    /// <param name="position">Its position in the shard.</param>
    /// <param name="heads">The state.</param>
    /// <param name="roomBytes">The bytes of keys and values after which the page ends.</param>
    public static StatePage Read(ChangesRequest request, in ShardPosition position, ShardHeads heads, long roomBytes)
    {
        Shard shard = heads.State!.Shards[position.Shard.Value];
        StatePage page = new();
        foreach (KeyRange range in request.Ranges.All)
        {
            bool isAfter = !position.LastKey.IsEmpty && position.LastKey.Span.SequenceCompareTo(range.From.Span) >= 0;
            using var scope = new CursorScope();
            ItemCursor cursor = shard.Cache.Seek(isAfter ? position.LastKey.Span : range.From.Span, inclusive: !isAfter, scope, range);
            for (; !cursor.IsEnd && range.Contains(cursor.Key.Span); cursor.Move())
            {
                if (shard.KeySpace.Hides(cursor)) continue;
                page.HasMore = page.Items.Count > 0 && page._bytes > roomBytes;
                if (page.HasMore) return page;
                page.Items.Add((cursor.Key, cursor.Value.ToArray(), cursor.Version));
                page._bytes += cursor.Key.Length + cursor.Length;
            }
        }

        return page;
    }

    /// <summary>Reads the pages for one answer into <see cref="ShardHeads.Pages"/>, so that the answer needs no disk.</summary>
    /// <param name="request">The request of the watch.</param>
    /// <param name="heads">The states of the node's replicas.</param>
    /// <param name="turn">Chooses the first shard. If it varies, all shards advance.</param>
    public static void ReadAhead(ChangesRequest request, IReadOnlyList<ShardHeads> heads, uint turn)
    {
        foreach (ShardHeads head in heads) head.Pages = [];
        long room = request.MaxBytes;
        for (int i = 0, count = request.Positions.Count; i < count && room >= 0; i++)
        {
            ShardPosition position = request.Positions[(int)((turn + i) % count)];
            if (position.Kind != PositionKind.State || ShardHeads.Find(heads, position.Shard) is not { State: not null } head) continue;
            StatePage page = head.Pages![position.Shard] = Read(request, position, head, room);
            room -= page._bytes;
        }
    }
}
