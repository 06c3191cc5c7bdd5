namespace Quorleans.KeyValue.Store;

/// <summary>The results of a client with several concurrent operations on a shard, by sequence number.</summary>
/// <param name="owner">The owner, which may change the list.</param>
internal sealed class ResultList(object owner)
{
    private CachedResult[] _results = new CachedResult[4];
    private int _start;

    /// <summary>The owner, which may change the list. Others must copy it first.</summary>
    public object Owner => owner;

    /// <summary>The number of results.</summary>
    public int Count { get; private set; }

    /// <summary>The bytes of all bodies.</summary>
    public long BodyBytes { get; private set; }

    /// <summary>The results.</summary>
    public ReadOnlySpan<CachedResult> Results => _results.AsSpan(_start, Count);

    /// <summary>A copy that <paramref name="other"/> may change.</summary>
    public ResultList CopyFor(object other) => new(other) { Count = Count, BodyBytes = BodyBytes, _results = Results.ToArray() };

    /// <summary>The first position whose sequence number is at least <paramref name="sequence"/>.</summary>
    public static int LowerBound(ReadOnlySpan<CachedResult> results, long sequence)
    {
        // Usually a client has few results here, and the sequence number is new.
        if (results.IsEmpty || results[^1].Sequence < sequence) return results.Length;
        int low = 0, high = results.Length;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (results[middle].Sequence < sequence) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <summary>Adds a result. Its sequence number must be new.</summary>
    public void Add(in CachedResult result)
    {
        int position = LowerBound(Results, result.Sequence);
        if (_start + Count == _results.Length)
        {
            CachedResult[] next = _start > _results.Length / 2 ? _results : new CachedResult[Math.Max(4, _results.Length * 2)];
            Results.CopyTo(next);
            _results = next;
            _start = 0;
        }

        int at = _start + position;
        Array.Copy(_results, at, _results, at + 1, Count - position);
        _results[at] = result;
        Count++;
        BodyBytes += result.BodyBytes;
    }

    /// <summary>Drops the results with the lowest sequence numbers.</summary>
    public void DropFirst(int count)
    {
        // Clear removed slots so that the garbage collector can reclaim their bodies.
        foreach (ref CachedResult result in _results.AsSpan(_start, count))
        {
            BodyBytes -= result.BodyBytes;
            if (result.Body is not null) result = default;
        }

        _start += count;
        Count -= count;
        if (Count == 0) _start = 0;
    }

    /// <summary>Drops the results whose deadlines passed longer ago than the retention time.</summary>
    /// <returns>Their contribution to the shard's digest.</returns>
    public UInt128 DropExpired(ClientId client, long cutoffMs)
    {
        UInt128 dropped = 0;
        Span<CachedResult> results = _results.AsSpan(_start, Count);
        int kept = 0;
        foreach (ref CachedResult result in results)
        {
            if (result.DeadlineMs < cutoffMs)
            {
                dropped += StrongHash.OfResult(client, result);
                BodyBytes -= result.BodyBytes;
            }
            else
            {
                results[kept++] = result;
            }
        }

        results[kept..].Clear();
        Count = kept;
        return dropped;
    }
}
