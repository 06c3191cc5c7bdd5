namespace Quorleans.Raft.Node;

// Overload: refuses requests, and computes the pause before a client's next attempt.
internal sealed partial class Replica
{
    private const int LeastRetryMs = 10, MostRetryMs = 1000, LookTicks = 10;

    private int _pauseMs = LeastRetryMs;
    private long _nextLook;
    private long _taken;
    private long _takenBefore;
    private long _refusedBefore;

    private bool TryRefuse(Proposal proposal, WriteRefusal? refusal)
    {
        if (refusal is not var (status, reason)) return false;
        if (status == OutcomeStatus.Busy) RefuseAsBusy(proposal, Writes, reason);
        else proposal.SetResult(Answer(status, error: reason));
        return true;
    }

    private void RefuseAsBusy(Submission submission, Admission admission, string reason)
    {
        admission.CountRefusal();
        submission.SetResult(Answer(OutcomeStatus.Busy, error: reason) with { RetryAfterMs = RetryAfterMs });
    }

    /// <summary>
    /// Computes the pause for refused clients: at least the time that the oldest proposal has waited. It grows while there are many refusals for each
    /// accepted batch. A refusal costs half as much as a batch, so with a fixed pause, refusals for ten times as many clients would use all processor
    /// time.
    /// </summary>
    private void EstimateWait()
    {
        if (_node.Ticks >= _nextLook)
        {
            long refused = Writes.Refused + Reads.Refused;
            (long taken, long more) = (_taken - _takenBefore, refused - _refusedBefore);
            (_takenBefore, _refusedBefore, _nextLook) = (_taken, refused, _node.Ticks + LookTicks);
            if (more * 8 > taken) _pauseMs = Math.Min(_pauseMs * 2, MostRetryMs);
            else if (more * 16 <= taken) _pauseMs = Math.Max(_pauseMs / 2, LeastRetryMs);
        }

        long ticks = _proposals.TryPeek(out Proposal? oldest) ? _node.Ticks - oldest.TakenAt : 0;
        RetryAfterMs = (int)Math.Clamp(ticks * _node.Options.Raft.TickMilliseconds, _pauseMs, MostRetryMs);
    }
}
