namespace Quorleans.KeyValue;

/// <summary>Compares a position in the new value with one in the old. The old value may consist of pieces, which no run crosses.</summary>
/// <remarks>Its choices decide only the size of a patch. A run that it reports is always exact.</remarks>
internal ref struct PatchMatcher(ReadOnlySpan<byte> old, ReadOnlySpan<byte> next, int pieceBytes)
{
    private const int NeedleBytes = 12, LeastRun = 16, GoodRun = 512, NearBytes = 1024, ShortSkip = 64, Candidates = 4;
    private readonly ReadOnlySpan<byte> _old = old, _next = next;
    private long _bytesToSearch = (16L * next.Length) + (2L * old.Length);
    private (int Old, int Next, int Run) _best;
    private int _poorMatches;

    /// <summary>The bytes of both values that a copy from these positions covers. It ends before an id that differs.</summary>
    public readonly (int Old, int Next) Match(int from, int to, Renumbering renumbering, int most = int.MaxValue)
    {
        int start = from - (from % pieceBytes), end = (int)Math.Min(_next.Length, (long)to + most);
        ReadOnlySpan<byte> piece = _old.Slice(start, Math.Min(pieceBytes, _old.Length - start));
        (int first, int at, int next) = (from - start, from - start, to);
        while (true)
        {
            int common = piece[at..].CommonPrefixLength(_next[next..Math.Max(next, end)]);
            if (!renumbering.TryFind(piece, at, at + common, out ObjectId id))
            {
                int tail = Math.Min(common, ObjectId.MostBytes), sign = piece.Slice(at + common - tail, tail).LastIndexOf(ObjectId.Sign);
                if (sign >= 0 && Renumber(start + at + common - tail + sign, next + common - tail + sign, renumbering) is not null)
                    common -= tail - sign;
                return (at + common - first, next + common - to);
            }

            next += id.Start - at;
            bool fits = ObjectId.TryRead(_next, next, out ObjectId other)
                && other.IsReference == id.IsReference && other.Number == (long)id.Number + renumbering.Amount;
            if (!fits) return (id.Start - first, next - to);
            (at, next) = (id.End, other.End);
        }
    }

    /// <summary>The renumbering that makes the ids at these positions equal; null if there are none, or the current one does.</summary>
    public readonly Renumbering? Renumber(int from, int to, Renumbering current)
    {
        if (!ObjectId.TryRead(_old, from, out ObjectId id) || !ObjectId.TryRead(_next, to, out ObjectId other)) return null;
        int amount = other.Number - id.Number;
        if (id.IsReference || other.IsReference || amount == (id.Number < current.Least ? 0 : current.Amount)) return null;
        return new Renumbering(current.Amount == 0 ? id.Number : Math.Min(current.Least, id.Number), amount);
    }

    /// <summary>Finds the positions at which the values agree again after a difference.</summary>
    /// <param name="from">The position in the old value.</param>
    /// <param name="to">The position in the new value.</param>
    /// <param name="mostSkip">The new bytes that may lie in between.</param>
    /// <param name="renumbering">The current one.</param>
    public bool TryFindNext(ref int from, ref int to, int mostSkip, Renumbering renumbering)
    {
        _best = (0, to, LeastRun - 1);
        int last = Math.Min(mostSkip, _next.Length - to - NeedleBytes), skip = 0;
        bool isGood = false;
        for (; !isGood && skip <= Math.Min(last, ShortSkip); skip += 1 + (skip / 2))
            isGood = Search(from, to + skip, NearBytes, renumbering);

        // After a removal from a list of similar items, near matches would cost a difference for each item.
        _poorMatches = isGood ? 0 : _poorMatches + 1;
        bool looksFar = _best.Run < LeastRun || (_poorMatches > 1 && int.IsPow2(_poorMatches));
        int farSkip = skip = 0;
        for (; looksFar && !isGood && skip <= last && (skip <= ShortSkip || _best.Run < LeastRun); skip += LeastRun + (skip / 2))
        {
            bool isFar = skip >= farSkip && _bytesToSearch > 0;
            if (isFar) (farSkip, _bytesToSearch) = (skip <= ShortSkip ? 0 : 8 * skip, _bytesToSearch - _old.Length);
            isGood = Search(from, to + skip, isFar ? _old.Length : NearBytes + (2 * skip), renumbering);
        }

        if (_best.Run < LeastRun) return false;

        // The difference may have ended earlier.
        int first = to;
        for ((from, to, _) = _best; to > first && from % pieceBytes > 0 && _old[from - 1] == _next[to - 1]; from--, to--)
            if (renumbering.Amount != 0 && _next[to - 1] == ObjectId.Sign) break;
        return true;
    }

    /// <returns>Whether it has found a match that is not worth improving.</returns>
    private bool Search(int from, int to, int range, Renumbering renumbering)
    {
        ReadOnlySpan<byte> needle = _next.Slice(to, NeedleBytes);
        (int low, int high) = (Math.Max(0, from - range), (int)Math.Min(_old.Length, (long)from + range));
        for (int i = 0, at = from; i < Candidates && _old[at..high].IndexOf(needle) is >= 0 and int found; i++, at += found + 1)
            if (Consider(at + found, to, renumbering)) return true;
        int end = Math.Min(_old.Length, from + NeedleBytes - 1);
        for (int i = 0; i < Candidates && _old[low..end].LastIndexOf(needle) is >= 0 and int found; i++)
        {
            if (Consider(low + found, to, renumbering)) return true;
            end = low + found + NeedleBytes - 1;
        }

        return false;
    }

    private bool Consider(int from, int to, Renumbering renumbering)
    {
        (int old, int run) = Match(from, to, renumbering, GoodRun);
        if (run < GoodRun && Renumber(from + old, to + run, renumbering) is { } shifted)
            run += Match(from + old, to + run, shifted, GoodRun - run).Next;
        bool isGood = run >= LeastRun && (run >= GoodRun - ObjectId.MostBytes || to + run == _next.Length);
        if (isGood || (run >= LeastRun && (_best.Run < LeastRun || run - to > _best.Run - _best.Next))) _best = (from, to, run);
        return isGood;
    }
}
