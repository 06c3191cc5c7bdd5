namespace Quorleans.KeyValue.Store;

// Ranges over several shards in the order of their keys.
public sealed partial class ItemCapture
{
    /// <summary>The bytes of items that one call passes, so that it ends long before its client repeats it.</summary>
    internal const long PageWork = 16 << 20;

    // A key costs time however short it is, and a long value is not read with its key.
    private const int KeyWork = 64, MostValueWork = 16 << 10;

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
        if (shards is [int only] && range.IsKey && range.From.Span.SequenceEqual(ArchivedKeys.Tail))
        {
            isEnd = true;
            return ReadOrigin(only);
        }

        using var scope = new CursorScope();
        PriorityQueue<(Shard Shard, ItemCursor Cursor), Slice> next = Open(shards, range, isReverse, scope);
        PayloadWriter writer = BeginPage();
        long work = 0;
        isEnd = true;
        while (next.TryDequeue(out (Shard Shard, ItemCursor Cursor) first, out Slice key) && range.Contains(key.Span))
        {
            (Shard shard, ItemCursor cursor) = first;
            bool isHidden = shard.KeySpace.Hides(cursor);
            work += WorkOf(cursor);
            bool isFull = work > PageWork || writer.Length + key.Length + (hasValues ? cursor.Length : 0) > mostBytes;
            if (!isHidden && writer.Length > 0 && isFull)
            {
                isEnd = false;
                break;
            }

            if (!isHidden)
            {
                writer.Bytes(key.Span);
                writer.Varint(cursor.Version);
                writer.Bytes(hasValues ? cursor.Value : default);
            }

            cursor.Move();
            if (!cursor.IsEnd) next.Enqueue((shard, cursor), cursor.Key);
        }

        return EndPage(writer);
    }

    /// <summary>Counts keys.</summary>
    /// <param name="shards">The shards, all of which were served.</param>
    /// <param name="range">The keys.</param>
    /// <exception cref="ArgumentException">A shard was not served.</exception>
    public long Count(IReadOnlyList<int> shards, KeyRange range) => Count(shards, range, long.MaxValue, out _);

    /// <summary>Counts the first keys of a range, at least one.</summary>
    /// <param name="shards">The shards, all of which were served.</param>
    /// <param name="range">The keys.</param>
    /// <param name="mostWork">The bytes of items after which the count ends.</param>
    /// <param name="rest">The first key that was not counted; null at the end of the range.</param>
    internal long Count(IReadOnlyList<int> shards, KeyRange range, long mostWork, out byte[]? rest)
    {
        ExecuteCommitted();
        rest = null;
        long count = 0, work = 0;
        if (range.From.IsEmpty && range.To.IsEmpty)
        {
            foreach (Shard shard in Served(shards)) count += shard.VisibleKeys - shard.KeySpace.CountOver();
            return count;
        }

        using var scope = new CursorScope();
        PriorityQueue<(Shard Shard, ItemCursor Cursor), Slice> next = Open(shards, range, isReverse: false, scope);
        while (next.TryDequeue(out (Shard Shard, ItemCursor Cursor) first, out Slice key) && range.Contains(key.Span))
        {
            if (work > mostWork)
            {
                rest = key.Span.ToArray();
                break;
            }

            (Shard shard, ItemCursor cursor) = first;
            work += WorkOf(cursor);
            if (!shard.KeySpace.Hides(cursor)) count++;
            cursor.Move();
            if (!cursor.IsEnd) next.Enqueue((shard, cursor), cursor.Key);
        }

        return count;
    }

    private static int WorkOf(in ItemCursor cursor) => KeyWork + cursor.Key.Length + Math.Min(cursor.Length, MostValueWork);

    private PriorityQueue<(Shard Shard, ItemCursor Cursor), Slice> Open(
        IReadOnlyList<int> shards, KeyRange range, bool isReverse, CursorScope scope)
    {
        PriorityQueue<(Shard Shard, ItemCursor Cursor), Slice> next = new(Comparer<Slice>.Create(isReverse
            ? static (left, right) => right.Span.SequenceCompareTo(left.Span)
            : static (left, right) => left.Span.SequenceCompareTo(right.Span)));
        foreach (Shard shard in Served(shards))
        {
            ItemCursor cursor = isReverse
                ? shard.Cache.SeekBelow(range.To.Span, scope, range)
                : shard.Cache.Seek(range.From.Span, inclusive: true, scope, range);
            if (!cursor.IsEnd) next.Enqueue((shard, cursor), cursor.Key);
        }

        return next;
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
