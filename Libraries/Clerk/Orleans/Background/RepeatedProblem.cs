namespace Quorleans;

/// <summary>Decides when a lasting problem is logged again: after a minute, then after twice as long each time, up to an hour.</summary>
/// <param name="leastGap">The shortest time between two messages. It limits a problem whose description changes all the time.</param>
/// <param name="time">The clock.</param>
internal sealed class RepeatedProblem(TimeSpan leastGap, TimeProvider time)
{
    private static readonly TimeSpan FirstGap = TimeSpan.FromMinutes(1), LongestGap = TimeSpan.FromHours(1);
    private string? _logged;
    private long _loggedAt;
    private TimeSpan _gap;

    /// <summary>Returns whether to log the problem now. Not thread-safe.</summary>
    /// <param name="problem">Its description. A new one is logged early.</param>
    public bool IsDue(string problem)
    {
        bool isSame = problem == _logged;
        if (_logged is not null && time.GetElapsedTime(_loggedAt) < (isSame ? _gap : leastGap)) return false;
        _gap = !isSame ? FirstGap : _gap * 2 < LongestGap ? _gap * 2 : LongestGap;
        (_logged, _loggedAt) = (problem, time.GetTimestamp());
        return true;
    }

    /// <summary>Records that the problem has ended.</summary>
    /// <returns>Whether it was logged.</returns>
    public bool End()
    {
        bool wasLogged = _logged is not null;
        _logged = null;
        return wasLogged;
    }
}
