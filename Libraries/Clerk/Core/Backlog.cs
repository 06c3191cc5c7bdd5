namespace Quorleans.Clerk;

/// <summary>Decides whether a lane gets more work than its group answers, and which operations it then refuses. It has no clock.</summary>
/// <remarks>
/// A rate does not predict the next ten seconds: code is compiled, a disk stalls, a burst ends. So a lane refuses nothing until it has
/// proof of an overload: an operation has missed its deadline although the group kept answering (decision 0078).
/// <code>
///        an operation expires, and the group has worked on the queue for half a timeout
/// normal ─────────────────────────────────────────────────────────────────────────────▶ overloaded
///        ◀─────────────────────────────────────────────────────────────────────────────
///        an operation finds the queue empty, and none was refused for a tenth of a timeout
/// </code>
/// </remarks>
/// <param name="timeoutMs">The timeout of an operation.</param>
/// <param name="leastWeight">The weight that may always wait. On a slow disk, a full batch takes as long as a small one.</param>
internal sealed class Backlog(int timeoutMs, long leastWeight)
{
    // By default, a batch is full with 512 operations or with 256 KiB.
    private const int BytesForAnOperation = 512;
    private const long Never = long.MaxValue;

    private long _answeredMs = long.MinValue / 2;
    private long _refusedMs;

    // Since this time, the queue has not been empty, and the group has answered without a long pause.
    private long _saturatedSinceMs = Never;

    // The recently answered work, and the time that it took. Idle time is left out.
    private double _answeredWeight, _busyMs;

    /// <summary>Whether the lane refuses excess operations.</summary>
    public bool IsOverloaded { get; private set; }

    private int TargetWaitMs => timeoutMs / 10;

    private int HalfTimeoutMs => timeoutMs / 2;

    /// <summary>The share of an operation in the work of a queue.</summary>
    public static long WeightOf(ClerkOperation operation) => BytesForAnOperation + (long)operation.Bytes;

    /// <summary>Records that a new operation finds the queue empty.</summary>
    public void OnEmpty(long nowMs)
    {
        _saturatedSinceMs = Never;
        if (nowMs - _refusedMs >= TargetWaitMs) IsOverloaded = false;
    }

    /// <summary>Records that the leader has answered a batch.</summary>
    public void OnAnswered(long weight, long sentMs, long nowMs)
    {
        // A queue that has grown in an outage says nothing about the load.
        if (_saturatedSinceMs == Never || nowMs - _answeredMs >= HalfTimeoutMs) _saturatedSinceMs = nowMs;
        _answeredWeight += weight;
        _busyMs += nowMs - Math.Max(sentMs, _answeredMs);
        _answeredMs = nowMs;
        if (_busyMs <= 2 * TargetWaitMs) return;
        _answeredWeight /= 2;
        _busyMs /= 2;
    }

    /// <summary>Records that an operation has missed its deadline in the queue, or in flight.</summary>
    public void OnExpired(long nowMs)
    {
        bool isAnswering = nowMs - _answeredMs < HalfTimeoutMs;
        if (!isAnswering || nowMs - _saturatedSinceMs < HalfTimeoutMs) return;
        IsOverloaded = true;
        _refusedMs = nowMs;
    }

    /// <summary>Whether a new operation may join the queue. In an overload, it holds the work of a tenth of a timeout.</summary>
    public bool TryAdmit(long queuedWeight, long nowMs)
    {
        if (!IsOverloaded) return true;
        double answeredInTarget = _answeredWeight / Math.Max(1, _busyMs) * TargetWaitMs;
        if (queuedWeight < Math.Max(leastWeight, answeredInTarget)) return true;
        _refusedMs = nowMs;
        return false;
    }

    /// <summary>The time that an operation must have left to be sent in an overload. With less, it would expire in flight.</summary>
    public long LeastTimeLeftMs(long latencyMs) => Math.Clamp(2 * latencyMs, TargetWaitMs / 2, HalfTimeoutMs);
}
