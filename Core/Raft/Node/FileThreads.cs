using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Threads for file I/O, started on demand up to a maximum. A thread without work ends after <see cref="Linger"/>.</summary>
internal sealed class FileThreads(string name, int maximum) : IDisposable
{
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(5);
    private readonly object _lock = new();
    private readonly Queue<Action> _work = new();
    private int _threads;
    private int _idle;
    private bool _disposed;

    /// <summary>
    /// Runs work on one of the threads. After <see cref="Dispose"/> the work is dropped, because nothing may touch the files of a stopped node.
    /// </summary>
    internal void Run(Action work)
    {
        lock (_lock)
        {
            if (_disposed) return;
            _work.Enqueue(work);
            Monitor.Pulse(_lock);
            if (_idle >= _work.Count || _threads == maximum) return;
            _threads++;
        }

        LogThread.Start(name, Work);
    }

    /// <summary>Drops work that has not begun, and waits for work in progress.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            _work.Clear();
            Monitor.PulseAll(_lock);
            while (_threads > 0) Monitor.Wait(_lock);
        }
    }

    private void Work()
    {
        while (Next() is { } work) work();
    }

    /// <summary>Waits for work. Returns null if the thread must end.</summary>
    private Action? Next()
    {
        lock (_lock)
        {
            while (true)
            {
                if (_work.TryDequeue(out Action? work)) return work;
                _idle++;
                bool pulsed = !_disposed && Monitor.Wait(_lock, Linger);
                _idle--;
                if (pulsed || _work.Count > 0) continue;
                _threads--;
                Monitor.PulseAll(_lock);
                return null;
            }
        }
    }
}
