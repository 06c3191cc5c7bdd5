namespace Quorleans.Providers;

/// <summary>Lets the first hundred events of each minute pass, and counts the others. Thread-safe.</summary>
internal sealed class MinuteLimit(TimeProvider time)
{
    /// <summary>The events that pass in a minute.</summary>
    public const int Most = 100;

    private readonly Lock _lock = new();
    private long _began, _count;

    /// <summary>Counts an event.</summary>
    /// <param name="leftOut">For the first event of a minute: how many did not pass in the previous one. Otherwise 0.</param>
    /// <returns>Whether it passes.</returns>
    public bool TryPass(out long leftOut)
    {
        leftOut = 0;
        lock (_lock)
        {
            if (_count == 0 || time.GetElapsedTime(_began) >= TimeSpan.FromMinutes(1))
                (leftOut, _began, _count) = (Math.Max(0, _count - Most), time.GetTimestamp(), 0);
            return ++_count <= Most;
        }
    }
}
