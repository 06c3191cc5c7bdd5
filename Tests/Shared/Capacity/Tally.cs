namespace Quorleans.Tests.Shared.Capacity;

/// <summary>Counts finished operations of many threads, and notes the longest time without one.</summary>
internal sealed class Tally
{
    private long _count, _last = Environment.TickCount64, _longestGap;

    public long Count => Volatile.Read(ref _count);

    public TimeSpan LongestGap => TimeSpan.FromMilliseconds(Volatile.Read(ref _longestGap));

    public void Add(int count)
    {
        Interlocked.Add(ref _count, count);
        long now = Environment.TickCount64, gap = now - Interlocked.Exchange(ref _last, now);
        if (gap > _longestGap) Volatile.Write(ref _longestGap, gap);
    }
}
