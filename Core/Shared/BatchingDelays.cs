namespace Quorleans;

/// <summary>
/// The four delays with which operations wait for each other, so that they share a message or a sync. docs/internals/bounds.md has them
/// as a table, and <c>BatchingDelayTests</c> checks the relations that the comments here state.
/// <code>
/// Clerk ─ CallHoldMs ─► leader ─┬─ LogPause ─► sync ────────────────────────────────┬─ ReplyWaitMs ─► Clerk
///                               └─ PeerHoldTicks ─► follower ─ LogPause ─► sync ────┘
/// </code>
/// </summary>
/// <remarks>
/// Three delays grow with the time that requests spend in queues, which <see cref="RoundTrips"/> estimates. A busy node takes longer to
/// respond than a short fixed delay lasts, so it would otherwise get the smallest batches (decision 0069).
/// </remarks>
internal static class BatchingDelays
{
    /// <summary>
    /// The shortest <see cref="CallHoldMs"/>. It is several times the duration of a call with a fast disk, so the response usually ends the
    /// hold. With a slow disk, further calls cost little in comparison.
    /// </summary>
    public const int CalmCallHoldMs = 10;

    /// <summary>
    /// The shortest <see cref="ReplyWaitMs"/>. It is the longer of the two because its expiry costs more: the Clerk needs another call for
    /// each late reply.
    /// </summary>
    public const int CalmReplyWaitMs = 2 * CalmCallHoldMs;

    /// <summary>The limit of both. A group that cannot commit delays the other groups of its node for this long at each of them.</summary>
    public const int LongestMs = 200;

    /// <summary>
    /// The default limit of <see cref="LogPause"/>. A leader and its follower may both pause, and together they stay within
    /// <see cref="CalmCallHoldMs"/>.
    /// </summary>
    public const int LongestLogPauseMs = CalmCallHoldMs / 2;

    // A client's call includes a request to a peer, so the delays for calls must grow faster than the delay for peers.
    private const int CallMsPerQueuedMs = 3, PeerMsPerQueuedMs = 2;

    /// <summary>The time for which a Clerk's call in flight holds back further calls, unless a response arrives.</summary>
    public static int CallHoldMs(int queuedMs) => Math.Clamp(CallMsPerQueuedMs * queuedMs, CalmCallHoldMs, LongestMs);

    /// <summary>The time after the arrival of a call at which a node sends the replies that it has, without those of slow groups.</summary>
    public static int ReplyWaitMs(int queuedMs) => Math.Clamp(CallMsPerQueuedMs * queuedMs, CalmReplyWaitMs, LongestMs);

    /// <summary>The ticks for which a message to a peer holds back further AppendEntries requests, unless its response arrives.</summary>
    /// <remarks>A lost message must not delay a heartbeat by more than half of its interval, so that the hold causes no election.</remarks>
    public static int PeerHoldTicks(int queuedMs, int tickMs, int heartbeatTicks) =>
        Math.Min(PeerMsPerQueuedMs * queuedMs / tickMs, heartbeatTicks / 2);

    /// <summary>The time after a sync for which the log waits for the groups that wrote recently.</summary>
    /// <remarks>Timers are no finer than a millisecond, so a fast disk has no pause.</remarks>
    public static TimeSpan LogPause(TimeSpan fastestRecentSync, TimeSpan limit)
    {
        TimeSpan pause = TimeSpan.FromTicks(Math.Min(fastestRecentSync.Ticks / 2, limit.Ticks));
        return pause < TimeSpan.FromMilliseconds(1) ? TimeSpan.Zero : pause;
    }
}
