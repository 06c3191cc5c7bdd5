namespace Quorleans.Hosting;

/// <summary>Notices that new work of the thread pool waits behind a long queue, as in a peak of the application. Thread-safe.</summary>
/// <remarks>
/// The pool has no priorities, and a grain call passes its queue several times. So the store avoids both meanwhile (decision 0079).
/// A blocked pool is not congested: its process serves no client through a gateway, and should lose its leaderships.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="queue">Adds an item to the end of the pool's queue.</param>
/// <param name="completed">Returns the number of items that the pool has completed.</param>
internal sealed class PoolCongestion(TimeProvider time, Action<IThreadPoolWorkItem> queue, Func<long> completed) : IThreadPoolWorkItem
{
    // A pause of the garbage collector delays a probe, too, but few items are ahead of it then.
    private const int LongQueue = 1000;

    // An election timeout is about three times as long.
    private static readonly TimeSpan LongWait = TimeSpan.FromMilliseconds(100);

    // A peak moves in waves between the silos, so one pool may be empty for seconds while grain calls still wait.
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private readonly long _began = time.GetTimestamp();
    private long _looksAtTicks;
    private TimeSpan _endsAt;
    private (TimeSpan QueuedAt, long Completed)? _probe;
    private volatile bool _isPresent;

    /// <summary>The state of the process's pool.</summary>
    public static PoolCongestion OfProcess { get; } = new(
        TimeProvider.System, static probe => ThreadPool.UnsafeQueueUserWorkItem(probe, preferLocal: false),
        static () => ThreadPool.CompletedWorkItemCount);

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>Whether the pool is congested, or recently was. It has no timer: these calls send the probes.</summary>
    public bool IsPresent()
    {
        TimeSpan now = Now;
        if (now.Ticks < Volatile.Read(ref _looksAtTicks)) return _isPresent;
        lock (_lock)
        {
            Volatile.Write(ref _looksAtTicks, (now + (LongWait / 4)).Ticks);
            Judge(now);
            if (_probe is not null) return _isPresent;
            _probe = (now, completed());
        }

        queue(this);
        return _isPresent;
    }

    /// <summary>Called when the pool has reached the probe.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            Judge(Now);
            _probe = null;
        }
    }

    private void Judge(TimeSpan now)
    {
        if (_probe is var (queuedAt, before) && now - queuedAt >= LongWait && completed() - before >= LongQueue) _endsAt = now + Aftermath;
        _isPresent = now < _endsAt;
    }
}
