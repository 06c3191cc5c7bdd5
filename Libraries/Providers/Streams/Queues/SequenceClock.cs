namespace Quorleans.Providers.Streams.Queues;

/// <summary>Proposes the sequence numbers of one writer of a queue: microseconds since 1970, or more if the queue is ahead.</summary>
/// <remarks>
/// An append succeeds if its numbers are above the queue's tail. With a counter, concurrent writers would always collide; with times they
/// collide only if one overtakes another. A restored cluster does not repeat the numbers of lost records either, so a token that is newer
/// than the backup skips no new record. Thread-safe.
/// </remarks>
internal sealed class SequenceClock(TimeProvider time)
{
    private const long Second = 1_000_000, FirstLead = 500;
    private readonly Lock _lock = new();
    private long _last;
    private long _offset;
    private long _offsetUntil;

    /// <summary>The sequence number of a time.</summary>
    public static long At(DateTimeOffset time) => (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Takes consecutive numbers above all earlier ones. So an attempt that arrives late cannot follow a later one.</summary>
    /// <param name="count">How many.</param>
    /// <param name="collisions">The failed attempts with these records. A writer far from the leader needs a lead to win.</param>
    /// <returns>The first.</returns>
    public long Take(int count, int collisions)
    {
        long now = At(time.GetUtcNow());
        long lead = collisions < 2 ? 0 : Math.Min(FirstLead << Math.Min(collisions - 2, 20), Second);
        lock (_lock)
        {
            long first = Math.Max(_last + 1, now + (now < _offsetUntil ? _offset : 0) + lead);
            _last = first + count - 1;
            return first;
        }
    }

    /// <summary>Makes all later numbers higher than one of another writer.</summary>
    public void Pass(long number)
    {
        lock (_lock) _last = Math.Max(_last, number);
    }

    /// <summary>Learns the tail after a collision, and follows a faster clock for a while.</summary>
    public void Observe(long tail)
    {
        long now = At(time.GetUtcNow());
        lock (_lock) (_last, _offset, _offsetUntil) = (Math.Max(_last, tail), Math.Max(0, tail - now), now + Second);
    }
}
