using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Keeps a run's cuts until their changes have arrived, numbers them, and says for which time each one stands. The writer takes most
/// cuts itself. Where it was away or late, the stamps in the tails fill in. Not thread-safe.
/// </summary>
/// <param name="last">The run's newest segment.</param>
internal sealed class CutQueue(ObjectHeader last)
{
    // Times between two cuts are not covered if a change had to wait longer than this for the second one.
    private const int LongestDelayMs = 10_000;
    private const int UsualDelayMs = 2_000, MostCutBytes = 8 << 20, MostStampBytes = 1 << 20, ShardBytes = 32;
    private readonly Queue<(Cut Cut, long AtMs)> _taken = new();
    private readonly Queue<Cut> _stamps = new();

    // For each shard: the latest known time at which it had no change after the last cut.
    private readonly long[] _quietUntilMs = new long[last.To.Length];
    private long _takenBytes, _stampBytes;

    // The number of cuts at the head of the queue that are not the writer's own.
    private int _inherited;

    /// <summary>The newest cut that has left the queue.</summary>
    public Cut Last { get; private set; } = new(last.LastCutRevisions ?? (last.HasLaterChanges ? new long[last.To.Length] : last.To), [])
    {
        Number = last.LastCut, TimeMs = last.LastCutMs,
    };

    /// <summary>The number of the writer's own cuts that have left the queue.</summary>
    public long Completed { get; private set; }

    /// <summary>The number of those that wait.</summary>
    public int Waiting => _taken.Count - _inherited;

    public bool HasRoomForCut => _takenBytes < MostCutBytes;

    /// <summary>Whether so many cuts wait that further ones should be rare.</summary>
    public bool IsCrowded => _takenBytes >= MostCutBytes / 4;

    public bool HasRoomForStamp => _stampBytes < MostStampBytes;

    /// <summary>The memory of a cut, roughly.</summary>
    public static long BytesOf(Cut cut) =>
        (ShardBytes * (8L + cut.Revisions.Length)) + cut.Pending.Sum(static part => (long)part.Transaction.Length);

    /// <summary>Whether a cut has waited for a later revision of a shard since before a monotonic time.</summary>
    public bool Awaits(int shard, long revision, long sinceMs) =>
        _taken.TryPeek(out (Cut Cut, long AtMs) first) && first.Cut.Revisions[shard] > revision && first.AtMs < sinceMs;

    public void Add(Cut cut, long nowMs)
    {
        _taken.Enqueue((cut, nowMs));
        _takenBytes += BytesOf(cut);
    }

    /// <summary>Adds the cuts from before the writer's first own one, if they lie between the run's last cut and that one.</summary>
    public void Inherit(IEnumerable<Cut> earlier, Cut firstOwn, long nowMs)
    {
        Cut previous = Last;
        foreach (Cut cut in earlier)
        {
            if (!Precedes(previous, cut) || !Precedes(cut, firstOwn)) continue;
            Add(previous = cut, nowMs);
            _inherited++;
        }
    }

    public void Add(TailStamp stamp)
    {
        foreach (ShardCut shard in stamp.Shards) NoteLastChange(shard.Shard, shard.Tail!.Value.Changed, stamp.TimeMs);
        if (stamp.Shards.Length < _quietUntilMs.Length) return;
        Cut cut = Cut.Of(stamp.Shards, [.. stamp.Pending.Select(static part => new PendingOperations(part.Shard, part.Transaction))]);
        _stamps.Enqueue(cut with { TimeMs = stamp.TimeMs });
        _stampBytes += BytesOf(cut);
    }

    /// <summary>Notes the revision of a shard's last change at a calendar time.</summary>
    public void NoteLastChange(int shard, long revision, long timeMs)
    {
        if (revision <= Last.Revisions[shard]) _quietUntilMs[shard] = timeMs;
    }

    /// <summary>Removes the cuts whose changes have arrived.</summary>
    /// <param name="positions">The revision of each shard up to which the changes are known.</param>
    /// <param name="changed">The revisions of the last changes, for cuts that do not have them.</param>
    public List<Cut> TakeComplete(long[] positions, long[] changed)
    {
        List<Cut> cuts = [];
        while (_taken.TryPeek(out (Cut Cut, long AtMs) own))
        {
            Cut next = _stamps.TryPeek(out Cut? stamp) && IsWithin(stamp, own.Cut.Revisions) ? stamp : own.Cut;
            if (!IsWithin(next, positions)) break;
            if (ReferenceEquals(next, stamp))
            {
                _stampBytes -= BytesOf(_stamps.Dequeue());
                // The stamp's time is that of another node's clock.
                bool fits = Precedes(Last, next) && next.TimeMs < own.Cut.TimeMs;
                if (!fits || own.Cut.TimeMs - UnchangedUntil(own.Cut, changed) <= UsualDelayMs) continue;
            }
            else
            {
                _takenBytes -= BytesOf(_taken.Dequeue().Cut);
                if (_inherited > 0) _inherited--;
                else Completed++;
            }

            cuts.Add(Last = Place(next, UnchangedUntil(next, changed)));
            Array.Clear(_quietUntilMs);
        }

        return cuts;
    }

    private static bool IsWithin(Cut cut, long[] revisions) => cut.Revisions.Zip(revisions).All(static pair => pair.First <= pair.Second);

    private static bool Precedes(Cut cut, Cut later) => cut.TimeMs < later.TimeMs && IsWithin(cut, later.Revisions);

    private long UnchangedUntil(Cut next, long[] changed) => Enumerable.Range(0, changed.Length)
        .Where(shard => (next.Changed ?? changed)[shard] > Last.Revisions[shard])
        .Select(shard => _quietUntilMs[shard] > next.TimeMs ? Last.TimeMs : Math.Max(Last.TimeMs, _quietUntilMs[shard]))
        .Append(next.TimeMs).Min();

    private Cut Place(Cut next, long untilMs)
    {
        bool follows = Last.Number > 0 && Last.TimeMs <= next.TimeMs, isInTime = follows && next.TimeMs - untilMs <= LongestDelayMs;
        return next with
        {
            Number = Last.Number + 1, SinceMs = isInTime ? Last.TimeMs : next.TimeMs,
            Unchanged = follows && !isInTime && Last.TimeMs < untilMs ? new TimeRange(Last.TimeMs, untilMs) : null,
        };
    }
}
