using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>Changes and cuts that wait for their upload.</summary>
/// <param name="Header">Their description, without the writer.</param>
/// <param name="Blocks">Their blocks.</param>
internal sealed record Batch(ObjectHeader Header, List<Block> Blocks)
{
    public long Bytes { get; } = 256 + (16L * Header.To.Length) + Blocks.Sum(static block => 64L + block.Bytes.Length);
}

/// <summary>
/// Collects one run: every change of every shard, and cuts. A cut leaves it only with all of its changes. It has no clock, thread or
/// I/O, and is not thread-safe.
/// </summary>
internal sealed class ChangeCollector
{
    /// <summary>The time between two cuts of a store that changes, and of one that does not.</summary>
    public const int CutEveryMs = 1_000, IdleCutEveryMs = 60_000;

    private const int AnswerBytes = 1 << 20, BatchBytes = 4 << 20, MostWaitingCuts = 4;

    // Times between two cuts are not covered if a change had to wait longer than this for the second one.
    private const int LongestDelayMs = 10_000;
    private readonly KeyRules _rules;
    private readonly AreaSet _areas;
    private readonly PayloadWriter[] _changes;
    private readonly long[] _positions, _firstIncluded, _lastIncluded;
    private readonly Queue<(Cut Cut, long AtMs)> _waiting = new();
    private readonly ObjectHeader _inherited;
    private ObjectHeader _sealed;
    private Cut _lastCut;
    private long _bytes, _lastCutAtMs;
    private long? _uncutSinceMs;

    /// <summary>Begins or continues a run.</summary>
    /// <param name="last">Its id, its revisions and its newest cut.</param>
    /// <param name="self">The own node.</param>
    /// <param name="rules">The rules for keys.</param>
    /// <param name="nowMs">A monotonic time.</param>
    public ChangeCollector(ObjectHeader last, string self, KeyRules rules, long nowMs)
    {
        (_sealed, _rules, _positions, _lastIncluded) = (last, rules, [.. last.To], new long[last.To.Length]);
        (_inherited, _firstIncluded) = (last, new long[last.To.Length]);
        _areas = new AreaSet(rules, last.Areas);
        _changes = [.. last.To.Select(static _ => new PayloadWriter(0))];
        _lastCut = new Cut(last.To, []) { Number = last.LastCut, TimeMs = last.LastCutMs };
        (_lastCutAtMs, _uncutSinceMs) = (nowMs - CutEveryMs, nowMs);
        Sources = new ChangeSources(self, last.To.Length);
    }

    public ChangeSources Sources { get; }

    public Guid Run => _sealed.Run;

    /// <summary>The revision of each shard up to which the changes are known.</summary>
    public IReadOnlyList<long> Positions => _positions;

    /// <summary>The number of the last cut that was added.</summary>
    public long LastCut => _lastCut.Number;

    /// <summary>Whether a cut waits for changes.</summary>
    public bool HasWaitingCut => _waiting.Count > 0;

    /// <summary>Notes that the store needs a cut, although no change may have arrived.</summary>
    public void WantCut(long nowMs) => _uncutSinceMs ??= nowMs;

    /// <summary>The time until the next cut is due; zero or less if it is.</summary>
    public long TimeUntilCut(long nowMs) => _waiting.Count >= MostWaitingCuts
        ? CutEveryMs
        : _lastCutAtMs + (_uncutSinceMs is null ? IdleCutEveryMs : CutEveryMs) - nowMs;

    /// <summary>Makes the next requests. Each needs a call of <see cref="Take"/> before the next round.</summary>
    public List<Question> Ask(long nowMs) =>
    [
        .. from shard in Enumerable.Range(0, _positions.Length)
           group shard by Sources.Of(shard, nowMs) into shards
           let positions = shards.Select(
               shard => new ShardPosition(new(shard), PositionKind.After, _positions[shard]) { AnyReplica = true })
           select new Question(shards.Key, [.. shards], ChangesRequest.Encode(AnswerBytes, KeyRanges.Of([KeyRange.All]), [.. positions])),
    ];

    /// <summary>Takes an answer.</summary>
    /// <param name="question">The request.</param>
    /// <param name="answer">The encoded answer; null if the call has failed.</param>
    /// <param name="nowMs">A monotonic time.</param>
    /// <param name="calendarMs">The calendar time, from which lifetimes count.</param>
    /// <returns>Whether the node has more.</returns>
    public bool Take(Question question, byte[]? answer, long nowMs, long calendarMs)
    {
        if (answer is null)
        {
            foreach (int shard in question.Shards) Sources.Take(shard, null, hasAdvanced: false, isOverdue: false, nowMs);
            return false;
        }

        ChangesAnswerReader reader = new(answer);
        while (reader.TryReadPart(out ShardId id))
        {
            (int shard, long before) = (id.Value, _positions[id.Value]);
            while (reader.TryReadChange(out ShardChange change))
                if (change.Revision == _positions[shard] + 1) Add(shard, change, nowMs, calendarMs);
            bool isOverdue = _waiting.TryPeek(out (Cut Cut, long AtMs) first)
                && first.Cut.Revisions[shard] > _positions[shard] && nowMs - first.AtMs > CutEveryMs / 2;
            Sources.Take(shard, reader.End(), _positions[shard] > before, isOverdue, nowMs);
        }

        return answer.Length > AnswerBytes;
    }

    /// <summary>Adds a cut.</summary>
    /// <param name="cut">The cut.</param>
    /// <param name="beganMs">The monotonic time at which it was begun.</param>
    /// <param name="nowMs">The monotonic time.</param>
    /// <param name="calendarMs">The calendar time.</param>
    public void Add(Cut cut, long beganMs, long nowMs, long calendarMs)
    {
        bool continues = _lastCut.Number > 0 && _lastCut.TimeMs <= calendarMs && !(nowMs - _uncutSinceMs > LongestDelayMs);
        _lastCut = cut with
        {
            Number = _lastCut.Number + 1, TimeMs = calendarMs, SinceMs = continues ? _lastCut.TimeMs : calendarMs,
            Starts = [.. cut.Starts.Select(start => start with { AgeMs = start.AgeMs + nowMs - beganMs })],
        };
        _waiting.Enqueue((_lastCut, nowMs));
        _lastCutAtMs = beganMs;
        _uncutSinceMs = HasChangesAfter(cut) ? nowMs : null;
    }

    /// <summary>Returns the changes so far, if a cut is complete or they are many; otherwise null.</summary>
    public Batch? TrySeal()
    {
        List<Cut> cuts = [];
        while (_waiting.TryPeek(out (Cut Cut, long AtMs) first)
            && first.Cut.Revisions.Zip(_positions).All(static pair => pair.First <= pair.Second))
            cuts.Add(_waiting.Dequeue().Cut);

        if (cuts is [{ Number: > 1 } next, ..] && next.Number == _inherited.LastCut + 1) cuts[0] = Bridge(next);
        if (cuts.Count == 0 && _bytes < BatchBytes) return null;

        BlockBuilder builder = new();
        for (int shard = 0; shard < _changes.Length; shard++)
        {
            if (_changes[shard].Length > 0) builder.Add(shard, _changes[shard].Written);
            _changes[shard].Clear(keepAtMost: 2 * BatchBytes / _changes.Length);
        }

        List<Block> blocks = builder.Take();
        _bytes = 0;
        _sealed = _sealed with
        {
            From = _sealed.To, To = [.. _positions], Areas = _areas.All,
            Times = TimeRange.Join(cuts.SelectMany(static cut => (TimeRange[])[cut.Before, new(cut.TimeMs, cut.TimeMs)])),
            HasLaterChanges = cuts.Count == 0 || HasChangesAfter(cuts[^1]),
        };
        if (cuts is [.., var last])
        {
            blocks.Add(Block.Of(cuts));
            _sealed = _sealed with { LastCut = last.Number, LastCutMs = last.TimeMs };
        }

        return new Batch(_sealed, blocks);
    }

    private bool HasChangesAfter(Cut cut) => _lastIncluded.Zip(cut.Revisions).Any(static pair => pair.First > pair.Second);

    // The previous writer's last cut stands until the next change. Only a group's leader may know when that was: the store may have been
    // stopped, or have run without an archive.
    private Cut Bridge(Cut first)
    {
        long fromMs = _inherited.LastCutMs, untilMs = _inherited.HasLaterChanges ? fromMs : first.TimeMs;
        for (int shard = 0; shard < _firstIncluded.Length; shard++)
        {
            long change = _firstIncluded[shard];
            if (change == 0 || change > first.Revisions[shard]) continue;
            EarlierRevisions? start = Array.Find(first.Starts, start => start.Revisions[shard] is >= 0 and var then && then < change);
            untilMs = Math.Min(untilMs, Math.Max(fromMs, first.TimeMs - start?.AgeMs ?? fromMs));
        }

        return fromMs <= first.TimeMs && first.TimeMs - untilMs <= LongestDelayMs
            ? first with { SinceMs = fromMs }
            : first with { SinceMs = first.TimeMs, Unchanged = fromMs < untilMs ? new TimeRange(fromMs, untilMs) : null };
    }

    private void Add(int shard, in ShardChange change, long nowMs, long calendarMs)
    {
        _positions[shard] = change.Revision;
        if (!_rules.Includes(change.Key.Span)) return;
        if (_firstIncluded[shard] == 0) _firstIncluded[shard] = change.Revision;
        _areas.Add(change.Key.Span);
        PayloadWriter writer = _changes[shard];
        _bytes -= writer.Length;
        long endMs = change.LifetimeMs == 0 ? 0 : calendarMs + change.LifetimeMs;
        new Change(shard, change.Kind, change.Revision, change.Key, change.Value, endMs).WriteTo(writer);
        (_bytes, _lastIncluded[shard]) = (_bytes + writer.Length, change.Revision);
        if (change.Revision > _lastCut.Revisions[shard]) _uncutSinceMs ??= nowMs;
    }

    /// <summary>A request for changes.</summary>
    /// <param name="Node">The node to ask.</param>
    /// <param name="Shards">The shards.</param>
    /// <param name="Request">The encoded <see cref="ChangesRequest"/>.</param>
    internal sealed record Question(string Node, int[] Shards, byte[] Request);
}
