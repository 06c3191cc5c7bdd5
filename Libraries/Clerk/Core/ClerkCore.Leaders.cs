namespace Quorleans.Clerk;

/// <summary>The leader of each group, and attempts that it has not answered.</summary>
public sealed partial class ClerkCore
{
    // A dead leader must be detected before callers notice it, however slow the leader was.
    private const int MaxSuspectAfterMs = 1000;

    // With the default timeout, from half a second to four seconds.
    private const int MaxProbeDoublings = 3;

    /// <summary>The time by which the node in this process waits longer for a silent leader. The driver keeps it current.</summary>
    /// <remarks>
    /// Equally slow nodes elect no other leader within that time. A probe is a call of its own for each group and replica, so an earlier
    /// search would only take the CPU time that the leader lacks.
    /// </remarks>
    internal long ExtensionMs { get; set; }

    /// <summary>The time by which an answer may be late without being lost.</summary>
    private long LatenessMs => Math.Max(CongestionMs, ExtensionMs);

    private void GiveUpLateAttempts(GroupState group, long nowMs)
    {
        while (group.Oldest is { } attempt && TimesOutAtMs(attempt) <= nowMs)
        {
            GiveUp(attempt, $"no answer from {attempt.Replica.Node} within {_attemptTimeoutMs} ms", nowMs);

            // The followers were asked meanwhile, and none has heard from the leader. The leader must therefore prove itself again.
            bool isSilent = nowMs - group.Locator.HeardMs >= SuspectAfterMs(group) + ExtensionMs;
            if (attempt.Replica == group.Locator.Leader && isSilent) group.Locator.Forget(nowMs);
        }
    }

    // In a congested process an answer is late, not lost. The leader would have to log and replicate each copy of the batch.
    private long TimesOutAtMs(ClerkAttempt attempt) => attempt.SentMs + _attemptTimeoutMs + LatenessMs;

    private void FreeSilentSlots(GroupState group, long nowMs)
    {
        for (ClerkAttempt? attempt = OldestWithSlot(group); attempt is not null && FreesSlotAtMs(attempt) <= nowMs; attempt = attempt.Next)
            group.FreeSlot(attempt);
    }

    private ClerkAttempt? OldestWithSlot(GroupState group)
    {
        if (!_options.Batching) return null;
        ClerkAttempt? attempt = group.Oldest;
        while (attempt is { HoldsSlot: false }) attempt = attempt.Next;
        return attempt;
    }

    // A lost call must not block its lane until its timeout while the leader is alive. But in an overload, or if the leader's answers take
    // half of that timeout, further batches would only wait at the leader, time out, and be sent twice.
    private long FreesSlotAtMs(ClerkAttempt attempt)
    {
        GroupState group = attempt.Group;
        bool isSaturated = group.LaneOf(attempt.Kind)!.Backlog.IsOverloaded || 2 * group.LatencyMs >= _attemptTimeoutMs;
        bool mayBeLost = group.Locator.HeardMs > attempt.SentMs && !isSaturated;
        return mayBeLost ? attempt.SentMs + (2L * _suspectAfterMs) + LatenessMs : long.MaxValue;
    }

    /// <summary>
    /// Resends one attempt of a lane before its timeout. Its answer may be lost although the leader is alive, for example because a gateway died or the client left it. Only one attempt is
    /// resent, because a leader that is merely slow must not get its load twice.
    /// </summary>
    private void ResendOldest(GroupState group, Lane lane, long nowMs)
    {
        if (ResendsAtMs(group, lane) > nowMs) return;
        lane.ResentMs = nowMs;
        GiveUp(OldestOf(group, lane)!, "its leader is alive, but did not answer", nowMs);
    }

    private long ResendsAtMs(GroupState group, Lane lane) =>
        OldestOf(group, lane) is { } attempt && group.Locator.HeardMs > attempt.SentMs && attempt.Replica == group.Locator.Leader
            ? Math.Max(attempt.SentMs + ResendAfterMs(group) + LatenessMs, lane.ResentMs + _attemptTimeoutMs)
            : long.MaxValue;

    private static ClerkAttempt? OldestOf(GroupState group, Lane lane)
    {
        ClerkAttempt? attempt = group.Oldest;
        while (attempt is not null && attempt.Kind != lane.Kind) attempt = attempt.Next;
        return attempt;
    }

    private long ResendAfterMs(GroupState group) => 4L * SuspectAfterMs(group);

    /// <summary>
    /// The time of silence after which a leader is suspect: twice its recent latency. An overloaded leader answers all clients late. If they all queried the other replicas and resent their operations,
    /// its load would grow further.
    /// </summary>
    private int SuspectAfterMs(GroupState group) => (int)Math.Max(_suspectAfterMs, Math.Min(2 * group.LatencyMs, MaxSuspectAfterMs));

    /// <summary>
    /// Gives up attempts that were sent long before an answered one. The leader handles the batches of a lane in order, so the answers to the earlier ones are lost.
    /// </summary>
    private void GiveUpOvertaken(ClerkAttempt answered, long nowMs)
    {
        for (ClerkAttempt? attempt = answered.Group.Oldest; attempt is not null && attempt.SentMs + ResendAfterMs(answered.Group) <= answered.SentMs;)
        {
            ClerkAttempt? next = attempt.Next;
            if (attempt.Kind == answered.Kind && attempt.Replica == answered.Replica) GiveUp(attempt, "its answer was lost", nowMs);
            attempt = next;
        }
    }

    private void FindLeader(GroupState group, long nowMs)
    {
        LeaderLocator locator = group.Locator;
        if (SuspectAtMs(group) <= nowMs) locator.Suspect(nowMs);

        // No attempt is left whose answer could end the suspicion, and there may be no other replica to ask.
        if (locator.IsSuspect && group.Oldest is null) locator.Forget(nowMs);
        if (!locator.IsSearching || !group.HasWork)
        {
            group.LeaderlessMs = long.MaxValue;
            return;
        }

        _maps.RequestMapFor(group, nowMs);
        AskReplicas(group, AttemptKind.Probe, _probePayload, nowMs);
    }

    private long SuspectAtMs(GroupState group) =>
        group.Oldest is { } oldest && !group.Locator.IsSearching
            ? Math.Max(oldest.SentMs, group.Locator.HeardMs) + SuspectAfterMs(group) + ExtensionMs
            : long.MaxValue;

    private long NextTimeOf(GroupState group)
    {
        long next = long.MaxValue;
        if (group.Oldest is { } oldest) next = Math.Min(next, TimesOutAtMs(oldest));
        if (OldestWithSlot(group) is { } silent) next = Math.Min(next, FreesSlotAtMs(silent));
        next = Math.Min(next, SuspectAtMs(group));
        next = Math.Min(next, Math.Min(ResendsAtMs(group, group.Writes), ResendsAtMs(group, group.Reads)));
        LeaderLocator locator = group.Locator;
        if (locator.IsSearching && group.HasWork) next = Math.Min(next, locator.ProbeAtMs);
        return locator.Leader is null ? next : Math.Min(next, Math.Min(SendsAtMs(group, group.Writes), SendsAtMs(group, group.Reads)));
    }

    private long SendsAtMs(GroupState group, Lane lane)
    {
        if (lane.Queue.Count == 0) return long.MaxValue;
        return _sender.CanSend(group, lane) ? lane.NotBeforeMs : _sender.GatesOpenAtMs(lane);
    }

    internal void AskReplicas(GroupState group, AttemptKind kind, byte[] payload, long nowMs)
    {
        LeaderLocator locator = group.Locator;
        foreach (Replica replica in locator.Replicas)
        {
            if (replica.Probe is not { } probe || probe.SentMs + ProbeTimeoutMs(replica) > nowMs) continue;
            replica.Probe = null;
            replica.Unanswered++;
        }

        while (locator.ProbeAtMs <= nowMs && locator.NextToProbe(nowMs, _random.NextDouble()) is { } replica)
            Ask(group, replica, kind, payload, nowMs);
    }

    // An overloaded node answers late. If thousands of clients repeated their probes before it can answer, the node would only handle
    // probes.
    private long ProbeTimeoutMs(Replica replica) =>
        ((long)_probeTimeoutMs << Math.Min(replica.Unanswered, MaxProbeDoublings)) + ExtensionMs;

    internal void Ask(GroupState group, Replica replica, AttemptKind kind, byte[] payload, long nowMs)
    {
        ClerkAttempt question = new(NextAttempt(), kind, group, replica, payload, [], nowMs);
        replica.Probe = question;
        Effects.Sends.Add(question);
    }
}
