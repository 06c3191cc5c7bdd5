using System.Diagnostics;

namespace Quorleans.Hosting.Shedding;

/// <summary>Measures how long a work item waits in the thread pool's global queue. It takes one measurement at a time.</summary>
internal sealed class PoolProbe
{
    private long _queuedAt;

    /// <summary>The time since the last measurement began.</summary>
    public long ElapsedMs => (long)Stopwatch.GetElapsedTime(_queuedAt).TotalMilliseconds;

    /// <summary>Returns the wait in milliseconds.</summary>
    public Task<long> MeasureAsync()
    {
        TaskCompletionSource<long> done = new();
        _queuedAt = Stopwatch.GetTimestamp();
        ThreadPool.UnsafeQueueUserWorkItem(result => result.SetResult(ElapsedMs), done, preferLocal: false);
        return done.Task;
    }
}
