namespace Quorleans.KeyValue.Store;

/// <summary>
/// Reads one page of keys from all shards in byte order, by merging the shards' items with a binary heap of cursors.
/// Instances can be reused.
/// </summary>
/// <param name="limits">The cluster's limits, which include the size of a page.</param>
internal sealed class ShardScan(KeyValueLimits limits)
{
    private Source[] _heap = [];
    private int _count;
    private readonly byte[] _covered = new byte[ShardBits.MaxBytes];
    private bool _coversAll;

    // The first key that a transaction may write. The page ends before it.
    private byte[]? _locked;
    private byte[] _lock = [];

    /// <summary>Reads a page.</summary>
    /// <param name="state">The shards. Only those served here are read.</param>
    /// <param name="scan">The scan.</param>
    /// <param name="results">Receives the page.</param>
    /// <param name="room">The maximum size of the page in bytes, if it is below the cluster's limit.</param>
    public void Run(StoreState state, in ReadOperationView scan, ResultBatchBuilder results, int room)
    {
        using var scope = new CursorScope();
        Open(state, scan, scope);
        results.BeginScan();
        int maxBytes = Math.Min(room, limits.MaxScanBytes);
        long bytes = 0;
        int items = 0;
        ReadOnlySpan<byte> last = [];
        bool more = false;
        while (_count > 0)
        {
            ref ItemCursor first = ref _heap[0].Cursor;
            ReadOnlySpan<byte> key = first.Key.Span;
            // All keys are at or after the prefix, so the first key without it ends the range.
            if (!key.StartsWith(scan.Key) || (!scan.To.IsEmpty && key.SequenceCompareTo(scan.To) >= 0)) break;
            if (_locked is not null && key.SequenceCompareTo(_locked) >= 0) break;

            if (_heap[0].Shard.KeySpace.Hides(first))
            {
                Advance();
                continue;
            }

            bytes += key.Length + first.Length;
            if (items == scan.Limit || (items > 0 && bytes > maxBytes))
            {
                more = true;
                break;
            }

            results.AddScanItem(key, first.Value, first.Version);
            items++;
            last = key;
            Advance();
        }

        more |= _locked is not null;
        if (more && items == 0) results.AddBody(OperationStatus.Busy, _lock);
        else if (_coversAll) results.EndScan(more ? last : []);
        else results.EndScan(more ? last : [], _covered.AsSpan(0, ShardBits.Size(state.Shards.Length)));
        // Clear the cursors, which would keep old nodes alive.
        Array.Clear(_heap);
        _count = 0;
    }

    private void Advance()
    {
        ref ItemCursor first = ref _heap[0].Cursor;
        first.Move();
        if (first.IsEnd) _heap[0] = _heap[--_count];
        Sink(0);
    }

    private void Open(StoreState state, in ReadOperationView scan, CursorScope scope)
    {
        if (_heap.Length < state.Shards.Length) _heap = new Source[state.Shards.Length];
        _count = 0;
        _coversAll = true;
        _locked = null;
        Array.Clear(_covered);
        ReadOnlySpan<byte> start = scan.From.SequenceCompareTo(scan.Key) > 0 ? scan.From : scan.Key;
        bool inclusive = scan.After.IsEmpty || scan.After.SequenceCompareTo(start) < 0;
        if (!inclusive) start = scan.After;
        // Only the cursors on disk need it.
        KeyRange range = state.IsPartial ? KeyRange.OfPrefix(scan.Key).Intersect(new KeyRange(default, scan.To.ToArray())) : KeyRange.All;
        foreach (Shard shard in state.Shards)
        {
            if (!scan.Wants(shard.Id)) continue;
            if (!state.Serves(shard.Id.Value))
            {
                _coversAll = false;
                continue;
            }

            ShardBits.Add(_covered, shard.Id);
            if (shard.Transactions is { } transactions && transactions.NextWritten(start, inclusive, out byte[] holder) is { } locked
                && locked.AsSpan().StartsWith(scan.Key) && (scan.To.IsEmpty || locked.AsSpan().SequenceCompareTo(scan.To) < 0)
                && (_locked is null || locked.AsSpan().SequenceCompareTo(_locked) < 0))
            {
                (_locked, _lock) = (locked, transactions.Describe(holder, shard.Id));
            }

            ItemCursor cursor = shard.Cache.Seek(start, inclusive, scope, range);
            if (!cursor.IsEnd) _heap[_count++] = new Source { Cursor = cursor, Shard = shard };
        }

        for (int i = _count / 2 - 1; i >= 0; i--) Sink(i);
    }

    private void Sink(int position)
    {
        while (true)
        {
            int child = 2 * position + 1;
            if (child >= _count) return;
            if (child + 1 < _count && Compare(child + 1, child) < 0) child++;
            if (Compare(position, child) <= 0) return;
            (_heap[position], _heap[child]) = (_heap[child], _heap[position]);
            position = child;
        }
    }

    private int Compare(int left, int right) => _heap[left].Cursor.Key.Span.SequenceCompareTo(_heap[right].Cursor.Key.Span);

    /// <summary>A cursor at a shard's next key.</summary>
    private struct Source
    {
        public ItemCursor Cursor;
        public Shard Shard;
    }
}
