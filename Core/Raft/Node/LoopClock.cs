namespace Quorleans.Raft.Node;

/// <summary>Counts a node's ticks by a monotonic clock, and computes how long the loop's thread may sleep.</summary>
/// <param name="tick">The duration of a tick.</param>
/// <param name="time">The clock.</param>
internal sealed class LoopClock(TimeSpan tick, TimeProvider time)
{
    private readonly long _tick = (long)(tick.TotalSeconds * time.TimestampFrequency);
    private long _last = time.GetTimestamp();
    private long _next = time.GetTimestamp();
    private long _wokeAt = time.GetTimestamp();
    private long _wakesAt = time.GetTimestamp();
    private int _lateTicks;

    internal CpuWaits CpuWaits { get; } = new();

    /// <summary>
    /// The ticks by which the loop's thread sleeps beyond the next planned tick. A turn on another thread may plan an earlier tick, and
    /// does not wake that thread. Such a delay is no stall.
    /// </summary>
    internal int OversleptTicks { get; private set; }

    /// <summary>Whether <see cref="TakeTicks"/> would return any.</summary>
    internal bool HasTicks => time.GetTimestamp() - _last >= _tick;

    /// <summary>The number of ticks since the last call.</summary>
    /// <param name="now">The current timestamp.</param>
    internal int TakeTicks(long now)
    {
        long ticks = Math.Max(0, (now - _last) / _tick);
        _last += ticks * _tick;
        return (int)Math.Min(ticks, int.MaxValue);
    }

    /// <summary>Called whenever the loop's thread wakes, also without work. So a follower that sleeps for long notices a stall.</summary>
    /// <param name="longestSleepMs">The longest time for which the thread sleeps.</param>
    internal void NoteWakeUp(int longestSleepMs)
    {
        long now = time.GetTimestamp();
        long lateTicks = (now - _wokeAt - (longestSleepMs * time.TimestampFrequency / 1000)) / _tick;
        _wokeAt = now;
        if (lateTicks > Volatile.Read(ref _lateTicks)) Volatile.Write(ref _lateTicks, (int)Math.Min(lateTicks, int.MaxValue));
    }

    /// <summary>Called before the loop's thread sleeps.</summary>
    internal void NoteSleep(int ms) => Volatile.Write(ref _wakesAt, time.GetTimestamp() + (ms * time.TimestampFrequency / 1000));

    /// <summary>The longest delay of a wake-up since the last call.</summary>
    internal int TakeLateTicks() => Interlocked.Exchange(ref _lateTicks, 0);

    /// <summary>Sets the next time at which the loop must run: a number of ticks after the last one.</summary>
    internal void Sleep(int ticks)
    {
        long next = _last + (ticks * _tick);
        Volatile.Write(ref _next, next);
        OversleptTicks = (int)Math.Max(0, (Volatile.Read(ref _wakesAt) - next) / _tick);
    }

    /// <summary>The time until the loop must run, in whole milliseconds; 0 if it is due.</summary>
    internal int MillisecondsLeft
    {
        get
        {
            long left = Volatile.Read(ref _next) - time.GetTimestamp();
            return left <= 0 ? 0 : (int)Math.Min(int.MaxValue, left * 1000 / time.TimestampFrequency + 1);
        }
    }
}
