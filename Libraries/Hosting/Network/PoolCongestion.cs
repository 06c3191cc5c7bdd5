namespace Quorleans.Hosting;

/// <summary>
/// Estimates how long a grain call may currently wait in this process's thread pool, which has no priorities. Raft and the Clerk extend
/// their timeouts by that time (decision 0083). It has no timer: its readers send the probes. Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="queue">Adds an item to the end of the pool's queue.</param>
/// <param name="count">Returns the numbers of the items that wait in the pool, and of those that it has completed.</param>
internal sealed class PoolCongestion(TimeProvider time, Action<IThreadPoolWorkItem> queue, Func<(long Waiting, long Completed)> count)
    : IThreadPoolWorkItem
{
    /// <summary>The longest extension. Orleans gives up a call after this time by default.</summary>
    public const int LongestExtensionMs = 30_000;

    // A call and its response pass the pools about this often, in sockets, pipes and the activation.
    private const int Passes = 16;

    // A probe would wake an idle pool. A blocked pool completes nothing, and its node should give up its leaderships.
    private const int LeastWaiting = 32, LeastCompleted = 100;
    private const int LookIntervalMs = 25, LongWaitMs = 50;

    private readonly Lock _lock = new();
    private readonly long _began = time.GetTimestamp();
    private long _looksAtMs;
    private long _extendsUntilMs;
    private (long QueuedAtMs, long Completed)? _probe;

    /// <summary>The state of the process's pool.</summary>
    public static PoolCongestion OfProcess { get; } = new(
        TimeProvider.System, static probe => ThreadPool.UnsafeQueueUserWorkItem(probe, preferLocal: false),
        static () => (ThreadPool.PendingWorkItemCount, ThreadPool.CompletedWorkItemCount));

    private long NowMs => (long)time.GetElapsedTime(_began).TotalMilliseconds;

    /// <summary>Returns the extension. It shrinks as time passes, because the calls that were delayed arrive within it.</summary>
    public long ReadExtensionMs()
    {
        long nowMs = NowMs;
        if (nowMs >= Volatile.Read(ref _looksAtMs) && Look(nowMs)) queue(this);
        return Math.Max(0, Volatile.Read(ref _extendsUntilMs) - nowMs);
    }

    /// <summary>Called when the pool has reached the probe.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            Judge(NowMs, count().Completed);
            _probe = null;
        }
    }

    /// <returns>Whether the caller must queue a new probe.</returns>
    private bool Look(long nowMs)
    {
        lock (_lock)
        {
            Volatile.Write(ref _looksAtMs, nowMs + LookIntervalMs);
            (long waiting, long completed) = count();
            Judge(nowMs, completed);
            if (_probe is not null || waiting < LeastWaiting) return false;
            _probe = (nowMs, completed);
            return true;
        }
    }

    private void Judge(long nowMs, long completed)
    {
        if (_probe is not var (queuedAtMs, completedBefore)) return;
        long waitMs = nowMs - queuedAtMs;
        if (waitMs < LongWaitMs || completed - completedBefore < LeastCompleted) return;
        long untilMs = nowMs + Math.Min(Passes * waitMs, LongestExtensionMs);
        Volatile.Write(ref _extendsUntilMs, Math.Max(_extendsUntilMs, untilMs));
    }
}
