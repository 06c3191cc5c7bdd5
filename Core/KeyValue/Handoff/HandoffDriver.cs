using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>
/// Drives the moves of a replica group's shards, on its leader. It derives the next step of each move from the group's log and the controller's newest configuration.
/// Its own memory only avoids repetitions, so a new leader with a new driver continues.
/// Deterministic: the same calls give the same effects. Not thread-safe.
/// </summary>
/// <remarks>
/// The host calls <see cref="Step"/> after every <see cref="PauseMs"/>, and at once after a hand-off entry was applied. Times are of any monotonic clock, in
/// milliseconds.
/// </remarks>
/// <param name="self">The group.</param>
/// <param name="options">The options.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class HandoffDriver(GroupRef self, HandoffDriverOptions options)
{
    // One entry of the controller may plan moves of several shards, which then have the same id.
    private readonly SortedDictionary<(long Move, ShardId Shard), MoveWork> _works = [];
    private readonly List<(long Move, ShardId Shard)> _over = [];
    private readonly Dictionary<(GroupRef Peer, bool IsSource), int> _active = [];
    private ControllerView? _view;
    private int _restMs;
    private long _sparesUntilMs = MoveWork.Never;

    /// <summary>Whether a move was in progress at the last step.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>The time until the next step in milliseconds, unless an answer or a log entry arrives before.</summary>
    public int PauseMs => IsBusy ? Math.Min(options.StepMs, _restMs) : options.IdleMs;

    /// <summary>Returns the next steps.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="isLeader">Whether this replica leads its group. If not, there are no steps, and the driver drops its state.</param>
    /// <param name="shards">The group's shards as applied here, by number.</param>
    /// <param name="view">The newest known configuration, or null. Older ones than before are ignored.</param>
    /// <param name="effects">Receives the steps, in the order in which to execute them.</param>
    public void Step(long nowMs, bool isLeader, IReadOnlyList<ShardStatus> shards, ControllerView? view, List<HandoffEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(shards);
        ArgumentNullException.ThrowIfNull(effects);
        IsBusy = false;
        _restMs = int.MaxValue;
        if (!isLeader)
        {
            foreach (MoveWork work in _works.Values) Slow(work, 0, effects);
            _works.Clear();
            return;
        }

        if (view is not null && (_view is null || view.Index >= _view.Index)) _view = view;
        if (_view is null) return;
        ForgetEnded(effects);
        _active.Clear();
        foreach (ShardStatus shard in shards)
        {
            IsBusy |= shard.Phase is ShardPhase.Exporting or ShardPhase.Importing or ShardPhase.Frozen;
            StepLeftover(nowMs, shard, effects);
        }

        foreach (MoveOrder order in InOrder(_view.Moves))
        {
            ShardMove move = order.Move;
            IsBusy |= move.From == self || move.To == self;
            if (move.Shard.Value >= shards.Count) continue;
            if (move.From == self) StepSource(nowMs, order, shards[move.Shard.Value], effects);
            else if (move.To == self) StepDestination(nowMs, move, shards[move.Shard.Value], effects);
        }
    }

    /// <summary>Handles a source's answer to a <see cref="HandoffEffectKind.Pull"/>, however late.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="answer">The answer.</param>
    /// <param name="effects">Receives the steps.</param>
    public void Answered(long nowMs, in PullAnswer answer, List<HandoffEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(effects);
        if (!_works.TryGetValue((answer.Move, answer.Shard), out MoveWork? work) || work.Move.To != self) return;
        work.IsAsking = false;
        TakeAnswer(nowMs, work, answer, effects);
    }

    /// <summary>Records that the source of a move has made progress.</summary>
    /// <param name="moveId">The move.</param>
    /// <param name="shard">Its shard.</param>
    public void Poked(long moveId, ShardId shard)
    {
        if (!_works.TryGetValue((moveId, shard), out MoveWork? work)) return;
        // The shard is frozen, so clients wait for the rest.
        work.IsFrozen = true;
        // The pending request may be answered with the state before this progress, so ask again after it.
        if (work.IsAsking) work.IsPoked = true;
        else work.NextPullMs = MoveWork.Never;
    }

    /// <summary>Lets the copies to this group rest, because clients suffer on its leader's node or on a source's.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="forMs">The result of <see cref="ClientStrain.Sample"/> on that node.</param>
    internal void SpareClients(long nowMs, int forMs) => _sparesUntilMs = Math.Max(_sparesUntilMs, nowMs + forMs);

    /// <summary>Records that the group was too busy for a step of a move. It would ignore the chunks that follow a refused one.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="move">The move.</param>
    /// <param name="retryAfterMs">The pause that the group asks for.</param>
    internal void Refused(long nowMs, in ShardMove move, int retryAfterMs)
    {
        if (_works.TryGetValue(KeyOf(move), out MoveWork? work) && work.Move.To == self)
            work.RewindsAtMs ??= nowMs + Math.Clamp(retryAfterMs, options.PollMs, Math.Max(options.PollMs, options.RetryMs));
    }

    /// <summary>Completes a move that the controller no longer lists.</summary>
    private void StepLeftover(long nowMs, ShardStatus shard, List<HandoffEffect> effects)
    {
        ShardMove move = shard.Move;
        // The controller has planned at least one move that this view does not contain.
        if (move.Id == 0 || move.Id > _view!.Index || IsOrdered(KeyOf(move))) return;
        switch (shard.Phase)
        {
            case ShardPhase.Frozen when shard.Shard.Value < _view.Epochs.Count && _view.Epochs[shard.Shard.Value] >= move.Epoch:
                Propose(nowMs, HandoffKind.Release, move, 0, effects);
                break;
            case ShardPhase.Importing:
                // The log decides: if the move was committed, the activation precedes this entry, which then has no effect.
                Propose(nowMs, HandoffKind.ImportCancel, move, 0, effects);
                break;
            case ShardPhase.Exporting:
                Propose(nowMs, HandoffKind.ExportAbort, move, 0, effects);
                break;
        }
    }

    /// <summary>Admits a move if the limit allows it, in the order of ids.</summary>
    private bool TryEnter(GroupRef peer, bool isSource)
    {
        int count = _active.GetValueOrDefault((peer, isSource));
        _active[(peer, isSource)] = count + 1;
        return count < options.MovesPerPeer;
    }

    private void ForgetEnded(List<HandoffEffect> effects)
    {
        foreach (((long Move, ShardId Shard) key, MoveWork work) in _works)
        {
            if (key.Move <= _view!.Index && !IsOrdered(key) && !work.IsLeftover) _over.Add(key);
        }

        foreach ((long Move, ShardId Shard) key in _over)
        {
            Slow(_works[key], 0, effects);
            _works.Remove(key);
        }

        _over.Clear();
        foreach (MoveWork work in _works.Values) work.IsLeftover = false;
    }

    private static (long Move, ShardId Shard) KeyOf(in ShardMove move) => (move.Id, move.Shard);

    private bool IsOrdered((long Move, ShardId Shard) key)
    {
        foreach (MoveOrder order in _view!.Moves)
        {
            if (KeyOf(order.Move) == key) return true;
        }

        return false;
    }

    private static List<MoveOrder> InOrder(IReadOnlyList<MoveOrder> moves)
    {
        // Both groups choose the lowest ids, so they choose the same moves.
        var ordered = new List<MoveOrder>(moves);
        ordered.Sort(static (left, right) => KeyOf(left.Move).CompareTo(KeyOf(right.Move)));
        return ordered;
    }

    private MoveWork WorkOf(in ShardMove move)
    {
        if (_works.TryGetValue(KeyOf(move), out MoveWork? work)) return work;
        return _works[KeyOf(move)] = new MoveWork(move);
    }

    private void Propose(long nowMs, HandoffKind kind, in ShardMove move, int attempt, List<HandoffEffect> effects)
    {
        MoveWork work = WorkOf(move);
        work.IsLeftover = !IsOrdered(KeyOf(move));
        if (!work.IsDue(kind, attempt, 0, nowMs, options.RetryMs)) return;
        ReadOnlyMemory<byte> payload = new HandoffCommand { Kind = kind, Move = move, Attempt = attempt }.Encode();
        effects.Add(new HandoffEffect { Kind = HandoffEffectKind.Propose, Move = move, Payload = payload });
    }

    private void Report(long nowMs, HandoffEffectKind kind, in ShardMove move, List<HandoffEffect> effects)
    {
        if (WorkOf(move).IsDue(HandoffKind.None, 0, (long)kind, nowMs, options.RetryMs)) effects.Add(new HandoffEffect { Kind = kind, Move = move });
    }
}
