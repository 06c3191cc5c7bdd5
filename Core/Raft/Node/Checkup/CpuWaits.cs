namespace Quorleans.Raft.Node;

/// <summary>
/// Detects a lack of CPU time: the loop's thread then wakes late, again and again. Other programs and a container's limit have the same
/// effect. Only that thread adds; any thread may read.
/// </summary>
internal sealed class CpuWaits
{
    // A pause of the whole process delays only one wake-up.
    private const int LeastLateWakeUps = 5;

    // Well above the resolution of timers.
    private static readonly TimeSpan LeastDelay = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(20);

    private TimeSpan _elapsed;
    private TimeSpan _lost;
    private int _lateWakeUps;
    private int _percentBefore;
    private volatile int _percent;

    /// <summary>The share of the last period, or of the current one if that is worse, in which the thread waited for a CPU.</summary>
    public int Percent => _percent;

    /// <summary>Records one sleep.</summary>
    /// <param name="planned">The time for which the thread has asked.</param>
    /// <param name="actual">The time until it ran again, without the pauses of the garbage collector.</param>
    public void Add(TimeSpan planned, TimeSpan actual)
    {
        TimeSpan delay = actual - planned;
        _elapsed += actual;
        if (delay >= LeastDelay)
        {
            _lateWakeUps++;
            _lost += delay < LongestDelay ? delay : LongestDelay;
        }

        int current = _lateWakeUps < LeastLateWakeUps ? 0 : Math.Min(100, (int)(100 * _lost / Period));
        _percent = Math.Max(_percentBefore, current);
        if (_elapsed < Period) return;

        _percentBefore = current;
        _elapsed = _lost = TimeSpan.Zero;
        _lateWakeUps = 0;
    }
}
