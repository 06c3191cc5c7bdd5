namespace Quorleans;

/// <summary>
/// Estimates the time that requests spend in queues: the usual round trip, less the shortest recent one. Distance and a steadily slow disk
/// lengthen both round trips, so they do not count. Not thread-safe.
/// </summary>
/// <remarks>
/// If requests queue, a further small request would only join the queue. So its sender holds it back and adds later operations to it;
/// see <see cref="BatchingDelays"/>.
/// </remarks>
internal sealed class RoundTrips
{
    // One slow answer, as after a collection or an election, must not look like a queue.
    private const double Weight = 1.0 / 8, LargestStepMs = 20;

    // The shortest round trip is forgotten slowly, because the route or the disk may have become slower for good.
    private const double Forgetting = 1.0 / 1024;
    private double _usualMs, _shortestMs = double.MaxValue;

    public int QueuedMs => (int)Math.Max(0, _usualMs - _shortestMs);

    public void Add(double ms)
    {
        _usualMs += Weight * Math.Min(ms - _usualMs, _usualMs + LargestStepMs);
        _shortestMs = Math.Min(ms, _shortestMs + (Forgetting * QueuedMs));
    }
}
