namespace Quorleans.KeyValue.Handoff;

public sealed partial class HandoffDriver
{
    // The rests are whole at first, and shrink to nothing in this last part of the time for which clients are spared.
    private const double FadeMs = ClientStrain.SpareMs * 0.75;

    private void StepDestination(long nowMs, in ShardMove move, ShardStatus shard, List<HandoffEffect> effects)
    {
        if (shard.Epoch >= move.Epoch)
        {
            Report(nowMs, HandoffEffectKind.ReportCommitted, move, effects);
            return;
        }

        bool isImporting = shard.Phase == ShardPhase.Importing && shard.Move == move;
        bool mayBegin = shard.Move.Id < move.Id && shard.Phase is ShardPhase.Absent or ShardPhase.Released or ShardPhase.Importing;
        // The move is already cancelled, or the shard's previous move is not cleaned up yet.
        if (!isImporting && !(mayBegin && shard.Move.Id < move.Id)) return;
        if (move.From.IsNone)
        {
            Propose(nowMs, HandoffKind.ActivateEmpty, move, 0, effects);
            return;
        }

        if (!TryEnter(move.From, isSource: false) && !isImporting) return;
        MoveWork work = WorkOf(move);
        Follow(nowMs, work, shard, isImporting);
        if (isImporting && shard.Failures >= options.MaxFailures && shard.Stage == ImportStage.Failed)
        {
            if (work.Alarmed != shard.Failures)
            {
                effects.Add(Alarm(move, shard));
                work.NextPullMs = nowMs + options.FailedRetryMs;
            }

            work.Alarmed = shard.Failures;
        }

        if (work.IsAsking && nowMs - work.AskedAtMs < options.PullTimeoutMs) return;
        if (nowMs < work.RestsUntilMs) _restMs = Math.Min(_restMs, (int)(work.RestsUntilMs - nowMs));
        if (nowMs < work.NextPullMs || work.RewindsAtMs is not null || !HasRoom(nowMs, work, shard)) return;
        work.IsAsking = true;
        work.AskedAtMs = nowMs;
        var request = new PullRequest
        {
            Move = move, Stage = work.Stage, Attempt = work.Attempt, Start = work.Start, Next = work.Next, Position = work.Position,
        };
        effects.Add(new HandoffEffect { Kind = HandoffEffectKind.Pull, Move = move, Peer = move.From, Payload = request.ToArray() });
    }

    /// <summary>Sets the next request to the position after the last applied part.</summary>
    private void Follow(long nowMs, MoveWork work, ShardStatus shard, bool isImporting)
    {
        ImportStage stage = isImporting ? shard.Stage : ImportStage.None;
        int attempt = isImporting ? shard.Attempt : 0;
        if (work.Applied != shard.Next || stage != work.Stage)
        {
            // Everything proposed is applied, so the last request was for its last part.
            if (stage == work.Stage && shard.Next == work.Next) Rest(nowMs, work);
            work.Applied = shard.Next;
            work.AppliedAtMs = nowMs;
        }

        bool isOther = stage != work.Stage || attempt != work.Attempt || (isImporting && shard.Start != work.Start);
        // Request proposed entries again that were not committed, for example because the leader changed.
        bool isStuck = work.Next != shard.Next && nowMs - work.AppliedAtMs >= options.RetryMs;
        if (!isOther && !isStuck && !(nowMs >= work.RewindsAtMs) && work.Next >= shard.Next) return;
        work.RewindsAtMs = null;
        work.Stage = stage;
        work.Attempt = attempt;
        work.Start = isImporting ? shard.Start : 0;
        work.Next = isImporting ? shard.Next : 0;
        work.Position = isImporting ? shard.Position : default;
        work.IsCopied = false;
        work.AppliedAtMs = nowMs;
        if (isOther) work.NextPullMs = MoveWork.Never;
    }

    /// <summary>The part of its rests that a copy takes, from 0 to 1. Clients wait for a frozen shard, so its copy takes none.</summary>
    private double RestShare(long nowMs, MoveWork work) => work.IsFrozen ? 0 : Math.Clamp((_sparesUntilMs - nowMs) / FadeMs, 0, 1);

    private void Rest(long nowMs, MoveWork work)
    {
        // A large shard comes in larger chunks, which rest less. It would otherwise take hours.
        int afterChunk = Math.Max(Math.Min(1, options.ChunkRestTimes), options.ChunkRestTimes / work.ChunkScale);
        int times = work.Stage == ImportStage.Copying ? afterChunk : work.IsFullDelta ? options.DeltaRestTimes : 0;
        double share = RestShare(nowMs, work);
        if (times == 0 || share == 0 || work.IsAsking) return;
        long restMs = (long)(share * Math.Min(times * (nowMs - work.AskedAtMs), options.MaxRestMs));
        work.NextPullMs = Math.Max(work.NextPullMs, nowMs + restMs);
        work.RestsUntilMs = work.NextPullMs;
    }

    private bool HasRoom(long nowMs, MoveWork work, ShardStatus shard) => work.Stage switch
    {
        ImportStage.Copying => !work.IsCopied && work.Next - shard.Next < (RestShare(nowMs, work) > 0 ? 1 : options.ChunkWindow),
        ImportStage.CatchingUp => work.Next == shard.Next,
        _ => true,
    };

    private void TakeAnswer(long nowMs, MoveWork work, in PullAnswer answer, List<HandoffEffect> effects)
    {
        // A copy that has failed often waits longer.
        work.NextPullMs = Math.Max(work.NextPullMs, work.IsPoked ? nowMs : nowMs + options.PollMs);
        work.IsPoked = false;
        // The time to repeat a step counts from its proposal, not from the pause before it.
        if (work.Next == work.Applied) work.AppliedAtMs = nowMs;
        bool isSame = answer.Attempt == work.Attempt && answer.Start == work.Start;
        switch (answer.Kind)
        {
            case PullKind.Begin when !isSame || work.Stage == ImportStage.None:
                Log(nowMs, HandoffKind.ImportBegin, work, answer, 0, effects);
                break;
            case PullKind.Chunk when work.RewindsAtMs is not null:
                // It follows a refused chunk, so it would fill the log without effect.
                break;
            case PullKind.Chunk when isSame && work.Stage == ImportStage.Copying && answer.Number == work.Next && !work.IsCopied:
                Log(nowMs, HandoffKind.ImportChunk, work, answer, answer.Number, effects);
                work.Next++;
                work.Position = answer.Position;
                work.ChunkScale = Math.Max(1, answer.Content.Length / Math.Max(1, options.Limits.ChunkBytes));
                work.IsCopied = answer.IsLast;
                work.NextPullMs = answer.IsLast ? nowMs : nowMs + (long)(RestShare(nowMs, work) * options.ChunkPauseMs);
                break;
            case PullKind.Delta when isSame && work.Stage == ImportStage.CatchingUp && answer.From == work.Next && answer.To > answer.From:
                Log(nowMs, HandoffKind.ImportDelta, work, answer, answer.From, effects);
                work.Next = answer.To;
                work.NextPullMs = nowMs;

                // Deltas above twice the usual size mean a long lag. They do not pause, because clients are being delayed.
                int bytes = answer.Content.Length;
                work.IsFullDelta = bytes > options.Limits.DeltaBytes / 2 && bytes <= 2L * options.Limits.DeltaBytes;
                break;
            case PullKind.Frozen when isSame && work.Stage == ImportStage.CatchingUp && answer.From == work.Next:
                Log(nowMs, HandoffKind.Activate, work, answer, answer.From, effects);
                break;
            case PullKind.Aborted when work.Stage != ImportStage.None:
                Propose(nowMs, HandoffKind.ImportCancel, work.Move, 0, effects);
                break;
        }
    }

    private void Log(long nowMs, HandoffKind kind, MoveWork work, in PullAnswer answer, long number, List<HandoffEffect> effects)
    {
        // A chunk that is requested again must also be logged again, without the retry time.
        int retryMs = kind is HandoffKind.ImportChunk or HandoffKind.ImportDelta ? 0 : options.RetryMs;
        if (!work.IsDue(kind, answer.Attempt, number, nowMs, retryMs)) return;
        ReadOnlyMemory<byte> payload = new HandoffCommand
        {
            Kind = kind, Move = work.Move, Attempt = answer.Attempt, Start = answer.Start, Revision = answer.Revision,
            Number = answer.Number, IsLast = answer.IsLast, Position = answer.Position.Span, From = answer.From, To = answer.To,
            FreezeIndex = answer.FreezeIndex, TimeMs = answer.TimeMs, Seal = answer.Seal, Content = answer.Content.Span,
        }.Encode();
        effects.Add(new HandoffEffect { Kind = HandoffEffectKind.Propose, Move = work.Move, Payload = payload, NotBeforeMs = answer.TimeMs });
    }

    private static HandoffEffect Alarm(in ShardMove move, ShardStatus shard) => new()
    {
        Kind = HandoffEffectKind.Alarm, Move = move,
        Text = $"The {move} failed {shard.Failures} times: what arrived is not what the source has. The source keeps the shard's data and the destination "
            + "serves nothing; it keeps trying. Compare the replicas' digests at both groups, and replace those that differ.",
    };
}
