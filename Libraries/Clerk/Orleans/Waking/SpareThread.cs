namespace Quorleans.Clerk;

/// <summary>Runs the work of a process's Clerks while the thread pool is congested. The thread exists only while it gets work.</summary>
/// <remarks>Its queue is short: a Clerk adds one flush at a time, and the effects of its few attempts in flight.</remarks>
internal static class SpareThread
{
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(5);
    private static readonly Queue<IThreadPoolWorkItem> Waiting = new();
    private static bool s_isRunning;

    /// <summary>Runs an item after those that were added earlier.</summary>
    public static void Queue(IThreadPoolWorkItem item)
    {
        lock (Waiting)
        {
            if (s_isRunning || (s_isRunning = DirectConnection.TryStartThread("clerks", Run)))
            {
                Waiting.Enqueue(item);
                Monitor.Pulse(Waiting);
                return;
            }
        }

        ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
    }

    private static void Run()
    {
        while (Next() is { } item) item.Execute();
    }

    private static IThreadPoolWorkItem? Next()
    {
        lock (Waiting)
        {
            if (Waiting.Count == 0) Monitor.Wait(Waiting, Linger);
            s_isRunning = Waiting.TryDequeue(out IThreadPoolWorkItem? item);
            return item;
        }
    }
}
