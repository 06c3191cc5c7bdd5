using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quorleans.Grains.Raft;

/// <summary>Continues the methods that await it on the thread pool, in their order. It does not switch threads without need.</summary>
/// <remarks>
/// Orleans takes an object for each call from an unbounded pool of the calling thread, and returns it to that of the thread that gets the
/// response. So each call from a thread that never gets one, such as the log's, would leak that object.
/// </remarks>
internal sealed class PoolQueue : ICriticalNotifyCompletion, IThreadPoolWorkItem
{
    private readonly Queue<Action> _waiting = new();
    private volatile bool _isRunning;

    /// <summary>Whether the caller may continue at once.</summary>
    public bool IsCompleted => !_isRunning && Thread.CurrentThread.IsThreadPoolThread;

    /// <summary>Lets a method await this queue.</summary>
    public PoolQueue GetAwaiter() => this;

    /// <summary>Ends the wait.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "The await pattern needs an instance method.")]
    public void GetResult()
    {
    }

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

    /// <inheritdoc/>
    public void UnsafeOnCompleted(Action continuation)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(continuation);
            if (_isRunning) return;
            _isRunning = true;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (true)
        {
            Action? next;
            lock (_waiting)
            {
                if (!(_isRunning = _waiting.TryDequeue(out next))) return;
            }

            next!();
        }
    }
}
