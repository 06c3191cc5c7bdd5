namespace Quorleans.Raft.Node;

/// <summary>
/// Runs a node's loop. Usually a thread of the pool that is already awake runs it, because waking another thread takes longer than most turns. This
/// class also has a thread of its own. That thread counts the ticks, and runs the loop if no pool thread has started it, because the application may
/// have blocked them all.
/// </summary>
internal sealed class LoopThread : IDisposable, IThreadPoolWorkItem
{
    internal const int MaximumSleepMs = 50; // well below an election timeout
    private const int BusyMs = 10;
    private readonly Thread _thread;
    private readonly object _ready = new(); // a monitor, because a SemaphoreSlim spins before it waits
    private IThreadPoolWorkItem? _work;
    private LoopClock? _clock;
    private Action? _wake;
    private bool _disposed;

    // Whether this thread is delivering received messages, where the answers to them are completed, and whose loop it runs afterwards.
    [ThreadStatic] private static bool _delivers;
    [ThreadStatic] private static bool _answersOnLoop;
    [ThreadStatic] private static LoopThread? _next;

    /// <summary>Whether the loop completes the answers to the requests that this thread is delivering.</summary>
    internal static bool AnswersOnLoop => _answersOnLoop;

    internal LoopThread(string name)
    {
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    internal LoopClock StartClock(TimeSpan tick, Action wake)
    {
        lock (_ready)
        {
            (_clock, _wake) = (new LoopClock(tick, TimeProvider.System), wake);
            Monitor.Pulse(_ready);
            return _clock;
        }
    }

    /// <summary>Schedules the loop on the first free thread.</summary>
    internal void Schedule(IThreadPoolWorkItem loop)
    {
        Volatile.Write(ref _work, loop);
        // While this thread handles a tick, it runs the loop itself right afterwards.
        if (Thread.CurrentThread == _thread) return;
        if (_delivers && _next is null) _next = this;
        else ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>
    /// Calls <paramref name="deliver"/>, then runs the loop that it has scheduled. It runs the loop only briefly, because the thread must receive more
    /// messages, on which the loop may depend.
    /// </summary>
    internal static void Deliver<T>(Action<T> deliver, T argument, bool answersOnLoop)
    {
        LoopThread? next;
        bool isOuter = !_delivers, outer = _answersOnLoop;
        (_delivers, _answersOnLoop) = (true, answersOnLoop);
        try
        {
            deliver(argument);
        }
        finally
        {
            next = isOuter ? _next : null;
            _answersOnLoop = outer;
            if (isOuter) (_delivers, _next) = (false, null);
        }

        if (next is null || Atomic.Take(ref next._work) is not { } work) return;
        if (work is NodeLoop loop) loop.RunBriefly(isLogThread: false);
        else work.Execute();
    }

    /// <summary>Calls a function whose requests the loop answers itself. The loop does not run on this thread.</summary>
    internal static TResult AnswerOnLoop<T, TResult>(Func<T, TResult> request, T argument)
    {
        bool outer = _answersOnLoop;
        _answersOnLoop = true;
        try
        {
            return request(argument);
        }
        finally
        {
            _answersOnLoop = outer;
        }
    }

    /// <summary>Called on the thread pool. Does nothing if the loop's own thread was first.</summary>
    void IThreadPoolWorkItem.Execute() => Atomic.Take(ref _work)?.Execute();

    public void Dispose()
    {
        lock (_ready)
        {
            if (_disposed) return;
            _disposed = true;
            Monitor.Pulse(_ready);
        }

        _thread.Join();
    }

    private void Run()
    {
        while (TryWait()) Atomic.Take(ref _work)?.Execute();
    }

    /// <summary>Sleeps until a tick is due, or until the pool should have started the loop.</summary>
    /// <returns>False after <see cref="Dispose"/>.</returns>
    private bool TryWait()
    {
        lock (_ready)
        {
            if (_disposed) return false;
            _clock?.NoteWakeUp(MaximumSleepMs);
            int left = Math.Min(_clock?.MillisecondsLeft ?? MaximumSleepMs, MaximumSleepMs);
            if (left == 0 && Volatile.Read(ref _work) is null)
            {
                _wake!();
                // Another thread runs the loop at the moment, and counts the ticks.
                if (Volatile.Read(ref _work) is null) left = BusyMs;
            }

            _clock?.NoteSleep(left);
            if (left > 0) Sleep(TimeSpan.FromMilliseconds(left));
            if (_disposed) return false;
        }

        return true;
    }

    private void Sleep(TimeSpan planned)
    {
        long began = TimeProvider.System.GetTimestamp();
        TimeSpan pausesBefore = GC.GetTotalPauseDuration();
        Monitor.Wait(_ready, planned);
        TimeSpan paused = GC.GetTotalPauseDuration() - pausesBefore;
        _clock?.CpuWaits.Add(planned, TimeProvider.System.GetElapsedTime(began) - paused);
    }
}
