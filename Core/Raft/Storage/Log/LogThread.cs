using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>The executor for production: a thread for batches, and another one that exists only while segments are prepared or deleted.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogThread : ILogExecutor, IDisposable
{
    private readonly Thread _thread;
    private readonly WakeSignal _ready = new(); // posted for each batch, and at the end
    private readonly object _asideLock = new();
    private readonly Queue<LogWork> _aside = new();
    private readonly string _name;
    private LogWork? _work;
    private bool _isAsideRunning;
    private volatile bool _disposed;

    /// <summary>Starts the thread.</summary>
    /// <param name="name">The node's name, for debuggers.</param>
    public LogThread(string name)
    {
        _name = name;
        _thread = new Thread(Loop) { IsBackground = true, Name = $"log {name}" };
        _thread.Start();
    }

    /// <inheritdoc/>
    public void Execute(LogWork work)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        Invariant.Check(Interlocked.CompareExchange(ref _work, work, null) is null, "Two batches of one log were in flight.");
        _ready.Post();
    }

    /// <inheritdoc/>
    public void ExecuteAside(LogWork work)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        lock (_asideLock)
        {
            _aside.Enqueue(work);
            if (_isAsideRunning) return;
            _isAsideRunning = true;
        }

        Start($"log {_name} aside", Aside);
    }

    /// <summary>Runs work on a thread of its own. If the system has no more threads, a thread of the pool does it: the work must be done in any case.</summary>
    /// <param name="name">The thread's name, for debuggers.</param>
    /// <param name="work">The work.</param>
    internal static void Start(string name, Action work) => Start(work, () => new Thread(() => work()) { IsBackground = true, Name = name }.Start());

    internal static void Start(Action work, Action start)
    {
        try
        {
            start();
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
        }
    }

    /// <summary>Finishes the current work and ends the threads. Dispose the log afterwards.</summary>
    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        _ready.Post();
        _thread.Join();
        lock (_asideLock)
            while (_isAsideRunning) Monitor.Wait(_asideLock);
    }

    private void Loop()
    {
        while (Next() is { } work)
        {
            work.Run();
            work.Complete();
        }
    }

    /// <summary>Waits for the next batch. Returns null after <see cref="Dispose"/>.</summary>
    private LogWork? Next()
    {
        _ready.Wait();
        return Atomic.Take(ref _work);
    }

    private void Aside()
    {
        while (true)
        {
            LogWork? work;
            lock (_asideLock)
            {
                if (!_aside.TryDequeue(out work))
                {
                    _isAsideRunning = false;
                    Monitor.PulseAll(_asideLock);
                    return;
                }
            }

            work.Run();
            work.Complete();
        }
    }
}
