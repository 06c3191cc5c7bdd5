namespace Quorleans.KeyValue.Handoff;

/// <summary>
/// Decides from the durations of clients' batches on a node whether they suffer from a move. They suffer if their batches take a tenth
/// longer than before the move, and if that costs them together a twentieth of the time. So a rare request does not slow a copy down.
/// Deterministic. Not thread-safe.
/// </summary>
internal sealed class ClientStrain
{
    /// <summary>The time for which a copy spares clients after they have suffered, in milliseconds.</summary>
    public const int SpareMs = 2000;

    private const int WindowMs = 100;
    private const double Tolerance = 1.1, LeastLostShare = 0.05;

    // The weight of a window in the usual duration.
    private const double Weight = 0.25;

    private (long AtMs, long Batches, double WaitedMs)? _last;
    private long _sufferedAtMs = MoveWork.Never;
    private double _usualMs;
    private bool _wasMoving;

    /// <summary>Takes the node's sums since its start.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="batches">The number of clients' batches that it has answered.</param>
    /// <param name="waitedMs">The sum of their durations.</param>
    /// <param name="isMoving">Whether any shard is moving.</param>
    /// <returns>The milliseconds for which copies should still spare the clients; 0 if they do not suffer.</returns>
    public int Sample(long nowMs, long batches, double waitedMs, bool isMoving)
    {
        _last ??= (nowMs, batches, waitedMs);
        long windowMs = nowMs - _last.Value.AtMs;
        if (windowMs >= WindowMs)
        {
            Judge(nowMs, windowMs, batches - _last.Value.Batches, waitedMs - _last.Value.WaitedMs);
            (_last, _wasMoving) = ((nowMs, batches, waitedMs), false);
        }

        _wasMoving |= isMoving;
        return (int)Math.Max(0, _sufferedAtMs + SpareMs - nowMs);
    }

    private void Judge(long nowMs, long windowMs, long batches, double waitedMs)
    {
        if (batches <= 0) return;

        // Before a move all waiting counts, so a copy begins gently beside busy clients.
        double lostMs = _wasMoving ? waitedMs - (batches * _usualMs) : waitedMs;
        bool isSlower = !_wasMoving || waitedMs > batches * _usualMs * Tolerance;
        if (isSlower && lostMs >= windowMs * LeastLostShare) _sufferedAtMs = nowMs;

        // A move can only lower the usual duration. A stall before it counts little, or it would hide the clients' suffering.
        double meanMs = waitedMs / batches;
        if (_usualMs > 0) _usualMs += Weight * (Math.Min(meanMs, _usualMs * (_wasMoving ? 1 : 2)) - _usualMs);
        else if (!_wasMoving) _usualMs = meanMs;
    }
}
