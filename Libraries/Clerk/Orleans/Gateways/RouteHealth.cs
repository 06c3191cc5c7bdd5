namespace Quorleans.Clerk;

/// <summary>Records whether calls over one route to one node are answered. Pure: callers pass the time.</summary>
internal sealed class RouteHealth
{
    // Twice the time after which the Clerk suspects a leader, and half of that after which it resends: when it resends, the route is known to be silent.
    private const int SilentAfterMs = 300;
    private const int AvoidMs = 1_000;

    // Answers may be lost for good although the network has recovered, so a silent route is tried again. This is rare, because the call may hang.
    private const int TryAgainMs = 5_000;

    private int _open;
    private long _lostMs = long.MinValue;
    private long _provenMs = long.MinValue;
    private long _waitsSinceMs;
    private long _avoidUntilMs = long.MinValue;
    private long _takenMs = long.MinValue / 2;

    /// <summary>Whether the route can be used.</summary>
    public bool IsGood(long nowMs)
    {
        if (nowMs < _avoidUntilMs) return false;
        return _open == 0 || nowMs - _waitsSinceMs < SilentAfterMs || nowMs - _takenMs >= TryAgainMs;
    }

    /// <summary>Records that a call was sent.</summary>
    public void Take(long nowMs)
    {
        if (_open++ == 0) _waitsSinceMs = nowMs;
        _takenMs = nowMs;
    }

    /// <summary>Records that a call was answered, with any answer.</summary>
    /// <param name="sentMs">The time when it was sent.</param>
    /// <param name="nowMs">The current time.</param>
    public void Answered(long sentMs, long nowMs)
    {
        End(sentMs);
        _waitsSinceMs = nowMs;
        if (sentMs > _provenMs) _provenMs = sentMs;
        _avoidUntilMs = long.MinValue;
    }

    /// <summary>Records that a call failed without an answer.</summary>
    /// <param name="sentMs">The time when it was sent.</param>
    /// <param name="nowMs">The current time.</param>
    public void Failed(long sentMs, long nowMs)
    {
        End(sentMs);
        // Orleans reports a call that was lost with its silo half a minute later. Ignore it if the route has answered other calls since.
        if (sentMs < _provenMs) return;
        _avoidUntilMs = nowMs + AvoidMs;
    }

    /// <summary>Records that the connection broke. Its pending calls are lost.</summary>
    public void Lost(long nowMs) => (_open, _lostMs) = (0, nowMs);

    private void End(long sentMs)
    {
        if (_open > 0 && sentMs >= _lostMs) _open--;
    }
}
