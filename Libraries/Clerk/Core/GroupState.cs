namespace Quorleans.Clerk;

/// <summary>Operations of one kind for one group. They are sent at once if no batch is in flight, and otherwise wait for the next one.</summary>
internal sealed class Lane(AttemptKind kind, Backlog backlog)
{
    /// <summary>Whether it contains writes or reads.</summary>
    public AttemptKind Kind { get; } = kind;

    /// <summary>The operations that wait for the next batch.</summary>
    public OperationQueue Queue { get; } = new();

    /// <summary>Limits the queue in an overload.</summary>
    public Backlog Backlog { get; } = backlog;

    /// <summary>The leader's reason for its last rejection as busy; null if it gave none, or the queue has drained since.</summary>
    public string? BusyReason { get; set; }

    /// <summary>The number of unanswered batches that delay further ones.</summary>
    public int InFlight { get; set; }

    /// <summary>The call that contained its last batch.</summary>
    public ClerkCall? LastCall { get; set; }

    /// <summary>The number of consecutive failures.</summary>
    public int Failures { get; set; }

    /// <summary>The time when its oldest attempt was last resent before its timeout.</summary>
    public long ResentMs { get; set; } = long.MinValue / 2;

    /// <summary>The time until which it pauses because the group was busy.</summary>
    public long BusyUntilMs { get; set; } = long.MinValue;

    /// <summary>The time until which it pauses after failures.</summary>
    public long NotBeforeMs { get; set; } = long.MinValue;
}

/// <summary>The Clerk's knowledge of one replica group.</summary>
internal sealed class GroupState(int gid, string name, LeaderLocator locator, Lane writes, Lane reads)
{
    // Added to a deadline in log time, which must not be too early. The estimated log time lags by a transmission time.
    private const int LogDeadlineSlackMs = 500;

    private ClerkAttempt? _youngest;
    private long _logOffsetMs;
    private long _logTimeFrom = -1;

    /// <summary>Its number; 0 or -1 for groups without a number.</summary>
    public int Gid { get; } = gid;

    /// <summary>The group's name.</summary>
    public string Name { get; } = name;

    /// <summary>Finds its leader.</summary>
    public LeaderLocator Locator { get; private set; } = locator;

    /// <summary>Its incarnation; 0 until the controller names it.</summary>
    public long Incarnation { get; set; }

    /// <summary>The time since which operations have been waiting for a leader; <see cref="long.MaxValue"/> if there is one.</summary>
    public long LeaderlessMs { get; set; } = long.MaxValue;

    /// <summary>Whether shards moved away, so that the operations in its queues must be checked.</summary>
    public bool LostShards { get; set; }

    /// <summary>The writes.</summary>
    public Lane Writes { get; } = writes;

    /// <summary>The reads.</summary>
    public Lane Reads { get; } = reads;

    /// <summary>The earliest attempt that has not been answered, without probes.</summary>
    public ClerkAttempt? Oldest { get; private set; }

    /// <summary>The attempt by which the current leader proved itself. Answers to earlier attempts do not count.</summary>
    public long ProvenBy { get; set; }

    /// <summary>Whether operations wait for the group.</summary>
    public bool HasWork => Oldest is not null || Writes.Queue.Count > 0 || Reads.Queue.Count > 0;

    /// <summary>
    /// Learns the group's log time from a leader's answer. A follower's log time may lag and would make deadlines early.
    /// </summary>
    public void LearnLogTime(ClerkAttempt attempt, long logTimeMs, long nowMs)
    {
        if (attempt.Id <= _logTimeFrom) return;
        _logTimeFrom = attempt.Id;
        _logOffsetMs = logTimeMs - nowMs;
        KnowsLogTime = true;
    }

    /// <summary>Whether a leader has reported the log time.</summary>
    public bool KnowsLogTime { get; private set; }

    /// <summary>See <see cref="ClerkReply.HasOnePhase"/>.</summary>
    public bool HasOnePhase { get; set; }

    /// <summary>Sets incarnation and nodes when the controller names them for the first time.</summary>
    public void Adopt(long incarnation, IReadOnlyList<string> nodes)
    {
        Incarnation = incarnation;
        Locator.SetNodes(nodes);
    }

    /// <summary>Resets the state because the group left and joined again under its number. It now has another leader and log, and earlier answers do not count.</summary>
    public void BeginAnew(long incarnation, LeaderLocator locator, long lastAttempt)
    {
        Incarnation = incarnation;
        Locator = locator;
        ProvenBy = lastAttempt + 1;
        _logTimeFrom = lastAttempt;
        KnowsLogTime = HasOnePhase = false;
    }

    /// <summary>The leader's recent latency. It rises at once and falls slowly.</summary>
    public long LatencyMs { get; private set; }

    /// <summary>Updates the latency from an answered attempt.</summary>
    public void LearnLatency(long milliseconds) => LatencyMs = Math.Max(milliseconds, LatencyMs - ((LatencyMs - milliseconds + 7) / 8));

    /// <summary>Converts a deadline of the local clock to log time.</summary>
    public long ToLogDeadline(long deadlineMs) => Math.Max(1, deadlineMs + _logOffsetMs + LogDeadlineSlackMs);

    /// <summary>The lane for a kind of attempt; null for probes.</summary>
    public Lane? LaneOf(AttemptKind kind) => kind switch
    {
        AttemptKind.Write => Writes,
        AttemptKind.Read => Reads,
        _ => null,
    };

    /// <summary>Registers an attempt that was sent.</summary>
    public void Await(ClerkAttempt attempt)
    {
        attempt.IsLive = true;
        attempt.Previous = _youngest;
        if (_youngest is null) Oldest = attempt;
        else _youngest.Next = attempt;
        _youngest = attempt;
        attempt.HoldsSlot = true;
        LaneOf(attempt.Kind)!.InFlight++;
    }

    /// <summary>Allows another batch to be sent although an attempt is unanswered. Its replica has answered others meanwhile, so it may be lost.</summary>
    public void FreeSlot(ClerkAttempt attempt)
    {
        if (!attempt.HoldsSlot) return;
        attempt.HoldsSlot = false;
        LaneOf(attempt.Kind)!.InFlight--;
    }

    /// <summary>Removes an attempt that was answered or given up.</summary>
    public void Release(ClerkAttempt attempt)
    {
        if (!attempt.IsLive) return;
        attempt.IsLive = false;
        if (attempt.Previous is null) Oldest = attempt.Next;
        else attempt.Previous.Next = attempt.Next;
        if (attempt.Next is null) _youngest = attempt.Previous;
        else attempt.Next.Previous = attempt.Previous;
        attempt.Next = attempt.Previous = null;
        FreeSlot(attempt);
        attempt.Call?.Gate.Release(attempt.Call);
    }
}
