namespace Quorleans;

/// <summary>
/// Estimates the time that requests spend in queues: the usual round trip, less the shortest recent one. Distance and a steadily slow disk
/// are in both, so they do not count. Not thread-safe.
/// </summary>
/// <remarks>Where requests queue, a further small one would only join the queue. It can as well wait, and grow (decision 0069).</remarks>
internal sealed class RoundTrips
{
    // One slow answer, as after a collection or an election, must not look like a queue.
    private const double Weight = 1.0 / 8, LargestStepMs = 20;

    // The shortest one is forgotten slowly, because the way may have become longer.
    private const double Forgetting = 1.0 / 1024;
    private double _usualMs, _shortestMs = double.MaxValue;

    public int QueuedMs => (int)Math.Max(0, _usualMs - _shortestMs);

    public void Add(double ms)
    {
        _usualMs += Weight * Math.Min(ms - _usualMs, _usualMs + LargestStepMs);
        _shortestMs = Math.Min(ms, _shortestMs + (Forgetting * QueuedMs));
    }
}
