namespace Quorleans.Clerk;

/// <summary>
/// One timer for all Clerks of a process. Separate timers would fire several times a second, mostly to find that an answer has arrived, and each time the runtime checks
/// all timers that are due soon. With thousands of Clerks that would cost more than their calls. Thread-safe.
/// </summary>
internal sealed class WakeUps : IDisposable
{
    private readonly Lock _lock = new();
    private readonly PriorityQueue<ISleeper, long> _sleepers = new();
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private long _firesAt = long.MaxValue;

    private WakeUps(TimeProvider time)
    {
        _time = time;
        using (ExecutionContext.SuppressFlow())
            _timer = time.CreateTimer(static wakeUps => ((WakeUps)wakeUps!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private static WakeUps Shared { get; } = new(TimeProvider.System);

    /// <summary>Returns the instance for a clock. Every user must call <see cref="Dispose"/>.</summary>
    public static WakeUps Of(TimeProvider time) => time == TimeProvider.System ? Shared : new WakeUps(time);

    /// <summary>The number of requested times that have not come.</summary>
    public int Count
    {
        get
        {
            lock (_lock) return _sleepers.Count;
        }
    }

    /// <summary>Requests one call at a given time. Earlier requests remain.</summary>
    /// <param name="sleeper">The object to call.</param>
    /// <param name="at">The time, a timestamp of the clock.</param>
    public void Ask(ISleeper sleeper, long at)
    {
        lock (_lock)
        {
            _sleepers.Enqueue(sleeper, at);
            SetTimer();
        }
    }

    /// <summary>Stops the timer, unless it is shared.</summary>
    public void Dispose()
    {
        if (this != Shared) _timer.Dispose();
    }

    private void OnTimer()
    {
        List<(ISleeper, long)> due = [];
        lock (_lock)
        {
            _firesAt = long.MaxValue;
            long now = _time.GetTimestamp();
            while (_sleepers.TryPeek(out ISleeper? sleeper, out long at) && at <= now)
            {
                due.Add((sleeper, at));
                _sleepers.Dequeue();
            }

            SetTimer();
        }

        foreach ((ISleeper sleeper, long at) in due) sleeper.OnWake(at);
    }

    private void SetTimer()
    {
        if (!_sleepers.TryPeek(out _, out long at) || at >= _firesAt) return;
        _firesAt = at;
        // Timers count whole milliseconds. Round up, because a timer that fires too early would only be set again.
        double ms = Math.Ceiling((at - _time.GetTimestamp()) * 1000.0 / _time.TimestampFrequency);
        _timer.Change(TimeSpan.FromMilliseconds(Math.Max(0, ms)), Timeout.InfiniteTimeSpan);
    }
}
