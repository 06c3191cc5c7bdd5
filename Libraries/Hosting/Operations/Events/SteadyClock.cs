namespace Quorleans.Hosting;

/// <summary>Milliseconds since 1970 that do not jump when the wall clock is set. The durations in events are measured with it.</summary>
internal sealed class SteadyClock(TimeProvider time)
{
    private const long ToleranceMs = 100;
    private readonly long _startMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private readonly long _start = time.GetTimestamp();
    private long _offsetMs;

    /// <summary>The steady time.</summary>
    public long NowMs => _startMs + (long)time.GetElapsedTime(_start).TotalMilliseconds;

    /// <summary>The wall clock.</summary>
    public long WallMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Converts a steady time to the wall clock as it is set now.</summary>
    public long ToWallMs(long steadyMs)
    {
        // The two clocks are not read at the same instant. That noise must not reorder events.
        long offsetMs = WallMs - NowMs;
        if (Math.Abs(offsetMs - Volatile.Read(ref _offsetMs)) > ToleranceMs) Volatile.Write(ref _offsetMs, offsetMs);
        return steadyMs + Volatile.Read(ref _offsetMs);
    }
}
