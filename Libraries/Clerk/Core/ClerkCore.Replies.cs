using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>Handles answers and failures of attempts.</summary>
public sealed partial class ClerkCore
{
    // An upper limit for the pause that a replica requests.
    private const int MaxRetryAfterMs = 1000;

    /// <summary>Handles a replica's answer. The answer to an attempt that was given up still counts.</summary>
    /// <param name="attempt">The answered attempt; a second answer to it is ignored.</param>
    /// <param name="reply">The answer. Its bytes must not change any more, because values that were read are slices of them.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnReply(ClerkAttempt attempt, in ClerkReply reply, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(attempt);
        bool awaited = attempt.IsLive;
        if (!End(attempt)) return;
        attempt.MayBeCopy = reply.MayBeCopy;
        if (reply.Status == OutcomeStatus.Ok) OnServed(attempt, reply, nowMs);
        else OnRejected(attempt, reply, awaited, nowMs);
    }

    /// <summary>Records that an attempt ended without an answer.</summary>
    /// <param name="attempt">The attempt; a second report for it is ignored.</param>
    /// <param name="failure">Whether it may have reached the replica.</param>
    /// <param name="problem">The error message.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnFailed(ClerkAttempt attempt, AttemptFailure failure, string problem, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(attempt);
        bool awaited = attempt.IsLive;
        if (!End(attempt)) return;
        if (failure == AttemptFailure.NotDelivered) CloseAttempts(attempt);
        attempt.Group.Locator.Denied(attempt.Replica, null, problem, nowMs);
        Requeue(attempt, $"{attempt.Replica.Node}: {problem}", nowMs);
        if (awaited) IncreasePause(attempt, nowMs);
    }

    /// <summary>
    /// Resends the attempts that may have used a broken connection, and whose answers may be lost. They stay open meanwhile. Otherwise each would wait for its timeout although
    /// its replica is alive.
    /// </summary>
    /// <param name="way">The route, as in <see cref="ClerkAttempt.Route"/>; null: any route may be affected.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnConnectionLost(object? way, long nowMs)
    {
        foreach (GroupState group in _groups) SendAgain(group, way, nowMs);
        if (_controller is not null) SendAgain(_controller, way, nowMs);
    }

    private void OnServed(ClerkAttempt attempt, in ClerkReply reply, long nowMs)
    {
        if (attempt.Kind == AttemptKind.Map && !_maps.ReadMap(attempt, reply.Result, nowMs)) return;
        if (attempt.Count > 0 && !ReadResults(attempt, reply.Result, nowMs)) return;

        // A follower also answers reads, after it asked the leader. It gets no writes, and its log time may be old.
        bool isLeader = reply.LeaderHint is null || reply.LeaderHint == attempt.Replica.Node;
        if (isLeader) OnLeaderAnswered(attempt, reply, nowMs);
        else attempt.Group.Locator.Denied(attempt.Replica, reply.LeaderHint, Describe(OutcomeStatus.NotLeader), nowMs);
    }

    private void OnRejected(ClerkAttempt attempt, in ClerkReply reply, bool awaited, long nowMs)
    {
        Rejection rejection = Rejection.Of(attempt, reply);
        if (rejection.ProvesNoEffect) CloseAttempts(attempt);

        Replica replica = attempt.Replica;
        LeaderLocator locator = attempt.Group.Locator;
        string problem = reply.Error is null ? Describe(reply.Status) : $"{Describe(reply.Status)} ({reply.Error})";
        switch (rejection.Cause)
        {
            case RejectionCause.Overloaded:
                if (replica == locator.Leader) locator.Trust(nowMs);
                attempt.Group.LaneOf(attempt.Kind)?.BusyReason = reply.Error;
                Requeue(attempt, problem, nowMs, ClerkError.Busy);
                if (awaited) BackOff(attempt, reply.RetryAfterMs, nowMs);
                break;
            case RejectionCause.MemoryFull:
                // Only the replica knows which writes add data. It accepts the others when they come alone.
                SendSeparately(attempt, ClerkError.MemoryFull, reply.Error!, nowMs);
                break;
            case RejectionCause.DiskFull:
                FailWritesThatNeedSpace(attempt, reply.Error);
                Requeue(attempt, problem, nowMs);
                if (awaited) IncreasePause(attempt, nowMs);
                break;
            case RejectionCause.UserRefused:
                // Retries would only use up the user's login attempts.
                FailAll(ClerkError.Invalid, reply.Error ?? "The cluster refuses this user.");
                break;
            case RejectionCause.InvalidOperation:
                ClerkError error = LossRefusal.Is(reply.Error) ? ClerkError.DataLost : ClerkError.Invalid;
                SendSeparately(attempt, error, reply.Error ?? "The replica refused the batch as invalid.", nowMs);
                break;
            case RejectionCause.CannotServe:
                locator.Denied(replica, reply.LeaderHint, problem, nowMs);
                Requeue(attempt, $"{replica.Node}: {problem}", nowMs);
                if (awaited) IncreasePause(attempt, nowMs);
                break;
        }
    }

    private void FailWritesThatNeedSpace(ClerkAttempt attempt, string? error)
    {
        error ??= $"{attempt.Replica.Address} has no space left on its disk for writes. Free some, or add a disk.";
        foreach (ClerkOperation operation in attempt.Operations)
        {
            if (!IsCarriedBy(operation, attempt)) continue;

            // The replica accepts deletions, but not together with other writes.
            if (attempt.Count > 1 && FreesSpace(operation)) operation.Alone = true;
            else Fail(operation, ClerkError.DiskFull, error);
        }
    }

    private void SendAgain(GroupState group, object? way, long nowMs)
    {
        foreach (Replica replica in group.Locator.Replicas)
            if (replica.Probe is { } probe && UsedRoute(probe, way)) replica.Probe = null;
        ClerkAttempt? lost = null;
        for (ClerkAttempt? attempt = group.Oldest; attempt is not null;)
        {
            ClerkAttempt? next = attempt.Next;
            if (UsedRoute(attempt, way)) GiveUp(lost = attempt, "a connection was lost", nowMs);
            attempt = next;
        }

        // Pause first, so that connections that break repeatedly do not cause a flood of messages.
        if (lost is not null) IncreasePause(lost, nowMs);
    }

    private static bool UsedRoute(ClerkAttempt attempt, object? way) => way is null || attempt.Route == way;

    private static string Describe(OutcomeStatus status) => status switch
    {
        OutcomeStatus.NotLeader => "is not the leader",
        OutcomeStatus.Busy => "is busy",
        OutcomeStatus.Unavailable => "cannot serve",
        OutcomeStatus.Unknown => "lost its leadership",
        OutcomeStatus.DiskFull => "has no space left on its disk",
        OutcomeStatus.Invalid => "refused the request as invalid",
        _ => "answered with an unknown status",
    };

    private static bool FreesSpace(ClerkOperation operation) => FreedSpace.By(new OperationView
    {
        Kind = operation.Kind, Key = operation.Key.Span, Value = operation.Value.Span, Number = operation.Number,
    });

    private static bool IsCarriedBy(ClerkOperation operation, ClerkAttempt attempt) =>
        operation.State == OperationState.InFlight && operation.Current == attempt;

    private static bool End(ClerkAttempt attempt)
    {
        if (attempt.IsEnded) return false;
        attempt.IsEnded = true;
        attempt.Replica.Unanswered = 0;
        if (attempt.Replica.Probe == attempt) attempt.Replica.Probe = null;
        attempt.Group.Release(attempt);
        return true;
    }

    private static void CloseAttempts(ClerkAttempt attempt)
    {
        foreach (ClerkOperation operation in attempt.Operations) operation.OpenAttempts--;
    }

    private void OnLeaderAnswered(ClerkAttempt attempt, in ClerkReply reply, long nowMs)
    {
        GroupState group = attempt.Group;
        if (group.LaneOf(attempt.Kind) is { } lane)
        {
            lane.Failures = 0;
            lane.NotBeforeMs = lane.BusyUntilMs;
            long weight = 0;
            foreach (ClerkOperation operation in attempt.Operations) weight += Backlog.WeightOf(operation);
            lane.Backlog.OnAnswered(weight, attempt.SentMs, nowMs);
            GiveUpOvertaken(attempt, nowMs);
        }

        // The replica was the leader when it answered. Ignore this if another one has answered an attempt that was sent later.
        if (attempt.Id < group.ProvenBy && attempt.Replica != group.Locator.Leader) return;
        group.LearnLogTime(attempt, reply.LogTimeMs, nowMs);
        group.HasOnePhase = reply.HasOnePhase;
        group.LearnLatency(nowMs - attempt.SentMs);
        _sender.OnAnswered(attempt, nowMs);
        group.ProvenBy = Math.Max(group.ProvenBy, attempt.Id);
        if (!group.Locator.Found(attempt.Replica, nowMs)) return;

        // After a fail-over the old leader may never answer. If its attempts still take effect, sessions prevent duplicates.
        for (ClerkAttempt? old = group.Oldest; old is not null;)
        {
            ClerkAttempt? next = old.Next;
            if (old.Replica != attempt.Replica) GiveUp(old, $"{old.Replica.Node} was deposed", nowMs);
            old = next;
        }
    }

    /// <summary>Stops waiting for an attempt. It stays open, because it may still take effect.</summary>
    private void GiveUp(ClerkAttempt attempt, string problem, long nowMs)
    {
        attempt.Group.Release(attempt);
        attempt.Replica.Problem = problem;
        Requeue(attempt, problem, nowMs);
    }

    /// <summary>Returns the operations of an attempt to the front of the queue, in their old order. The next batch may contain other operations.</summary>
    private void Requeue(ClerkAttempt attempt, string problem, long nowMs, ClerkError? refusal = null)
    {
        for (int i = attempt.Operations.Length - 1; i >= 0; i--)
        {
            ClerkOperation operation = attempt.Operations[i];
            if (!IsCarriedBy(operation, attempt)) continue;
            operation.Current = null;
            operation.LastProblem = problem;
            operation.LastRefusal = refusal;
            Return(operation);
            if (operation is ScanPart part && IsOutdated(part)) Dissolve(part, nowMs);
        }
    }

    private void SendSeparately(ClerkAttempt attempt, ClerkError refusal, string error, long nowMs)
    {
        if (attempt.Operations.Length == 1)
        {
            if (IsCarriedBy(attempt.Operations[0], attempt)) Fail(attempt.Operations[0], refusal, error);
            return;
        }

        foreach (ClerkOperation operation in attempt.Operations) operation.Alone = true;
        Requeue(attempt, error, nowMs);
    }

    /// <summary>Increases the pause of a lane whose attempts fail repeatedly. There is no pause after one failure, to keep fail-overs short.</summary>
    private void IncreasePause(ClerkAttempt attempt, long nowMs)
    {
        if (attempt.Group.LaneOf(attempt.Kind) is not { } lane) return;
        lane.Failures++;
        if (lane.Failures > 1 || attempt.Group.Locator.Leader is not null) lane.NotBeforeMs = nowMs + Pause(lane.Failures);
    }

    /// <summary>
    /// Pauses a lane because the group is overloaded and rejected the whole attempt: for as long as the answer says, longer after each rejection, and with jitter, so that
    /// clients that were rejected together do not return together. A batch that was accepted meanwhile does not end the pause.
    /// </summary>
    private void BackOff(ClerkAttempt attempt, int retryAfterMs, long nowMs)
    {
        if (attempt.Group.LaneOf(attempt.Kind) is not { } lane) return;
        lane.Failures++;
        int asked = Math.Clamp(retryAfterMs, 0, MaxRetryAfterMs);
        lane.BusyUntilMs = lane.NotBeforeMs = nowMs + Math.Max(Pause(lane.Failures), (int)(asked * (0.5 + _random.NextDouble())));
    }

    private bool ReadResults(ClerkAttempt attempt, ReadOnlyMemory<byte> result, long nowMs)
    {
        ResultBatchReader reader = new(result);
        int read = 0;
        int served = 0;
        if (!reader.Error.IsError && reader.Count == attempt.Operations.Length)
        {
            while (reader.TryRead(out OperationResult each))
            {
                if (Settle(attempt.Operations[read++], attempt, each, nowMs)) served++;
            }
        }

        if (read == attempt.Operations.Length)
        {
            UnparkRefusedReads(attempt, served);
            return true;
        }

        string problem = reader.Error.IsError ? reader.Error.Message! : $"{reader.Count} results for {attempt.Operations.Length} operations";
        attempt.Group.Locator.Denied(attempt.Replica, null, problem, nowMs);
        Requeue(attempt, $"{attempt.Replica.Node}: {problem}", nowMs);
        IncreasePause(attempt, nowMs);
        return false;
    }

    // Reads beyond the size limit of a reply are refused. They need no pause if others in the batch were answered.
    private void UnparkRefusedReads(ClerkAttempt attempt, int served)
    {
        if (attempt.Kind != AttemptKind.Read || served == 0) return;
        for (int i = attempt.Operations.Length - 1; i >= 0; i--)
        {
            ClerkOperation operation = attempt.Operations[i];
            if (operation.State != OperationState.Parked || operation.LastRefusal != ClerkError.Busy) continue;
            _parked.Remove(operation);
            operation.Refusals = 0;
            Return(operation);
        }
    }
}
