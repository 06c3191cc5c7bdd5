namespace Quorleans.KeyValue.Handoff;

public sealed partial class HandoffDriver
{
    // A long lag falls in large steps, so it is sampled less often. Writes may be delayed more, or the move would never end.
    private const int LongLagBytes = 4 << 20, LongSampleTimes = 10, LongSlowTimes = 8;

    private void StepSource(long nowMs, in MoveOrder order, ShardStatus shard, List<HandoffEffect> effects)
    {
        ShardMove move = order.Move;
        bool isMine = shard.Move == move;
        bool isRunning = isMine && shard.Phase is ShardPhase.Exporting or ShardPhase.Frozen;
        if (!TryEnter(move.To, isSource: true) && !isRunning && !order.AbortWanted) return;
        switch (shard.Phase)
        {
            case ShardPhase.Serving when isMine && shard.Aborted:
                Slow(WorkOf(move), 0, effects);
                Report(nowMs, HandoffEffectKind.ReportAborted, move, effects);
                break;
            case ShardPhase.Serving when shard.Move.Id < move.Id && move.Epoch == shard.Epoch + 1:
                Propose(nowMs, order.AbortWanted ? HandoffKind.ExportAbort : HandoffKind.ExportBegin, move, order.AbortWanted ? 0 : 1, effects);
                break;
            case ShardPhase.Exporting when isMine:
                Export(nowMs, order, shard, effects);
                break;
            case ShardPhase.Frozen when isMine:
                Slow(WorkOf(move), 0, effects);
                if (!shard.HasView || shard.PeerFailed) Propose(nowMs, HandoffKind.ExportBegin, move, shard.Attempt + 1, effects);
                else if (WorkOf(move).IsDue(HandoffKind.None, shard.Attempt, -1, nowMs, options.RetryMs))
                    effects.Add(new HandoffEffect { Kind = HandoffEffectKind.Poke, Move = move, Peer = move.To });
                break;
        }
    }

    private void Export(long nowMs, in MoveOrder order, ShardStatus shard, List<HandoffEffect> effects)
    {
        ShardMove move = order.Move;
        MoveWork work = WorkOf(move);
        if (order.AbortWanted)
        {
            Propose(nowMs, HandoffKind.ExportAbort, move, 0, effects);
            return;
        }

        if (!shard.HasView || shard.PeerFailed)
        {
            // The next attempt begins without a lag.
            Slow(work, 0, effects);
            (work.HadLongLag, work.LagAtMs) = (false, MoveWork.Never);
            Propose(nowMs, HandoffKind.ExportBegin, move, shard.Attempt + 1, effects);
            return;
        }

        if (shard.Asked != work.PeerAsked)
        {
            // The first value that a new leader finds may be old.
            if (work.PeerAsked >= 0 || shard.Asked == 0) work.PeerAskedAtMs = nowMs;
            work.PeerAsked = shard.Asked;
        }

        bool isThere = shard.Asked > 0 && nowMs - work.PeerAskedAtMs <= options.FreshMs;
        bool isClose = shard.LagOperations <= options.Limits.FreezeLagOperations && shard.LagBytes <= options.Limits.FreezeLagBytes;
        if (options.FreezesBeforeCopy || (isThere && isClose)) Propose(nowMs, HandoffKind.Freeze, move, shard.Attempt, effects);
        else if (shard.Asked > 0 || shard.LagBytes > shard.Bytes + options.Limits.BufferBytes) WatchLag(nowMs, work, shard, effects);
    }

    /// <summary>
    /// Doubles the delay of writes while the lag does not shrink, lowers it while it does. A long lag must shrink at least as fast as
    /// clients write, so the destination catches up in about twice the time that it needs without them.
    /// </summary>
    private void WatchLag(long nowMs, MoveWork work, ShardStatus shard, List<HandoffEffect> effects)
    {
        // The rule for long lags holds until the freeze. Heavy writers would otherwise keep the lag near LongLagBytes.
        bool isLong = work.HadLongLag = shard.Asked > 0 && (work.HadLongLag || shard.LagBytes > LongLagBytes);
        if (nowMs - work.LagAtMs < options.LagSampleMs * (isLong ? LongSampleTimes : 1)) return;
        bool first = work.LagAtMs == MoveWork.Never;
        bool shrinks = work.LagBytes - shard.LagBytes > (isLong ? shard.RecordedBytes - work.RecordedBytes : 0);
        (work.LagAtMs, work.LagBytes, work.RecordedBytes) = (nowMs, shard.LagBytes, shard.RecordedBytes);
        if (first) return;
        int scale = isLong ? LongSlowTimes : 1, lessMs = isLong ? work.SlowMs * 3 / 4 : work.SlowMs / 2;
        Slow(work, shrinks ? lessMs : Math.Clamp(work.SlowMs * 2, scale, options.MaxSlowMs * scale), effects);
    }

    private static void Slow(MoveWork work, int delayMs, List<HandoffEffect> effects)
    {
        if (work.SlowMs == delayMs) return;
        work.SlowMs = delayMs;
        effects.Add(new HandoffEffect { Kind = HandoffEffectKind.SlowWrites, Move = work.Move, DelayMs = delayMs });
    }
}
