using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>Changes and cuts that wait for their upload.</summary>
/// <param name="Header">Their description, without the writer.</param>
/// <param name="Blocks">Their blocks.</param>
internal sealed record Batch(ObjectHeader Header, List<Block> Blocks)
{
    public long Bytes { get; } = 256 + (24L * Header.To.Length) + Blocks.Sum(static block => 64L + block.Bytes.Length);

    /// <summary>The number of the writer's own cuts in this batch and all earlier ones of its run.</summary>
    public long OwnCuts { get; init; }

    /// <summary>The revisions to which the tails are trimmed once it is stored; null if there is nothing to trim.</summary>
    public long[]? Trim { get; init; }
}

/// <summary>
/// Collects one run: every change of every shard, and cuts. A cut leaves it only with all of its changes. It has no clock or I/O, and
/// is not thread-safe.
/// </summary>
/// <remarks>
/// The changes come from a <see cref="TailSource"/>. Before cluster version 8 they come from a <see cref="WindowSource"/>, and such a run
/// switches to the tails after its first cut that has them.
/// </remarks>
internal sealed class ChangeCollector
{
    /// <summary>The time between two cuts of a store that changes, and of one that does not.</summary>
    public const int CutEveryMs = 1_000, IdleCutEveryMs = 60_000;

    // Cuts that are this far apart still cover the time between them.
    private const int CrowdedCutEveryMs = 8_000;
    private readonly CollectedChanges _changes;
    private readonly CutQueue _cuts;
    private readonly NodeChooser _nodes;
    private IChangeSource _source;
    private ObjectHeader _sealed;
    private long[] _lastCut;
    private long _lastCutAtMs;
    private bool _wantsCut = true; // even if no change after the last cut is known

    /// <summary>Begins or continues a run.</summary>
    /// <param name="last">Its newest segment, or the result of <see cref="NewRun"/>.</param>
    /// <param name="self">The own node.</param>
    /// <param name="rules">The rules for keys.</param>
    /// <param name="nowMs">A monotonic time.</param>
    public ChangeCollector(ObjectHeader last, string self, KeyRules rules, long nowMs)
    {
        _changes = new CollectedChanges(last, rules);
        _cuts = new CutQueue(last);
        _nodes = new NodeChooser(self, last.To.Length);
        _source = last.Chains is { } chains ? new TailSource(_changes, _cuts, chains) : new WindowSource(_changes);
        _sealed = last;
        _lastCut = last.To;
        _lastCutAtMs = nowMs - CutEveryMs;
    }

    /// <inheritdoc cref="NodeChooser.Nodes"/>
    public IReadOnlyList<string> Nodes
    {
        get => _nodes.Nodes;
        set => _nodes.Nodes = value;
    }

    /// <inheritdoc cref="NodeChooser.Map"/>
    /// <remarks>A window stays on its node after a shard's move, so the map counts only for tails.</remarks>
    public ShardMap? Map
    {
        get => _nodes.Map;
        set => _nodes.Map = UsesTails ? value : null;
    }

    /// <summary>Cuts from before this collector, in their order. Those that continue the run precede its first own cut.</summary>
    public IReadOnlyList<Cut> Inherited { private get; set; } = [];

    /// <summary>The size of the tails' answer in a round that asks one node.</summary>
    public int AnswerBytes { get; init; } = CollectedChanges.BatchBytes;

    /// <summary>Whether the changes come from tails.</summary>
    public bool UsesTails => _source is TailSource;

    public Guid Run => _sealed.Run;

    /// <summary>The revision of each shard up to which the changes are known.</summary>
    public IReadOnlyList<long> Positions => _changes.Positions;

    /// <summary>The number of cuts that were added.</summary>
    public long OwnCuts => _cuts.Completed + _cuts.Waiting;

    /// <summary>Whether a cut waits for changes.</summary>
    public bool HasWaitingCut => _cuts.Waiting > 0;

    /// <summary>The reason why the run cannot go on; null while it can.</summary>
    public string? Gap => _changes.Gap;

    /// <summary>The start of a run at its first cut.</summary>
    /// <param name="first">The cut.</param>
    /// <param name="gap">The reason why the previous run has ended; null if there was none.</param>
    public static ObjectHeader NewRun(Cut first, string? gap) =>
        new() { Run = Guid.NewGuid(), To = first.Revisions, Chains = first.Digests is null ? null : [], Gap = gap };

    /// <summary>The time until the next cut is due; zero or less if it is.</summary>
    /// <param name="nowMs">A monotonic time.</param>
    /// <param name="isPaused">Whether the caller asks for no changes at present.</param>
    public long TimeUntilCut(long nowMs, bool isPaused = false)
    {
        if (!_cuts.HasRoomForCut) return CutEveryMs;
        // A collector that has not caught up with the store cannot know that it is idle.
        bool isIdle = !isPaused && !HasWaitingCut && !_wantsCut && !_changes.HasAnyAfter(_lastCut);
        return _lastCutAtMs + (isIdle ? IdleCutEveryMs : _cuts.IsCrowded ? CrowdedCutEveryMs : CutEveryMs) - nowMs;
    }

    /// <summary>Makes the next requests. Each needs a call of <see cref="Take"/> before the next round.</summary>
    public List<Question> Ask(long nowMs)
    {
        IGrouping<string, int>[] shardsByNode = [.. _source.ShardsToAsk().GroupBy(shard => _nodes.Of(shard, nowMs))];
        _source.BeginRound(shardsByNode.Length, AnswerBytes);
        List<Question> questions = new(shardsByNode.Length);
        foreach (IGrouping<string, int> ofNode in shardsByNode)
        {
            int[] shards = [.. ofNode];
            questions.Add(new Question(ofNode.Key, shards, _source.EncodeRequest(shards)));
        }

        return questions;
    }

    /// <summary>Takes an answer.</summary>
    /// <param name="question">The request.</param>
    /// <param name="answer">The encoded answer; empty if the call has failed.</param>
    /// <param name="nowMs">A monotonic time.</param>
    /// <param name="askedMs">The calendar time before the request.</param>
    /// <returns>Whether the node has more.</returns>
    public bool Take(Question question, ReadOnlyMemory<byte> answer, long nowMs, long askedMs)
    {
        bool hasMore = answer.Length > _source.AnswerLimit;
        Dictionary<int, ShardProgress> answered = answer.IsEmpty ? [] : _source.Read(answer, askedMs);
        foreach (int shard in question.Shards)
        {
            if (answered.TryGetValue(shard, out ShardProgress progress))
            {
                ChooseNextNode(shard, progress.End, progress.HasAdvanced, nowMs);
                if (progress.IsAtEnd && !hasMore) NoteCaughtUp(shard, askedMs);
            }
            else if (!hasMore)
            {
                // The answer had room for the shard, so the node lacks it, or the call has failed.
                ChooseNextNode(shard, end: null, hasAdvanced: false, nowMs);
            }
        }

        _wantsCut |= hasMore;
        return hasMore;
    }

    /// <summary>Adds a cut.</summary>
    /// <param name="cut">The cut.</param>
    /// <param name="beganMs">The monotonic time at which it was begun.</param>
    /// <param name="nowMs">The monotonic time.</param>
    /// <param name="calendarMs">The calendar time.</param>
    public void Add(Cut cut, long beganMs, long nowMs, long calendarMs)
    {
        Cut admitted = _source.Admit(cut) with { TimeMs = calendarMs };
        if (UsesTails) _cuts.Inherit(Inherited, admitted, nowMs);
        Inherited = [];
        _cuts.Add(admitted, nowMs);
        _lastCut = cut.Revisions;
        _lastCutAtMs = beganMs;
        _wantsCut = false;
    }

    /// <summary>Returns the changes so far, if a cut is complete or they are many; otherwise null.</summary>
    public Batch? TrySeal()
    {
        if (Gap is not null || !_source.IsProven) return null;
        List<Cut> cuts = _cuts.TakeComplete(_source.ReadThrough, _changes.LastIncluded);
        if (cuts.Count == 0 && !_changes.FillsBatch) return null;

        List<Block> blocks = _changes.TakeBlocks();
        if (cuts.Count > 0) blocks.Add(_source.EncodeCuts(cuts));
        _sealed = NextHeader(cuts);
        Batch batch = new(_sealed, blocks) { OwnCuts = _cuts.Completed, Trim = _source.TrimAfter(cuts) };

        bool storeHasTails = _cuts.Last.Digests is not null;
        if (storeHasTails && !UsesTails) SwitchToTails();
        return batch;
    }

    // The switch follows a batch, so that each batch has one format. Say that a shard's tail began at revision 5, the last cut is at 7,
    // and the windows were read up to 9. The new source adopts the chain at 9 and reads on from 7; changes 8 and 9 are not stored again.
    private void SwitchToTails()
    {
        _source = new TailSource(_changes, _cuts, chains: []);
        _wantsCut = true;
    }

    private ObjectHeader NextHeader(List<Cut> cuts)
    {
        ObjectHeader header = _sealed with
        {
            From = _sealed.To,
            To = [.. _changes.Positions],
            Areas = _changes.Areas,
            Times = TimeRange.Join(cuts.SelectMany(static cut => (TimeRange[])[cut.Before, new(cut.TimeMs, cut.TimeMs)])),
            HasLaterChanges = cuts.Count == 0 || _changes.HasAnyAfter(cuts[^1].Revisions),
            PatchedBytes = _changes.PatchedBytes,
            Chains = _source.CopyChains(),
        };
        if (cuts is not [.., var last]) return header;
        return header with { LastCut = last.Number, LastCutMs = last.TimeMs, LastCutRevisions = last.Revisions };
    }

    private void ChooseNextNode(int shard, ChangesEnd? end, bool hasAdvanced, long nowMs)
    {
        bool isOverdue = _cuts.Awaits(shard, _source.ReadThrough[shard], nowMs - (CutEveryMs / 2));
        _nodes.Take(shard, end, hasAdvanced, isOverdue, nowMs);
        if (_nodes.HasGap) _changes.NoteGap("the nodes no longer have the changes that follow it");
    }

    private void NoteCaughtUp(int shard, long askedMs)
    {
        // Until a cut has shown that the replica has caught up, it may lack the changes from before a restart.
        if (_cuts is { Completed: > 0, Waiting: 0 }) _cuts.NoteLastChange(shard, _changes.LastIncluded[shard], askedMs);
    }

    /// <summary>A request for changes.</summary>
    /// <param name="Node">The node to ask.</param>
    /// <param name="Shards">The shards.</param>
    /// <param name="Request">The encoded <see cref="TailRequest"/> or <see cref="ChangesRequest"/>.</param>
    internal sealed record Question(string Node, int[] Shards, byte[] Request);
}
