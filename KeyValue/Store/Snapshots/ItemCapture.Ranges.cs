namespace Quorleans.KeyValue.Store;

// Ranges over several shards in the order of their keys.
public sealed partial class ItemCapture
{
    /// <summary>Reads items of several shards, each as <c>bytes key  u version  bytes value</c> (see <see cref="KeyValueCodec"/>).</summary>
    /// <param name="shards">The shards, all of which were served.</param>
    /// <param name="range">The keys.</param>
    /// <param name="isReverse">Whether to read in descending order.</param>
    /// <param name="hasValues">Whether to read values; otherwise they are empty.</param>
    /// <param name="mostBytes">The maximum size of the page in bytes. At least one item is read.</param>
    /// <param name="isEnd">Whether the end of the range was reached.</param>
    /// <exception cref="ArgumentException">A shard was not served.</exception>
    public byte[] Read(IReadOnlyList<int> shards, KeyRange range, bool isReverse, bool hasValues, int mostBytes, out bool isEnd)
    {
        ExecuteCommitted();
        using var scope = new CursorScope();
        PriorityQueue<(Shard Shard, ItemCursor Cursor), Slice> next = new(Comparer<Slice>.Create(
            isReverse ? static (left, right) => right.Span.SequenceCompareTo(left.Span) : static (left, right) => left.Span.SequenceCompareTo(right.Span)));
        foreach (Shard shard in Served(shards))
        {
            ItemCursor cursor = isReverse ? shard.SeekBelow(range.To.Span, scope) : shard.Seek(range.From.Span, inclusive: true, scope);
            if (!cursor.IsEnd) next.Enqueue((shard, cursor), cursor.Key);
        }

        PayloadWriter writer = new(4096);
        isEnd = true;
        while (next.TryDequeue(out (Shard Shard, ItemCursor Cursor) first, out Slice key) && range.Contains(key.Span))
        {
            (Shard shard, ItemCursor cursor) = first;
            bool isOver = shard.IsOver(cursor);
            if (!isOver && writer.Length > 0 && writer.Length + key.Length + (hasValues ? cursor.Length : 0) > mostBytes)
            {
                isEnd = false;
                break;
            }

            if (!isOver)
            {
                writer.Bytes(key.Span);
                writer.Varint(cursor.Version);
                writer.Bytes(hasValues ? cursor.Value : default);
            }

            cursor.Move();
            if (!cursor.IsEnd) next.Enqueue((shard, cursor), cursor.Key);
        }

        return writer.ToArray();
    }

    /// <summary>Counts keys.</summary>
    /// <param name="shards">The shards, all of which were served.</param>
    /// <param name="range">The keys.</param>
    /// <exception cref="ArgumentException">A shard was not served.</exception>
    public long Count(IReadOnlyList<int> shards, KeyRange range)
    {
        ExecuteCommitted();
        long count = 0;
        foreach (Shard shard in Served(shards))
        {
            if (range.From.IsEmpty && range.To.IsEmpty && shard.Expiry is null)
            {
                count += shard.Keys;
                continue;
            }

            using var scope = new CursorScope();
            ItemCursor cursor = shard.Seek(range.From.Span, inclusive: true, scope);
            for (; !cursor.IsEnd && range.Contains(cursor.Key.Span); cursor.Move())
                if (!shard.IsOver(cursor)) count++;
        }

        return count;
    }

    private IEnumerable<Shard> Served(IReadOnlyList<int> shards)
    {
        foreach (int shard in shards)
        {
            if ((uint)shard >= (uint)_state.Shards.Length || !_state.Serves(shard)) throw new ArgumentException($"Shard {shard} was not served.", nameof(shards));
            yield return _state.Shards[shard];
        }
    }
}
