using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>An item of which a damaged block may have a later state.</summary>
/// <param name="Fact">The item.</param>
/// <param name="IsOutdated">Whether the block's filter says so.</param>
internal sealed record DoubtfulFact(KeyFact Fact, bool IsOutdated) : KeyFact(Fact.Key, Fact.Version, Fact.IsMark, Fact.Value);

/// <summary>Makes a <see cref="RangeCopy"/> from a shard's cache and from what is left of its runs.</summary>
/// <param name="cached">A clone of the shard.</param>
/// <param name="runs">Its runs.</param>
/// <param name="revision">Later facts are left out. Older runs may still have the earlier state of their keys.</param>
/// <param name="mostBytes">The size at which a copy ends.</param>
internal sealed class RangeReader(Shard cached, Run[] runs, long revision, int mostBytes)
{
    private const int FactBytes = 32;

    /// <summary>Whether a key that the cache lacks counts as removed. A complete shard has no marks in its cache.</summary>
    public bool TrustsCache { get; init; }

    /// <summary>Reads the beginning of a range that has an end.</summary>
    public RangeCopy Read(KeyRange range)
    {
        EventLoop.RequireOutside();
        byte[] from = range.From.ToArray();
        IEnumerator<KeyFact>[] sources =
            [ReadCache(from).GetEnumerator(), .. runs.Select(run => RunSalvage.Read(run, from).GetEnumerator())];
        try
        {
            return Merge(sources, range);
        }
        finally
        {
            foreach (IEnumerator<KeyFact> source in sources) source.Dispose();
        }
    }

    private RangeCopy Merge(IEnumerator<KeyFact>[] sources, KeyRange range)
    {
        var next = new PriorityQueue<int, byte[]>(RangeCopy.KeyOrder);
        var lastHoles = new RunHole?[sources.Length];
        (List<KeyRange> holes, List<KeyFact> facts, byte[] end) = ([], [], range.To.ToArray());
        for (int i = 0; i < sources.Length; i++) Move(i);
        for (long bytes = 0; next.TryPeek(out _, out byte[]? key);)
        {
            if (bytes >= mostBytes)
            {
                end = key;
                break;
            }

            KeyFact? fact = Take(key);
            bytes += FactBytes + key.Length + (fact?.Value?.Length ?? 0);
            if (fact is { Value: null, IsMark: false, Version: > 0 }) RangeCopy.Append(holes, KeyRange.OfKey(key));
            if (fact is not null) facts.Add(fact);
        }

        return new RangeCopy(cached.Revision, end, holes.ConvertAll(new KeyRange(default, end).Intersect), facts);

        void Move(int i)
        {
            if (sources[i].MoveNext() && range.Contains(sources[i].Current.Key)) next.Enqueue(i, sources[i].Current.Key);
        }

        KeyFact? Take(byte[] key)
        {
            KeyFact? newest = null, inCache = null;
            while (next.TryPeek(out int i, out byte[]? other) && key.SequenceEqual(other))
            {
                KeyFact fact = sources[next.Dequeue()].Current;
                if (i == 0) inCache = fact;
                if (fact is not RunHole hole) newest = RangeCopy.Newer(newest, fact.Version <= revision ? fact : new(key, 0, false, null));
                else if (!TrustsCache) RangeCopy.Append(holes, RangeOf(lastHoles[i] = hole).Intersect(range));
                Move(i);
            }

            if (newest is null || (TrustsCache && inCache is null)) return null;
            return holes.Count == 0 || newest.Value is null || inCache?.Version == newest.Version ? newest : Judge(newest, lastHoles);
        }
    }

    private static KeyFact Judge(KeyFact item, RunHole?[] holes) =>
        Array.FindAll(holes, hole => hole?.MayReplace(item) == true) is { Length: > 0 } later
            ? new DoubtfulFact(item, IsOutdated: Array.Exists(later, static hole => hole!.Filter is not null))
            : item;

    private static KeyRange RangeOf(RunHole hole) =>
        new(hole.Key, hole.End.Length > 0 ? hole.End : KeyRange.OfPrefix(hole.Run.Info.Bounds.Last).To);

    private IEnumerable<KeyFact> ReadCache(byte[] from)
    {
        for (CowTree<Item>.Cursor cursor = cached.Cache.SeekCached(from); !cursor.IsEnd; cursor.MoveNext())
        {
            // A mark without a revision only repeats what the runs say.
            if (cursor.Value is not { Version: > 0 } item) continue;
            yield return new KeyFact(cursor.Key.Span.ToArray(), item.Version, item.IsMark, item.HasValue ? item.Value.ToArray() : null);
        }
    }
}
